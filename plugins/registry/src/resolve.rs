//! What a reference stands for now.

use honey_sdk::{Fault, capability::Resolved, http::Reply};

use crate::{
    manifest::{ACCEPT, config, digest, is_index, platform, platforms},
    registry::{Registry, elsewhere},
};

/// `sha256:` and 64 lower-case hex digits.
pub fn is_digest(text: &str) -> bool {
    text.starts_with("sha256:") && honey_image::is_digest(text)
}

/// The digest that the registry has for its image's tag, with the platforms that the image is built for. One call for an
/// index, which lists them; one more for a single manifest, whose platform stands in a blob. Where a registry does not
/// hand that out, the platform is not known.
///
/// # Errors
/// No such image, no right to read it, another digest than the one that was asked for, and those of the registry.
pub fn resolve(registry: &Registry<'_>) -> Result<Resolved, Fault> {
    let image = registry.image();
    let reply = registry.manifest("GET", image.version())?;
    if matches!(reply.status, 300..=399 | 429) {
        return by_headers(registry, &reply);
    }
    of_manifest(registry, &registry.accepted(reply)?)
}

fn of_manifest(registry: &Registry<'_>, reply: &Reply) -> Result<Resolved, Fault> {
    let image = registry.image();
    let found = digest(reply.bytes());
    let wanted = image.digest().or_else(|| named_digest(reply)).unwrap_or(&found);
    if wanted != found {
        return Err(mismatch(registry, wanted, &found));
    }
    let media_type = reply.header("content-type").unwrap_or_default().to_owned();
    registry.remember(&found, &media_type, reply.bytes());
    let platforms = if is_index(&media_type) {
        platforms(reply.bytes())?
    } else {
        let config = config(reply.bytes()).and_then(|blob| registry.blob(&blob).ok());
        config.and_then(|config| platform(config.bytes())).into_iter().collect()
    };
    Ok(Resolved { digest: found, media_type, platforms, warnings: Vec::new() })
}

/// Digest and media type alone. A registry tells them also where it keeps manifests on another host, and where it has
/// handed out enough of them for now: Docker Hub counts manifests, and no questions about them. One that tells nothing but
/// the other host is followed there. `withheld` is what came instead of the manifest.
fn by_headers(registry: &Registry<'_>, withheld: &Reply) -> Result<Resolved, Fault> {
    let image = registry.image();
    let reply = registry.manifest("HEAD", image.version())?;
    if let Some(place) = elsewhere(withheld).filter(|_| elsewhere(&reply).is_some()) {
        return of_manifest(registry, &registry.kept_at(place, ACCEPT)?);
    }
    let reply = registry.accepted(reply)?;
    let Some(found) = named_digest(&reply) else { return Err(registry.refused(withheld)) };
    if let Some(wanted) = image.digest().filter(|wanted| *wanted != found) {
        return Err(mismatch(registry, wanted, found));
    }
    let media_type = reply.header("content-type").unwrap_or_default().to_owned();
    let unknown = "its platforms are not known: the registry does not hand out the index";
    let warnings = if is_index(&media_type) { vec![unknown.to_owned()] } else { Vec::new() };
    Ok(Resolved { digest: found.to_owned(), media_type, platforms: Vec::new(), warnings })
}

fn named_digest(reply: &Reply) -> Option<&str> {
    reply.header("docker-content-digest").filter(|found| is_digest(found))
}

fn mismatch(registry: &Registry<'_>, wanted: &str, found: &str) -> Fault {
    let text = format!("the registry handed out {found} for {wanted}");
    Fault::new("malformed", registry.code("digest-mismatch"), text)
        .with_help("something between honey and the registry changes what it says; do not deploy from it")
}
