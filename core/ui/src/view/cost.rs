//! `honey cost` on one page: a line for each instance, and what it costs more than the cheapest.

use std::{collections::BTreeSet, fmt::Write as _};

use honey_model::{Diagnostic, MachineCost, MachinePrice, NoPrice, Price, text::visible};
use serde::Serialize;

use super::counted;
use crate::{Role, Theme, table::columns};

/// Characters of one text.
const LONGEST: usize = 400;

/// Every configured instance.
#[derive(Clone, Debug, Serialize)]
pub struct Page {
    /// One by one.
    pub instances: Vec<Instance>,
}

/// One of them.
#[derive(Clone, Debug, Serialize)]
pub struct Instance {
    /// Its name.
    pub name: String,
    /// The plugin that makes its machines.
    pub plugin: String,
    /// Whether it is the active one.
    pub active: bool,
    /// Machines that are alike.
    pub machines: Vec<MachineCost>,
    /// Of all machines each month; none where one has no price.
    pub total: Option<Price>,
    /// Why nothing can be determined.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<Diagnostic>,
}

impl Instance {
    /// With the total of its machines.
    pub fn new(name: String, plugin: String, active: bool, machines: Vec<MachineCost>) -> Self {
        let total = total(&machines);
        Self { name, plugin, active, machines, total, problem: None }
    }
}

/// None where a price is missing, or where they are in several currencies.
fn total(machines: &[MachineCost]) -> Option<Price> {
    let mut all = machines.iter().map(MachineCost::total);
    let first = all.next()??;
    all.try_fold(first, |sum, next| {
        let next = next.filter(|next| (&next.currency, &next.per) == (&sum.currency, &sum.per))?;
        Some(Price { amount_micros: sum.amount_micros.checked_add(next.amount_micros)?, ..sum })
    })
}

impl Page {
    /// Renders a table of each instance's machines with their monthly prices and the total.
    pub fn human(&self, theme: &Theme) -> String {
        if self.instances.is_empty() {
            return "no instance is configured".to_owned();
        }
        let mut rows = vec![["instance", "machines", "each a month", "together"].map(str::to_owned).to_vec()];
        let cheapest = self.cheapest();
        for instance in &self.instances {
            let mark = if instance.active { " (active)" } else { "" };
            let mut name = format!("{}{mark}", visible(&instance.name, 60));
            let together = instance.total.as_ref().map(money).unwrap_or_default();
            let last = instance.machines.len().saturating_sub(1);
            for (index, machines) in instance.machines.iter().enumerate() {
                let (each, mut remark) = match &machines.price {
                    MachinePrice::Price(price) => (money(price), String::new()),
                    MachinePrice::NoPrice(why) => (String::new(), no_price(*why, &instance.plugin)),
                };
                let mut sum = String::new();
                if index == last && instance.total.is_some() {
                    sum.clone_from(&together);
                    remark = compared(instance, cheapest.as_ref());
                }
                rows.push(vec![std::mem::take(&mut name), described(machines), each, sum, remark]);
            }
            if let Some(problem) = &instance.problem {
                let help = problem.help.iter().map(|help| format!("; {help}"));
                let text = help.fold(problem.summary.clone(), |text, help| text + &help);
                let empty = String::new;
                let why = format!("not known: {}", visible(&text, LONGEST));
                rows.push(vec![name, empty(), empty(), empty(), why]);
            }
        }
        let mut text = columns(&rows, 0, theme);
        for (names, note) in self.notes() {
            let _ = writeln!(text, "{}", theme.paint(Role::Dim, &format!("{names}: {note}")));
        }
        text.trim_end().to_owned()
    }

    /// The least that any instance costs, where two or more can be compared.
    fn cheapest(&self) -> Option<Price> {
        let totals: Vec<&Price> =
            self.instances.iter().filter_map(|instance| instance.total.as_ref()).collect();
        let same =
            totals.windows(2).all(|two| (&two[0].currency, &two[0].per) == (&two[1].currency, &two[1].per));
        let least = totals.iter().min_by_key(|total| total.amount_micros)?;
        (totals.len() > 1 && same).then(|| (*least).clone())
    }

