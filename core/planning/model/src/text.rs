//! Escapes external text for display and for use in URLs.

use percent_encoding::{
    AsciiSet, NON_ALPHANUMERIC, PercentDecode, PercentEncode, percent_decode, percent_encode,
};

/// Replaces control characters and terminal escapes with visible escapes, and truncates at `limit` characters with a
/// marker.
pub fn sanitise(text: &str, limit: usize) -> String {
    let mut escaped = String::with_capacity(text.len().min(limit) + 16);
    for (count, c) in text.chars().enumerate() {
        if count == limit {
            escaped.push_str("… (cut)");
            break;
        }
        match c {
            '\n' | '\t' => escaped.push(' '),
            c if is_unsafe(c) => escaped.extend(c.escape_unicode()),
            c => escaped.push(c),
        }
    }
    escaped
}

/// Returns whether `c` is a control or bidirectional formatting character, which can affect a terminal.
pub fn is_unsafe(c: char) -> bool {
    c.is_control() || is_bidi(c)
}

/// Characters that reorder a terminal line.
fn is_bidi(c: char) -> bool {
    matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' | '\u{200e}' | '\u{200f}')
}

/// Percent-encodes everything but the unreserved characters of RFC 3986: for a path segment, a query value, a form.
pub fn percent(bytes: &[u8]) -> PercentEncode<'_> {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    percent_encode(bytes, RESERVED)
}

/// Decodes the output of [`percent`].
pub fn from_percent(bytes: &[u8]) -> PercentDecode<'_> {
    percent_decode(bytes)
}

/// Lists at most `limit` names and counts the rest: `a, b and 3 more`.
pub fn format_list(names: &[impl AsRef<str>], limit: usize) -> String {
    let first: Vec<&str> = names.iter().take(limit).map(AsRef::as_ref).collect();
    match names.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// Formats an age, such as `40 s`, `25 min`, `3 h 05 min` or `2 days`.
pub fn format_age(seconds: i64) -> String {
    let seconds = seconds.max(0);
    match seconds {
        0..=119 => format!("{seconds} s"),
        120..=7199 => format!("{} min", seconds / 60),
        7200..=172_799 => format!("{} h {:02} min", seconds / 3600, seconds % 3600 / 60),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::{format_list, percent, sanitise};

    #[test]
    fn long_list_is_truncated_with_a_count() {
        assert_eq!(format_list(&["a", "b"], 2), "a, b");
        assert_eq!(format_list(&["a", "b", "c"], 1), "a and 2 more");
    }

    #[test]
    fn percent_encodes_all_but_unreserved_characters() {
        assert_eq!(percent(b"a-z_.~/ ?=\xc3\xa9").to_string(), "a-z_.~%2F%20%3F%3D%C3%A9");
    }

    #[test]
    fn visible_escapes_control_characters_and_truncates() {
        assert_eq!(sanitise("a\u{1b}[31mb", 100), "a\\u{1b}[31mb");
        assert_eq!(sanitise("abcdef", 3), "abc… (cut)");
    }
}
