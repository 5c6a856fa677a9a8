//! Columns for people. On a terminal the last one goes on below itself where there is no room: its end says why, or what to do.

use std::borrow::Cow;

use textwrap::{Options, WordSeparator, WordSplitter, wrap};

use crate::Theme;

/// With less room than this a column does not go on below itself: the terminal breaks the line.
const NARROWEST: usize = 20;

/// Rows as aligned columns, two spaces between them, `indent` in front.
pub(crate) fn columns(rows: &[Vec<String>], indent: usize, theme: &Theme) -> String {
    let count = rows.iter().map(Vec::len).max().unwrap_or_default();
    let widest = |column: usize| {
        rows.iter()
            .filter_map(|row| row.get(column))
            .map(|cell| cell.chars().count())
            .max()
            .unwrap_or_default()
    };
    let widths: Vec<usize> = (0..count).map(widest).collect();
    let mut text = String::new();
    for row in rows {
        let mut line = " ".repeat(indent);
        let Some((last, before)) = row.split_last() else { continue };
        for (cell, width) in before.iter().zip(&widths) {
            line.push_str(cell);
            line.push_str(&" ".repeat(width.saturating_sub(cell.chars().count()) + 2));
        }
        let begin = line.chars().count();
        let room = if theme.terminal { theme.width.saturating_sub(begin) } else { usize::MAX };
        for part in broken(last, room) {
            line.push_str(&part);
            text.push_str(line.trim_end());
            text.push('\n');
            line = " ".repeat(begin);
        }
    }
    text
}

/// A text in lines that fit. What has no space in it stays whole, so that it can be copied.
fn broken(text: &str, room: usize) -> Vec<Cow<'_, str>> {
    if room < NARROWEST || text.chars().count() <= room {
        return vec![text.into()];
    }
    let options = Options::new(room).break_words(false).word_separator(WordSeparator::AsciiSpace);
    wrap(text, options.word_splitter(WordSplitter::NoHyphenation))
}

#[cfg(test)]
mod tests {
    use super::columns;
    use crate::Theme;

    #[test]
    fn on_a_terminal_nothing_is_cut() {
        let rows = [["lost", "not known: its token is missing; set TOKEN"], ["near", "3.33 EUR"]];
        let rows = rows.map(|row| row.map(str::to_owned).to_vec());
        let render = |terminal, width| columns(&rows, 2, &Theme { width, terminal, ..Theme::plain() });
        let whole = "  lost  not known: its token is missing; set TOKEN\n  near  3.33 EUR\n";
        assert_eq!(render(true, 42), whole.replace("; set", ";\n        set"));
        assert_eq!([render(true, 60), render(false, 42), render(true, 20)], [whole; 3]);
    }
}
