//! The files of a new project, from the templates in `cli/templates`.
//!
//! A template's name ends in `.in` if it has `{{placeholders}}`, or if a tool would take it for a
//! package: `cargo install --git` reads every `Cargo.toml` of the repository.

use clap::ValueEnum;
use weft_local::{DEFAULT_MANIFEST, SCHEMA_FILE};

use crate::network::MANIFEST_SCHEMA;

/// The program of the sample contract, which is installed with `weft`.
pub(super) const SAMPLE_CONTRACT: &str = "asset-contract";

const START: &str = "weft up --detach";
const STOP: &str = "weft down";

macro_rules! template {
    ($($part:literal),+) => {
        include_str!(concat!("../../templates/", $($part),+))
    };
}

/// Paths in a project, each with the contents of its template.
macro_rules! sources {
    ($language:literal: $($path:literal $($suffix:literal)?),+ $(,)?) => {
        &[$(($path, template!($language, "/", $path $(, $suffix)?))),+]
    };
}

/// The language of a project's contract and client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Language {
    #[value(alias = "ts")]
    Typescript,
    #[value(alias = "js")]
    Javascript,
    Go,
    Java,
    Rust,
}

/// A new project.
pub(super) struct Project {
    pub(super) files: Vec<File>,
    /// The commands that build and run it, in its directory.
    pub(super) commands: Vec<String>,
}

/// A file of a project.
pub(super) struct File {
    /// Relative to the project's directory.
    pub(super) path: &'static str,
    pub(super) contents: String,
}

impl Project {
    /// A network with the installed sample contract.
    pub(super) fn sample() -> Project {
        let readme = template!("README.sample.md.in").to_owned();
        let calls =
            ["weft invoke CreateAsset asset7 red 10 ada 700", "weft query ReadAsset asset7"];
        Project {
            files: common_files("asset", &format!("[{SAMPLE_CONTRACT}]"), "", readme),
            commands: [START].into_iter().chain(calls).chain([STOP]).map(String::from).collect(),
        }
    }

    /// A network with a contract that counts greetings, its test and a client.
    pub(super) fn greeter(language: Language) -> Project {
        let template = language.template();
        let readme = template.readme();
        let mut files = common_files("greeter", template.command, template.ignored, readme);
        for &(path, contents) in template.sources {
            files.push(File { path, contents: contents.to_owned() });
        }
        let client = format!("{} ada", template.run_client);
        let run = [START, "weft invoke greet ada", &client, STOP];
        let commands = template.build.iter().copied().chain(run).map(String::from).collect();
        Project { files, commands }
    }

    /// Completes the `Cargo.toml` of a Rust project.
    pub(super) fn with_weft_dependencies(mut self, lines: &str) -> Project {
        for file in &mut self.files {
            file.contents = fill(&file.contents, &[("weft_dependencies", lines)]);
        }
        self
    }
}

fn common_files(chaincode: &str, command: &str, ignored: &str, readme: String) -> Vec<File> {
    let values = [("chaincode", chaincode), ("command", command)];
    let gitignore = template!("gitignore.in").to_owned() + ignored;
    vec![
        File { path: DEFAULT_MANIFEST, contents: fill(template!("network.yaml.in"), &values) },
        File { path: SCHEMA_FILE, contents: MANIFEST_SCHEMA.to_owned() },
        File { path: "README.md", contents: readme },
        File { path: ".gitignore", contents: gitignore },
    ]
}

fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let mut text = template.to_owned();
    for (name, value) in values {
        text = text.replace(&format!("{{{{{name}}}}}"), value);
    }
    text
}

/// What differs between languages.
struct Template {
    language: &'static str,
    toolchain: &'static str,
    sources: &'static [(&'static str, &'static str)],
    contract_file: &'static str,
    test_file: &'static str,
    client_file: &'static str,
    /// Lines of `.gitignore`.
    ignored: &'static str,
    /// The commands that build everything and test the contract.
    build: &'static [&'static str],
    /// `spec.command` of the Chaincode, as YAML.
    command: &'static str,
    run_client: &'static str,
}

