//! What a vendor has instead of what was asked for, in the words of a message.

use crate::capability::Cost;

/// Names in one message.
const MOST: usize = 8;

/// The first of them, and how many more there are: `a, b and 5 more`.
pub fn some_of(mut names: Vec<String>) -> String {
    let more = names.len().saturating_sub(MOST);
    names.truncate(MOST);
    let list = names.join(", ");
    if more == 0 { list } else { format!("{list} and {more} more") }
}

/// Letters that differ between the name that was asked for and one that exists.
pub fn difference(asked: &str, name: &str) -> usize {
    strsim::osa_distance(&asked.to_lowercase(), &name.to_lowercase())
}

/// As a plan shows it: `4.29 EUR per month`.
pub fn price(cost: &Cost) -> String {
    let (whole, cents) = (cost.amount_micros / 1_000_000, cost.amount_micros % 1_000_000 / 10_000);
    format!("{whole}.{cents:02} {} per {}", cost.currency, cost.per)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_names_a_few_and_counts_the_rest() {
        let names = |count: usize| (0..count).map(|number| number.to_string()).collect();
        assert_eq!(some_of(names(2)), "0, 1");
        assert_eq!(some_of(names(MOST)), "0, 1, 2, 3, 4, 5, 6, 7");
        assert_eq!(some_of(names(MOST + 3)), "0, 1, 2, 3, 4, 5, 6, 7 and 3 more");
    }

    #[test]
    fn prices_read_as_in_a_plan() {
        let cost = Cost {
            amount_micros: 4_290_000,
            currency: "EUR".into(),
            per: "month".into(),
            note: String::new(),
        };
        assert_eq!(price(&cost), "4.29 EUR per month");
    }
}
