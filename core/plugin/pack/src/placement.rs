//! Routes and placements: which requests only read, and where in a request a secret may go.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A method and a whole path, such as `POST /v1/projects/*/search`. `*` stands for one segment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Route {
    method: String,
    path: String,
}

impl Route {
    /// Returns whether a request with this method and normalised path takes the route.
    pub fn matches(&self, method: &str, path: &str) -> bool {
        // Some servers decode an escaped separator before they route.
        let is_one_segment = |given: &str| {
            !given.is_empty() && !["%2f", "%5c", ";"].iter().any(|mark| given.to_lowercase().contains(mark))
        };
        let mut segments = self.path.split('/').zip(path.split('/'));
        self.method == method
            && self.path.split('/').count() == path.split('/').count()
            && segments.all(|(own, given)| own == given || (own == "*" && is_one_segment(given)))
    }
}

impl TryFrom<String> for Route {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_method = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_uppercase());
        let is_path =
            |word: &str| word.starts_with('/') && word.chars().all(|c| c.is_ascii_graphic() && c != '?');
        match text.split_once(' ') {
            Some((method, path)) if is_method(method) && is_path(path) => {
                Ok(Self { method: method.to_owned(), path: path.to_owned() })
            }
            _ => Err("a route is a method and a path, such as `POST /v1/search`".to_owned()),
        }
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.path)
    }
}

impl From<Route> for String {
    fn from(route: Route) -> Self {
        route.to_string()
    }
}

/// One place in a request where the host inserts a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Placement {
    /// `Authorization: Bearer {}`, or `Authorization: Basic base64(*:{})`, where `*` is any text.
    Header {
        /// The header's name.
        name: String,
        /// Its whole value, with `{}` for the secret.
        template: String,
    },
    /// `POST /token form:client_secret`: a field of a form-encoded body.
    Form(Route, String),
    /// `POST /users json:/password`: a string in a JSON body, by its JSON pointer.
    Json(Route, String),
}

impl TryFrom<String> for Placement {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_name =
            |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
        if let Some((name, template)) = text.split_once(": ").filter(|(name, _)| is_name(name)) {
            let is_valid = template.matches("{}").count() == 1
                && template.matches('*').count() <= 1
                && !template.contains(char::is_control);
            return match is_valid {
                true => Ok(Self::Header { name: name.to_owned(), template: template.to_owned() }),
                false => {
                    Err("a header's value needs one `{}` for the secret, and at most one `*`".to_owned())
                }
            };
        }
        let (route, field) = text.rsplit_once(' ').unwrap_or_default();
        match (Route::try_from(route.to_owned()), field.split_once(':')) {
            (Ok(route), Some(("form", name))) if !name.is_empty() => Ok(Self::Form(route, name.to_owned())),
            (Ok(route), Some(("json", pointer))) if pointer.starts_with('/') => {
                Ok(Self::Json(route, pointer.to_owned()))
            }
            _ => Err("a placement names a header (`Authorization: Bearer {}`), or a route and a field of its body \
                      (`POST /token form:client_secret`, `POST /users json:/password`); a secret never goes into a URL"
                .to_owned()),
        }
    }
}

impl fmt::Display for Placement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Header { name, template } => write!(f, "{name}: {template}"),
            Self::Form(route, field) => write!(f, "{route} form:{field}"),
            Self::Json(route, pointer) => write!(f, "{route} json:{pointer}"),
        }
    }
}

impl From<Placement> for String {
    fn from(placement: Placement) -> Self {
        placement.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::{Placement, Route};

    #[test]
    fn placement_must_say_exactly_where() {
        for text in ["Authorization: Basic base64(*:{})", "POST /a/* form:key", "PUT /a json:/b/0"] {
            assert_eq!(Placement::try_from(text.to_owned()).unwrap().to_string(), text);
        }
        for text in
            ["body", "url", "{}", "POST /a", "POST /a json:", "GET /a?key={}", "X-Key: {}{}", "X-Key: a"]
        {
            assert!(Placement::try_from(text.to_owned()).is_err(), "{text}");
        }
    }

    #[test]
    fn wildcard_matches_exactly_one_segment() {
        let route = Route::try_from("POST /a/*/search".to_owned()).unwrap();
        assert!(route.matches("POST", "/a/1/search") && !route.matches("PUT", "/a/1/search"));
        for path in ["/a//search", "/a/1/2/search", "/a/1%2Fdelete/search", "/a/1/search/", "/b/a/1/search"] {
            assert!(!route.matches("POST", path), "{path}");
        }
    }
}
