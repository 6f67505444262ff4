//! Templates in `connection.json`, such as `{{.peername}}`, which Fabric's `ccaas` builder fills
//! from an environment variable (Fabric: ccaas_builder/cmd/build/main.go).
//!
//! Of Go's template language this has fields, nested fields and the markers that trim spaces.

use serde_json::Value;

/// The environment variable with the values, a JSON object.
pub const TEMPLATE_VARIABLE: &str = "CHAINCODE_AS_A_SERVICE_BUILDER_CONFIG";

/// The fields of `connection.json` that are always templates.
const FIELDS: [&str; 2] = ["address", "dial_timeout"];
/// The fields that are templates if TLS is required.
const TLS_FIELDS: [&str; 4] = ["domain", "root_cert", "client_key", "client_cert"];

/// A template cannot be filled. The messages contain no values, which may be keys.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TemplateError {
    /// The variable is not JSON.
    #[error("the peer's {TEMPLATE_VARIABLE} is not JSON: {0}")]
    Values(String),
    /// The template is not a field.
    #[error("{0:?} is not supported; a template names a value, as {{{{.peername}}}} does")]
    Unsupported(String),
    /// The variable has no such field.
    #[error(
        "the peer has no value for {{{{.{0}}}}}; start it with \
         {TEMPLATE_VARIABLE}='{{\"{0}\":\"VALUE\"}}'"
    )]
    Missing(String),
}

/// Fills the templates in the fields of `connection`. `values` is the variable's text.
pub(crate) fn fill_fields(connection: &mut Value, values: &str) -> Result<(), TemplateError> {
    let has_tls = connection.get("tls_required") == Some(&Value::Bool(true));
    for field in FIELDS.into_iter().chain(TLS_FIELDS.into_iter().filter(|_| has_tls)) {
        if let Some(Value::String(text)) = connection.get_mut(field)
            && text.contains("{{")
        {
            *text = fill(text, &parse_values(values)?)?;
        }
    }
    Ok(())
}

fn parse_values(values: &str) -> Result<Value, TemplateError> {
    if values.trim().is_empty() {
        return Ok(Value::Null);
    }
    serde_json::from_str(values).map_err(|error| TemplateError::Values(error.to_string()))
}

fn fill(template: &str, values: &Value) -> Result<String, TemplateError> {
    let mut filled = String::new();
    let mut rest = template;
    while let Some((before, opened)) = rest.split_once("{{") {
        let (action, after) = opened.split_once("}}").ok_or_else(|| unsupported("{{"))?;
        let (action, before) = match action.strip_prefix("- ") {
            Some(action) => (action, before.trim_end()),
            None => (action, before),
        };
        let (action, after) = match action.strip_suffix(" -") {
            Some(action) => (action, after.trim_start()),
            None => (action, after),
        };
        filled.push_str(before);
        filled.push_str(&value_of(action.trim(), values)?);
        rest = after;
    }
    Ok(filled + rest)
}

fn value_of(action: &str, values: &Value) -> Result<String, TemplateError> {
    let is_name =
        |name: &str| !name.is_empty() && name.chars().all(|c| c.is_alphanumeric() || c == '_');
    let path = action.strip_prefix('.').filter(|path| path.split('.').all(is_name));
    let path = path.ok_or_else(|| unsupported(action))?;
    match path.split('.').try_fold(values, |value, name| value.get(name)) {
        Some(Value::String(text)) => Ok(text.clone()),
        Some(value @ (Value::Number(_) | Value::Bool(_))) => Ok(value.to_string()),
        _ => Err(TemplateError::Missing(path.chars().take(100).collect())),
    }
}

fn unsupported(action: &str) -> TemplateError {
    TemplateError::Unsupported(action.chars().take(100).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn fields_are_filled_once() {
        let values = json!({"peername": "peer0", "index": 1, "a": {"b": "{{.index}}"}});
        let check = |template| fill(template, &values).unwrap();
        assert_eq!(check("{{.peername}}_asset:999{{ .index }}"), "peer0_asset:9991");
        assert_eq!(check("x {{- .peername -}} y"), "xpeer0y");
        assert_eq!(check("{{.a.b}}"), "{{.index}}");
    }

    #[test]
    fn errors_say_what_to_do() {
        let check = |template| fill(template, &Value::Null).unwrap_err().to_string();
        let advice =
            format!("{{{{.peername}}}}; start it with {TEMPLATE_VARIABLE}='{{\"peername\"");
        assert!(check("{{.peername}}:1").contains(&advice));
        assert!(check("{{if .a}}b{{end}}").starts_with("\"if .a\" is not supported"));
        assert!(check("{{.a").contains("not supported"));
    }

    #[test]
    fn tls_fields_count_only_with_tls() {
        let mut connection = json!({"address": "a:1", "root_cert": "{{.root}}"});
        fill_fields(&mut connection, "not JSON").unwrap();
        connection["tls_required"] = true.into();
        fill_fields(&mut connection, r#"{"root": "line\n\"two\""}"#).unwrap();
        assert_eq!(connection["root_cert"], "line\n\"two\"");
    }
}
