//! Reads a node's variables. A line that is passed over could hide a blocker, so that is an error.

/// A line in no known form. Its text may have a password.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "line {0} is not NAME=VALUE with a literal value; pass what `env` prints in the node's container"
)]
pub(super) struct Unread(usize);

/// The variables in the lines of `env`, of a shell script or of a Compose file's list.
pub(super) fn parse(text: &str) -> Result<Vec<(String, String)>, Unread> {
    let lines = (1..).zip(text.lines().map(str::trim));
    let lines = lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
    lines.map(|(number, line)| variable(line).ok_or(Unread(number))).collect()
}

fn variable(line: &str) -> Option<(String, String)> {
    let words: Option<Vec<String>> = match line.strip_prefix("export ") {
        Some(assignment) => shlex::split(assignment),
        None if line.starts_with("- ") => weft_yaml::from_str(line).ok(),
        None => return assignment(line),
    };
    // A shell and Compose would put another variable in the place of `$NAME`.
    let [word] = <[String; 1]>::try_from(words?).ok()?;
    assignment(&word).filter(|(name, value)| !is_fabrics(name) || !value.contains('$'))
}

fn assignment(text: &str) -> Option<(String, String)> {
    let (name, value) = text.split_once('=')?;
    let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte));
    // systemd's `Environment=` has the variables in its value.
    let is_variable = is_name && !name.is_empty() && !name.starts_with("Environment");
    is_variable.then(|| (name.to_owned(), unquoted(value).to_owned()))
}

fn is_fabrics(name: &str) -> bool {
    name.starts_with("CORE_") || name.starts_with("ORDERER_")
}

fn unquoted(text: &str) -> &str {
    let inner = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote);
    inner('"').or_else(|| inner('\'')).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_read_as_people_write_them() {
        let expected = [("A_B".to_owned(), "x=1 y".to_owned())];
        for line in [
            "A_B=x=1 y\r\n",
            "export A_B='x=1 y' # why",
            "  - A_B=x=1 y # why",
            "- \"A_B=x=1 y\"",
            "# C=1\n\nA_B=\"x=1 y\"",
        ] {
            assert_eq!(parse(line).unwrap(), expected, "{line}");
        }
    }

    #[test]
    fn no_line_is_passed_over() {
        for line in [
            "\"CORE_A=b\",",
            "CORE_A: b",
            "Environment=CORE_A=b",
            "- CORE_A",
            "- CORE_A=${B}",
            "export CORE_A=b CORE_C=d",
        ] {
            assert_eq!(parse(&format!("A=1\n{line}")), Err(Unread(2)), "{line}");
        }
    }
}