    /// What prices leave out, once for all plugins that say the same.
    fn notes(&self) -> Vec<(String, String)> {
        let mut notes: Vec<(BTreeSet<&str>, &str)> = Vec::new();
        for instance in &self.instances {
            for machines in &instance.machines {
                let MachinePrice::Price(price) = &machines.price else { continue };
                match notes.iter_mut().find(|(_, note)| *note == price.note) {
                    _ if price.note.is_empty() => {}
                    Some((plugins, _)) => drop(plugins.insert(&instance.plugin)),
                    None => notes.push((BTreeSet::from([instance.plugin.as_str()]), &price.note)),
                }
            }
        }
        let line = |(plugins, note): (BTreeSet<&str>, &str)| {
            let names: Vec<String> = plugins.into_iter().map(|name| visible(name, 60)).collect();
            (names.join(", "), visible(note, LONGEST))
        };
        notes.into_iter().map(line).collect()
    }
}

fn described(machines: &MachineCost) -> String {
    let count = usize::try_from(machines.count).unwrap_or(usize::MAX);
    match &machines.size {
        Some(size) => format!("{count} x {}", visible(size, 80)),
        None => counted(count, "machine"),
    }
}

/// Of a month where nothing else is said.
fn money(price: &Price) -> String {
    if price.per == "month" { price.amount() } else { price.to_string() }
}

fn compared(instance: &Instance, cheapest: Option<&Price>) -> String {
    let (Some(total), Some(cheapest)) = (&instance.total, cheapest) else { return String::new() };
    match total.amount_micros.saturating_sub(cheapest.amount_micros) {
        0 => "the cheapest".to_owned(),
        more => format!("{} more", Price { amount_micros: more, ..total.clone() }.amount()),
    }
}

fn no_price(why: NoPrice, plugin: &str) -> String {
    match why {
        NoPrice::PluginTellsNone => format!("no price: `{}` tells none", visible(plugin, 60)),
        NoPrice::Exists => "no price: they exist already".to_owned(),
        NoPrice::NotListed => "no price: the vendor lists none".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn price(amount_micros: u64, note: &str) -> Price {
        Price { amount_micros, currency: "EUR".into(), per: "month".into(), note: note.into() }
    }

    fn of(size: &str, count: u64, micros: u64) -> MachineCost {
        let price = MachinePrice::Price(price(micros, "without VAT"));
        MachineCost { count, size: Some(size.into()), price }
    }

    const NONE: MachinePrice = MachinePrice::NoPrice(NoPrice::PluginTellsNone);

    #[test]
    fn instances_stand_beside_each_other() {
        let own = MachineCost { count: 3, size: None, price: NONE };
        let instance =
            |name: &str, active, machines| Instance::new(name.into(), name.into(), active, machines);
        let mut lost = instance("lost", false, Vec::new());
        lost.problem = Some(
            Diagnostic::error(honey_model::codes::SECRET_MISSING, "its token is missing")
                .with_help("set TOKEN"),
        );
        let page = Page {
            instances: vec![
                instance("far", false, vec![of("s-2", 2, 4_490_000), of("s-4", 1, 8_000_000)]),
                lost,
                instance("near", true, vec![of("m-1", 3, 3_333_333)]),
                instance("office", false, vec![own]),
            ],
        };
        let lines = [
            "instance       machines    each a month  together",
            "far            2 x s-2     4.49 EUR",
            "               1 x s-4     8.00 EUR      16.98 EUR  6.98 EUR more",
            "lost                                                not known: its token is missing; set TOKEN",
            "near (active)  3 x m-1     3.33 EUR      10.00 EUR  the cheapest",
            "office         3 machines                           no price: `office` tells none",
            "far, near: without VAT",
        ];
        assert_eq!(page.human(&Theme::plain()), lines.join("\n"));
    }

    #[test]
    fn what_has_no_price_has_no_total() {
        let none = MachineCost { price: NONE, ..of("x", 1, 1) };
        assert_eq!(total(&[of("x", 1, 1), none.clone()]), None);
        assert_eq!(total(&[none, of("x", 1, 1)]), None);
        let mut other = of("x", 1, 1);
        other.price = MachinePrice::Price(Price { currency: "USD".into(), ..price(1, "") });
        assert_eq!(total(&[of("x", 1, 1), other]), None);
    }
}
