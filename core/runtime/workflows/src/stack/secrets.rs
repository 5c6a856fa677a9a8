//! Moves the values of Secrets in manifests into honey's secret store, so that plans, state and journals contain only
//! their names.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use honey_config::Config;
use honey_desired::{Placeholders, fill_secret, spec::MANIFEST_SECRET_PREFIX};
use honey_model::{Fault, Run, Secret, SecretName, value};
use honey_ports::Secrets;
use honey_stack::RenderedObject;
use serde_json::{Map, Value, json};

use crate::FlowError;

const NAME_DIGITS: usize = 40;

/// Stores each value of the manifests' `Secret`s and replaces it with a reference to the stored secret.
///
/// A value that contains parameter placeholders, even base64-encoded, gets their references instead. A Secret is left
/// unchanged if a `data` value is not base64, including a placeholder for the encoded text itself.
pub(super) async fn store_values(
    secrets: &dyn Secrets,
    config: &Config,
    objects: &mut [RenderedObject],
    hidden: &Placeholders,
) -> Result<(), FlowError> {
    let mut key = None;
    for entry in
        objects.iter_mut().filter(|entry| (entry.identity().0, entry.identity().1) == ("v1", "Secret"))
    {
        let Some(values) = values(&entry.object).filter(|values| !values.is_empty()) else {
            continue;
        };
        let key = match &key {
            Some(key) => key,
            None => key.insert(secrets.fingerprint_key().await?),
        };
        let mut data = Map::new();
        for (field, bytes) in values {
            let text = std::str::from_utf8(&bytes).unwrap_or_default();
            if let Some(sources) = entry.derived.get(&field) {
                let mut parts = Vec::new();
                for (piece, is_placeholder) in split(&bytes, hidden) {
                    parts.extend(match is_placeholder {
                        true => fill_secret(config, hidden, &String::from_utf8_lossy(piece))
                            .map_err(FlowError::rejected)?,
                        false => Some(value::secret(&named(secrets, &Secret::new(piece), key).await?, None)),
                    });
                }
                // Rejects a reference that the chart has encoded.
                fill_secret(config, hidden, text).map_err(FlowError::rejected)?;
                let sources: Vec<Value> = sources.iter().map(|name| value::secret(name, None)).collect();
                data.insert(field, json!({ value::DERIVED: { "$concat": parts }, "from": sources }));
                continue;
            }
            let named = match fill_secret(config, hidden, text).map_err(FlowError::rejected)? {
                Some(filled) => filled,
                // An empty value is not secret and cannot be stored.
                None if bytes.is_empty() => json!(""),
                None => value::secret(&named(secrets, &Secret::new(bytes), key).await?, None),
            };
            data.insert(field, named);
        }
        if let Some(step) = entry.hook.as_mut().filter(|step| step.run == Run::IfMissing)
            && data.values().any(has_configured_secret)
        {
            // Otherwise a rotation would not reach the Secret of an install hook.
            step.run = Run::IfChanged;
        }
        if let Some(object) = entry.object.as_object_mut() {
            object.remove("stringData");
            object.insert("data".to_owned(), Value::Object(data));
        }
    }
    Ok(())
}

fn has_configured_secret(value: &Value) -> bool {
    let mut found = false;
    value::visit_secrets(value, &mut |name, _| found |= !name.starts_with(MANIFEST_SECRET_PREFIX));
    found
}

/// Splits `bytes` into placeholders and the non-empty pieces between them. The flag marks a placeholder.
fn split<'a>(bytes: &'a [u8], placeholders: &Placeholders) -> Vec<(&'a [u8], bool)> {
    let text = std::str::from_utf8(bytes).unwrap_or_default();
    let found: BTreeMap<usize, &str> = placeholders.keys().flat_map(|one| text.match_indices(one)).collect();
    let (mut pieces, mut from) = (Vec::new(), 0);
    for (at, placeholder) in found {
        pieces.extend([(&bytes[from..at], false), (placeholder.as_bytes(), true)]);
        from = at + placeholder.len();
    }
    pieces.push((&bytes[from..], false));
    pieces.retain(|(piece, _)| !piece.is_empty());
    pieces
}

/// Returns a Secret's decoded values by key, merged as the API server does. Returns `None` if one is not base64.
pub(super) fn values(object: &Value) -> Option<BTreeMap<String, Vec<u8>>> {
    let mut values = BTreeMap::new();
    for (field, encoded) in [("data", true), ("stringData", false)] {
        for (key, text) in object[field].as_object().into_iter().flatten() {
            // A null value is empty. Line breaks in base64, which `kustomize` emits, are ignored.
            let text = if text.is_null() { "" } else { text.as_str()? };
            let bytes = match encoded {
                true => STANDARD.decode(text.replace(['\n', '\r'], "")).ok()?,
                false => text.as_bytes().to_vec(),
            };
            values.insert(key.clone(), bytes);
        }
    }
    Some(values)
}

