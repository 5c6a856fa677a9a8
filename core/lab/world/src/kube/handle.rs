//! Routes a request: resolves its path to a resource and dispatches on the verb.

use super::{
    access, delete, discovery, eviction, read,
    request::{ApiResponse, Call, Target},
    status::StatusError,
    store::State,
    write,
};

pub(super) fn handle(state: &mut State, call: &Call) -> ApiResponse {
    match route(state, call) {
        Ok(response) => response,
        Err(error) => ApiResponse::Json(error.code, error.body),
    }
}

fn route(state: &mut State, call: &Call) -> Result<ApiResponse, StatusError> {
    if call.method == "GET"
        && let Some(found) = discovery::respond(state, &call.path)
    {
        return Ok(found);
    }
    if call.method == "POST"
        && let Some(found) = access::respond(&call.path)
    {
        return Ok(found);
    }
    let target = target(state, &call.path)?;
    match (call.method.as_str(), target.name.is_some()) {
        ("GET", false) if call.query("watch") == "true" || call.query("watch") == "1" => {
            read::watch(state, call, &target)
        }
        ("GET", false) => read::list(state, call, &target),
        ("GET", true) => read::read(state, call, &target),
        ("POST", false) => write::create(state, call, &target),
        ("POST", true) if target.subresource.as_deref() == Some("eviction") => {
            eviction::evict(state, call, &target)
        }
        ("PUT", true) => write::replace(state, call, &target),
        ("PATCH", true) => write::patch_object(state, call, &target),
        ("DELETE", true) => delete::delete(state, call, &target),
        ("DELETE", false) => delete::delete_all(state, call, &target),
        _ => Err(StatusError::new(
            405,
            "MethodNotAllowed",
            "the server does not allow this method on the requested resource",
        )),
    }
}

fn target(state: &State, path: &str) -> Result<Target, StatusError> {
    let mut segments: Vec<&str> = path.trim_matches('/').split('/').collect();
    let (group, version) = match segments.as_slice() {
        ["api", version, ..] => ("", *version),
        ["apis", group, version, ..] => (*group, *version),
        _ => return Err(StatusError::unknown_path()),
    };
    segments.drain(..if group.is_empty() { 2 } else { 3 });
    let mut namespace = None;
    if let ["namespaces", name, plural, ..] = segments.as_slice()
        && !(group.is_empty() && matches!(*plural, "status" | "finalize"))
    {
        namespace = Some((*name).to_owned());
        segments.drain(..2);
    }
    let plural = segments.first().ok_or_else(StatusError::unknown_path)?;
    let kind = state.find_type(group, version, plural).ok_or_else(StatusError::unknown_path)?.clone();
    let (name, subresource) = (segments.get(1), segments.get(2));
    if kind.namespaced && namespace.is_none() && name.is_some() {
        return Err(StatusError::unknown_path());
    }
    if let Some(subresource) = subresource
        && !kind.subresources.contains(subresource)
    {
        return Err(StatusError::unknown_path());
    }
    Ok(Target {
        kind,
        namespace,
        name: name.map(|name| percent_encoding::percent_decode_str(name).decode_utf8_lossy().into_owned()),
        subresource: subresource.map(|name| (*name).to_owned()),
    })
}