impl Template {
    fn readme(&self) -> String {
        let values = [
            ("language", self.language),
            ("needs", self.toolchain),
            ("contract", self.contract_file),
            ("test", self.test_file),
            ("client", self.client_file),
            ("build", &self.build.join("\n")),
            ("run", self.run_client),
        ];
        fill(template!("README.md.in"), &values)
    }
}

impl Language {
    fn template(self) -> Template {
        match self {
            Language::Typescript => TYPESCRIPT,
            Language::Javascript => JAVASCRIPT,
            Language::Go => GO,
            Language::Java => JAVA,
            Language::Rust => RUST,
        }
    }
}

const TYPESCRIPT: Template = Template {
    language: "TypeScript",
    toolchain: "Node.js 26 or later, with npm",
    sources: sources!("typescript":
        "package.json" ".in",
        "tsconfig.json" ".in",
        "src/index.ts",
        "src/contract.ts",
        "src/contract.test.ts",
        "src/client.ts",
    ),
    contract_file: "src/contract.ts",
    test_file: "src/contract.test.ts",
    client_file: "src/client.ts",
    ignored: "/node_modules/\n/dist/\n",
    build: &["npm install", "npm run build", "npm test"],
    command: "[node_modules/.bin/fabric-chaincode-node, server]",
    run_client: "node dist/client.js",
};

const JAVASCRIPT: Template = Template {
    language: "JavaScript",
    toolchain: "Node.js 26 or later, with npm",
    sources: sources!("javascript":
        "package.json" ".in",
        "contract.js",
        "contract.test.js",
        "client.js",
    ),
    contract_file: "contract.js",
    test_file: "contract.test.js",
    client_file: "client.js",
    ignored: "/node_modules/\n",
    build: &["npm install", "npm test"],
    // `weft up --watch` watches the directories that a command names.
    command: "[node_modules/.bin/fabric-chaincode-node, server, --module-path=.]",
    run_client: "node client.js",
};

const GO: Template = Template {
    language: "Go",
    toolchain: "Go 1.27 or later",
    sources: sources!("go":
        "go.mod" ".in",
        "contract/main.go",
        "contract/main_test.go",
        "contract/metadata.go",
        "client/main.go",
    ),
    contract_file: "contract/main.go",
    test_file: "contract/main_test.go",
    client_file: "client/main.go",
    ignored: "/bin/\n",
    build: &["go mod tidy", "go build -o bin/ ./...", "go test ./..."],
    command: "[bin/contract]",
    run_client: "bin/client",
};

const JAVA: Template = Template {
    language: "Java",
    toolchain: "Maven 3.10 and a JDK of Java 25, or later",
    sources: sources!("java":
        "pom.xml" ".in",
        "src/main/java/greeter/Greeter.java",
        "src/test/java/greeter/GreeterTest.java",
        "src/main/java/greeter/Client.java",
    ),
    contract_file: "src/main/java/greeter/Greeter.java",
    test_file: "src/test/java/greeter/GreeterTest.java",
    client_file: "src/main/java/greeter/Client.java",
    ignored: "/target/\n",
    build: &["mvn package"],
    command: r#"[java, -cp, "target/classes:target/dependency/*", org.hyperledger.fabric.contract.ContractRouter]"#,
    run_client: "java --enable-native-access=ALL-UNNAMED -cp 'target/classes:target/dependency/*' greeter.Client",
};

const RUST: Template = Template {
    language: "Rust",
    toolchain: concat!(
        "Rust ",
        env!("CARGO_PKG_RUST_VERSION"),
        " or later, a C compiler, and `protoc` with its standard `.proto` files (in\n\
         Debian: `build-essential protobuf-compiler libprotobuf-dev`). `Cargo.toml` says where \
         Weft's crates\ncome from. If your Cargo builds elsewhere than in `target`, adjust \
         `command` in `network.yaml`"
    ),
    sources: sources!("rust":
        "Cargo.toml" ".in",
        "src/lib.rs",
        "src/bin/contract.rs",
        "tests/contract.rs",
        "src/bin/client.rs",
    ),
    contract_file: "src/lib.rs",
    test_file: "tests/contract.rs",
    client_file: "src/bin/client.rs",
    ignored: "/target/\n",
    build: &["cargo build", "cargo test"],
    command: "[target/debug/contract]",
    run_client: "cargo run --quiet --bin client",
};