async fn named(secrets: &dyn Secrets, secret: &Secret, key: &Secret) -> Result<String, Fault> {
    let digits: String = secret.fingerprint(key).chars().rev().take(NAME_DIGITS).collect();
    // The name derives from the value, so no value is ever overwritten by another.
    let name = format!("{MANIFEST_SECRET_PREFIX}{digits}");
    let known =
        SecretName::new(&name).expect("a prefix followed by hexadecimal digits is a valid secret name");
    if !secrets.exists(&known).await {
        secrets.put(&known, secret).await?;
    }
    Ok(name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use base64::{Engine as _, engine::general_purpose::STANDARD};
    use honey_config::Config;
    use honey_desired::{Placeholders, insert_placeholders};
    use honey_fakes::FakeSecrets;
    use honey_model::{SecretName, value};
    use honey_ports::Secrets as _;
    use honey_stack::RenderedObject;
    use serde_json::{Value, json};

    use super::store_values;
    use crate::FlowError;

    async fn store(secrets: &FakeSecrets, object: Value) -> Value {
        store_with(secrets, object, &Placeholders::new()).await
    }

    async fn store_with(secrets: &FakeSecrets, object: Value, hidden: &Placeholders) -> Value {
        try_store(secrets, object, hidden).await.unwrap()
    }

    async fn try_store(
        secrets: &FakeSecrets,
        object: Value,
        hidden: &Placeholders,
    ) -> Result<Value, FlowError> {
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let mut all = [RenderedObject::new("", object)];
        store_values(secrets, &config, &mut all, hidden).await?;
        Ok(all[0].object.clone())
    }

    #[tokio::test]
    async fn doubly_encoded_secret_reference_is_rejected() {
        let mut parameters = BTreeMap::from([("password".to_owned(), json!("${secret:db}"))]);
        let hidden = insert_placeholders(&mut parameters);
        for user in ["u", "us", "use"] {
            let auth = STANDARD.encode(format!("{user}:{}", parameters["password"].as_str().unwrap()));
            let credentials = json!({ "auths": { "registry.example": { "auth": auth } } }).to_string();
            let object = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "s" },
                "data": { ".dockerconfigjson": STANDARD.encode(credentials) } });
            let Err(FlowError::Diagnostics(found)) =
                try_store(&FakeSecrets::default(), object, &hidden).await
            else {
                panic!("{user}: expected an error")
            };
            assert!(found[0].code == "HNY0183" && found[0].summary.contains("base64"), "{found:?}");
        }
    }

    #[tokio::test]
    async fn secret_reference_is_found_in_base64_value() {
        let mut parameters = BTreeMap::from([("password".to_owned(), json!("${secret:db}"))]);
        let hidden = insert_placeholders(&mut parameters);
        let placeholder = parameters["password"].as_str().unwrap();
        let object = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "s" },
            "data": { "PASSWORD": STANDARD.encode(placeholder), "URL": STANDARD.encode(format!("redis://:{placeholder}@redis")) },
            "stringData": { "PLAIN": placeholder, "OWN": "canary" } });
        let named = store_with(&FakeSecrets::default(), object, &hidden).await;
        let secret = json!({ "$secret": "db" });
        assert_eq!((&named["data"]["PASSWORD"], &named["data"]["PLAIN"]), (&secret, &secret));
        assert_eq!(named["data"]["URL"]["$concat"], json!(["redis://:", secret, "@redis"]));
        assert!(!named.to_string().contains("canary"), "{named}");
    }

    #[tokio::test]
    async fn secret_values_are_replaced_by_names() {
        let secrets = FakeSecrets::default();
        let object = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "s" },
            "data": { "A": "Y2FuYXJ5LWE=", "B": "b2xk" }, "stringData": { "B": "canary-b", "EMPTY": "" } });
        let named = store(&secrets, object.clone()).await;
        assert!(!named.to_string().contains("canary") && named.get("stringData").is_none(), "{named}");
        assert_eq!(named["data"]["EMPTY"], "");
        let name = |key: &str| SecretName::new(value::as_secret(&named["data"][key]).unwrap()).unwrap();
        assert_eq!(secrets.get(&name("A")).await.unwrap().expose(), b"canary-a");
        assert_eq!(
            secrets.get(&name("B")).await.unwrap().expose(),
            b"canary-b",
            "`stringData` overrides `data`"
        );
        assert_eq!(store(&secrets, object).await, named, "the same value has the same name");
        let no_base64 = json!({ "apiVersion": "v1", "kind": "Secret", "data": { "A": "?" } });
        assert_eq!(
            store(&secrets, no_base64.clone()).await,
            no_base64,
            "invalid base64 is left for the API server to report"
        );
    }

    #[tokio::test]
    async fn values_are_stored_despite_line_breaks_and_null_keys() {
        let secrets = FakeSecrets::default();
        let object = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": { "name": "s" },
            "data": { "A": "Y2Fu\nYXJ5LWE=\n", "NONE": null } });
        let named = store(&secrets, object).await;
        assert!(!named.to_string().contains("Y2Fu"), "{named}");
        assert_eq!(named["data"]["NONE"], "");
        let name = SecretName::new(value::as_secret(&named["data"]["A"]).unwrap()).unwrap();
        assert_eq!(secrets.get(&name).await.unwrap().expose(), b"canary-a");
    }
}
