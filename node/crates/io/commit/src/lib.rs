//! The commit that a program is compiled from.
//!
//! This is a macro because Cargo recompiles a whole package after its build script has run, with
//! all that depends on it. The files and variables that a macro's output names count only for the
//! crate that calls it.

mod source;

use proc_macro::TokenStream;
use source::Source;

/// The commit as a `&'static str`, empty if it is unknown. Call it only in a small `main.rs`: each
/// new commit recompiles the caller.
///
/// It is the value of `WEFT_COMMIT`, or else the commit of the source archive, or else git's `HEAD`.
#[proc_macro]
pub fn commit(_: TokenStream) -> TokenStream {
    let source = Source::find();
    expand(&source.commit, &source)
}

/// What `--version` prints after the program's name: `VERSION (COMMIT)`, or the version alone if
/// [`commit!`] is empty. Scripts rely on the version being the first word.
#[proc_macro]
pub fn version(_: TokenStream) -> TokenStream {
    let source = Source::find();
    let version = env!("CARGO_PKG_VERSION");
    match source.commit.as_str() {
        "" => expand(version, &source),
        commit => expand(&format!("{version} ({commit})"), &source),
    }
}

/// An expression with the value `text`, which Cargo recompiles when an input of `source` changes.
fn expand(text: &str, source: &Source) -> TokenStream {
    let variables = source.variables.iter().map(|name| format!("let _ = option_env!({name:?});"));
    let paths = source.files.iter().filter_map(|file| file.to_str());
    let files = paths.map(|path| format!("let _ = include_bytes!({path:?});"));
    let inputs: String = variables.chain(files).collect();
    // A test program never runs `main`, so a new commit need not recompile it.
    let code = format!("{{ #[cfg(not(test))] const _: () = {{ {inputs} }}; {text:?} }}");
    // An empty output is no expression, and so fails the caller's build.
    code.parse().unwrap_or_default()
}
