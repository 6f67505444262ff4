//! Three real Kafka brokers, by the script of the examples.

use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use tempfile::TempDir;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/kafka/brokers");
/// The script takes this many ports in a row; the last three are those of SASL over TLS.
const PORTS: u16 = 9;

/// The brokers. They are killed when it is dropped.
pub struct Brokers {
    folder: TempDir,
    port: u16,
}

impl Brokers {
    /// Starts them. The script needs Maven.
    pub fn start() -> Brokers {
        let is_free = |port| TcpListener::bind(("127.0.0.1", port)).is_ok();
        let mut ports = std::iter::repeat_with(weft_testkit::free_port);
        let port = ports.find(|first| (*first..first + PORTS).all(is_free)).unwrap();
        let brokers = Brokers { folder: tempfile::tempdir().unwrap(), port };
        brokers.up();
        brokers
    }

    /// Starts those that do not run.
    pub fn up(&self) {
        self.run("start", &["--port", &self.port.to_string(), "--secure"], "");
    }

    /// Kills the broker with this id.
    pub fn kill(&self, id: &str) {
        self.run("kill", &[id], "");
    }

    /// Their addresses for SASL over TLS, separated by commas.
    pub fn secure_addresses(&self) -> String {
        let ports = self.port + PORTS - 3..self.port + PORTS;
        ports.map(|port| format!("127.0.0.1:{port}")).collect::<Vec<_>>().join(", ")
    }

    /// A file in their folder.
    pub fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs one of Kafka's tools: a class and its arguments, with this input.
    pub fn tool(&self, line: &str, input: &str) -> String {
        self.run("tool", &line.split(' ').collect::<Vec<_>>(), input)
    }

    fn script(&self, verb: &str) -> Command {
        let mut command = Command::new(SCRIPT);
        command.arg(verb).arg(self.folder.path());
        command
    }

    fn run(&self, verb: &str, args: &[&str], input: &str) -> String {
        std::fs::write(self.file("input"), input).unwrap();
        let input = Stdio::from(std::fs::File::open(self.file("input")).unwrap());
        let output = self.script(verb).args(args).stdin(input).output().unwrap();
        assert!(output.status.success(), "{verb} {args:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

impl Drop for Brokers {
    fn drop(&mut self) {
        let _ = self.script("stop").status();
    }
}
