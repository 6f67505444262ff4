"""What the check must tell apart: `python3 .ci/surface/tests.py`."""

import os
import tempfile
import unittest
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import Any

import json_types
import metrics
import record
import routes
import source
from answers import shape
from build import run, rustdoc_json, rustdoc_lints
from record import Item, Mark, SurfaceError, compare
from rust_api import Api
from rustdoc import Library
from schemas import Walker


def lines(items: Iterable[Item]) -> set[str]:
    return {item.line for item in items}


def scratch(case: unittest.TestCase) -> Path:
    directory = tempfile.TemporaryDirectory()
    case.addCleanup(directory.cleanup)
    return Path(directory.name)


class Comparison(unittest.TestCase):
    def test_the_same_items_have_no_difference(self) -> None:
        self.assertEqual(compare({"a: text"}, [Item("a", "text")]), record.Difference([], []))

    def test_a_removal_is_a_break(self) -> None:
        self.assertEqual(compare({"a: text"}, []).breaks, ["removed: a: text"])

    def test_another_type_is_a_break_and_no_addition(self) -> None:
        difference = compare({"a: text"}, [Item("a", "integer")])
        self.assertEqual(difference.breaks, ["changed: a: text\n     now: a: integer"])
        self.assertEqual(difference.additions, [])

    def test_gaining_a_mark_is_a_break(self) -> None:
        for mark in (Mark.REQUIRED, Mark.OPTIONAL):
            self.assertTrue(compare({"a: text"}, [Item("a", "text", mark)]).breaks)

    def test_losing_a_mark_is_an_addition_that_cannot_be_taken_back(self) -> None:
        marked = Item("a", "text", Mark.REQUIRED)
        difference = compare({marked.line}, [Item("a", "text")])
        self.assertEqual(difference, record.Difference([], ["a: text"]))
        self.assertTrue(compare({marked.line, "a: text"}, [marked]).breaks)

    def test_a_new_required_item_breaks_only_an_existing_parent(self) -> None:
        items = [Item("up", "command"), Item("up --file", "text", Mark.REQUIRED, "up")]
        self.assertEqual(len(compare({"up: command"}, items).breaks), 1)
        self.assertEqual(compare(set(), items).breaks, [])


class Check(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = scratch(self)
        self.file = self.directory / "flags.txt"
        self.file.write_text("b: text\n")

    def check(self, *items: Item, write: bool = False) -> str:
        return "\n".join(record.check(self.directory, {"flags": list(items)}, write))

    def test_an_addition_fails_until_it_is_written(self) -> None:
        items = (Item("b", "text"), Item("a", "text"))
        self.assertIn("make fix", self.check(*items))
        self.assertEqual(self.file.read_text(), "b: text\n")
        self.assertEqual(self.check(*items, write=True), "")
        self.assertEqual(self.file.read_text(), "a: text\nb: text\n")
        self.assertEqual(self.check(*items), "")

    def test_writing_hides_no_break(self) -> None:
        required = Item("b.c", "text", Mark.REQUIRED, "b")
        for items in ([], [Item("b", "integer")], [Item("b", "text"), required]):
            self.assertIn("breaks programs", self.check(*items, write=True))
            self.assertEqual(self.file.read_text(), "b: text\n")

    def test_a_part_that_is_no_longer_read_counts_as_removed(self) -> None:
        self.assertIn("  removed: b: text", record.check(self.directory, {}, write=False))

    def test_line_ends_and_blank_lines_do_not_matter(self) -> None:
        self.file.write_bytes(b"\r\nb: text \r\n")
        self.assertEqual(self.check(Item("b", "text")), "")


class Schemas(unittest.TestCase):
    def test_inputs(self) -> None:
        schema = {
            "type": "object",
            "required": ["names"],
            "properties": {
                "names": {"type": "array", "items": {"type": "string"}},
                "sizes": {"type": ["object", "null"], "additionalProperties": {"type": "integer"}},
                "mode": {"anyOf": [{"$ref": "#/$defs/Mode"}, {"type": "null"}]},
            },
            "$defs": {"Mode": {"oneOf": [{"type": "string", "const": "on"}]}},
        }
        expected = {
            "peer: object",
            "peer.names: array (required)",
            "peer.names[]: string",
            "peer.sizes: object",
            "peer.sizes.*: integer",
            "peer.mode: enum",
            'peer.mode = "on": value',
        }
        self.assertEqual(lines(Walker(schema).items("peer")), expected)

    def test_outputs_mark_what_may_be_absent(self) -> None:
        text = {"type": "string"}
        schema = {"type": "object", "required": ["a"], "properties": {"a": text, "b": text}}
        expected = {"s: object", "s.a: string", "s.b: string (optional)"}
        self.assertEqual(lines(Walker(schema, is_output=True).items("s")), expected)

    def test_a_document_has_the_fields_of_all_its_elements(self) -> None:
        found = lines(shape("x", [{"a": True, "b": None}, {"b": 1}]))
        self.assertEqual(found, {"x: array", "x[]: object", "x[].a: boolean", "x[].b: number"})


class Source(unittest.TestCase):
    def metrics(self, text: str) -> list[Item]:
        return list(metrics.of_file(Path("a.rs"), source.parse(text), {"CHANNEL": "channel"}))

    def test_metrics_through_closures_and_tables(self) -> None:
        found = self.metrics("""
            const FIGURES: [Figure; 1] = [("rate", "Help, with (brackets.", |it| it.rate)];
            fn register() {
                if is_wanted { start(); }
                let gauge = |name: &str, help: &str| {
                    GaugeVec::new(Opts::new(name, help), &[field::CHANNEL])
                };
                let labels = ["method", "code"];
                let options = HistogramOpts::new("time", "Help.").buckets(BUCKETS.to_vec());
                let time = HistogramVec::new(options, &labels[..1])?;
                let figures = FIGURES.iter().map(|(name, help, _)| gauge(name, help));
                // IntCounter::new("commented", "Help.")
                Self { height: gauge("height", "Help.")?, all: IntCounter::new("all", "Help.")? }
            }
            #[cfg(test)]
            mod tests { fn a() { IntCounter::new("tested", "Help."); } }
        """)
        gauges = {"rate: gauge", "rate{channel}: label", "height: gauge", "height{channel}: label"}
        others = {"time: histogram", "time{method}: label", "all: counter"}
        self.assertEqual(lines(found), gauges | others)

    def test_a_metric_that_cannot_be_read_is_an_error(self) -> None:
        with self.assertRaisesRegex(SurfaceError, "IntCounter in a.rs"):
            self.metrics('fn a() { IntCounter::new(format!("a_{b}"), "Help.") }')

    def test_a_scrape_confirms_the_source(self) -> None:
        declared = list(metrics.items("a", "counter", ["x"]))
        scraped = '# TYPE a counter\na{x="y=\\"z\\""} 1\n# TYPE process_b gauge\nprocess_b 2\n'
        found = lines(metrics.confirmed(declared, scraped))
        self.assertEqual(found, {"a: counter", "a{x}: label", "process_b: gauge"})
        with self.assertRaisesRegex(SurfaceError, "a: counter"):
            metrics.confirmed([], scraped)

    def test_routes(self) -> None:
        router = 'const A: &str = "/a/{id}"; fn a() { Router::new().route(A, get(x).put(y)) }'
        found = lines(routes.of_router(Path("a.rs"), source.parse(router)))
        self.assertEqual(found, {"GET /a/{}: HTTP", "PUT /a/{}: HTTP"})

    def test_routes_of_the_console(self) -> None:
        table = 'routes.stream("/a", x); routes.change((Change::Delete, "/b/{id}"), y);'
        found = {item.name for item in routes.of_console(table)}
        self.assertEqual(found, {"GET /api/v1/channels/{}/a", "DELETE /api/v1/channels/{}/b/{}"})


# Stands in for serde's macro, so that these tests need a toolchain and no built workspace.
DERIVE = """
extern crate proc_macro;
#[proc_macro_derive(Serialize, attributes(serde))]
pub fn derive(item: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let words = item.into_iter().map(|token| token.to_string());
    let name = words.skip_while(|word| word != "struct" && word != "enum").nth(1).unwrap();
    format!("#[automatically_derived] impl Serialize for {name} {{}}").parse().unwrap()
}
"""
BASE = """
mod private {
    pub enum Suite { P256 }
    pub struct Id(String);
    impl Id { pub fn new() -> Self { todo!() } }
}
pub use private::{Id, Suite};
"""
SDK = """
pub use base::Suite;
pub fn suite() -> Suite { todo!() }
mod private {
    #[derive(Clone)]
    pub struct Call { pub name: String, secret: std::rc::Rc<u8> }
    impl Call {
        pub async fn send<T>(&mut self, id: &base::Id, with: T) -> std::io::Result<Self>
        where T: Into<Vec<u8>> { todo!() }
        fn helper(&self) {}
    }
    #[non_exhaustive]
    pub enum Error { Gone }
}
pub use private::{Call, Error as CallError};
pub trait Contract: Send { fn invoke(&self); fn init(&self) {} }
"""
VIEWS = """
pub mod erased { pub trait Serialize {} impl<T: crate::Serialize> Serialize for T {} }
pub trait Serialize {}
#[derive(derive::Serialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    node_count: u64,
    #[serde(rename = "type", skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<Kind>,
    #[serde(flatten)]
    more: Option<More>,
    #[serde(skip)]
    hidden: u8,
}
#[derive(derive::Serialize)]
struct More { heights: std::collections::BTreeMap<String, f64> }
#[derive(derive::Serialize)]
#[serde(rename_all = "kebab-case")]
enum Kind { CaServer }
"""


class Rustdoc(unittest.TestCase):
    """With the toolchain on the PATH, so that a change of rustdoc's format shows here first."""

    def library(self, dependency: str, kind: str, private: bool, **crates: str) -> Library:
        directory = scratch(self)
        for name, text in crates.items():
            (directory / f"{name}.rs").write_text(text)
        compiler = os.environ.get("RUSTC", "rustc")
        run([compiler, "--edition=2024", f"--crate-type={kind}", f"{dependency}.rs"], directory)

        def document(extra: list[str], name: str) -> Any:
            arguments = [str(directory / f"{name}.rs"), "--edition=2024", f"-L{directory}", *extra]
            return rustdoc_json(name, [*arguments, f"--extern={dependency}"], directory, {})

        return Library(crates, partial(document, ["--document-private-items"] * private))

    def test_the_api_of_a_crate(self) -> None:
        api = Api(self.library("base", "lib", private=False, base=BASE, sdk=SDK))
        found = lines(api.of_crate("sdk"))
        expected = {
            "sdk::Call: struct",
            "sdk::Call.name: String",
            "sdk::Call as Clone: impl for sdk::Call",
            "sdk::Call::send: async fn<T: Into<Vec<u8>>>(&mut self, &base::Id, T)"
            " -> io::Result<sdk::Call>",
            "sdk::CallError: enum",
            "sdk::CallError as Send: impl",
            "sdk::CallError as Sync: impl",
            "sdk::CallError::Gone: variant",
            "sdk::CallError::Gone {..}: exhaustive, unit",
            "sdk::Contract: trait: Send",
            "dyn sdk::Contract: type",
            "sdk::Contract::init: fn(&self)",
            "sdk::Contract::invoke: fn(&self) (required)",
            "sdk::suite: fn() -> base::Suite",
            "sdk::Suite: enum",
            "sdk::Suite {..}: exhaustive",
            "sdk::Suite as Send: impl",
            "sdk::Suite as Sync: impl",
            "sdk::Suite::P256: variant (required)",
            "sdk::Suite::P256 {..}: exhaustive, unit",
        }
        self.assertEqual(found, expected)
        named = lines(api.of_named_types())
        self.assertIn("base::Id::new: fn() -> base::Id", named)
        self.assertIn("base::Suite: enum", named)

    def test_the_json_of_a_type(self) -> None:
        library = self.library("derive", "proc-macro", private=True, derive=DERIVE, views=VIEWS)
        expected = {
            "views::Status: object",
            "views::Status.nodeCount: integer",
            "views::Status.type: array (optional)",
            "views::Status.type[]: string",
            'views::Status.type[] = "ca-server": value',
            "views::Status.heights: object (optional)",
            "views::Status.heights.*: number",
        }
        self.assertEqual(lines(json_types.documents(library, ["views"])), expected)


class DocLints(unittest.TestCase):
    def test_a_broken_link_fails(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            file = Path(directory, "lib.rs")
            file.write_text("/// See [`Id`].\npub struct Id;")
            rustdoc_lints("sdk", [str(file)], {})
            file.write_text("/// See [`Gone`].\npub struct Id;")
            with self.assertRaisesRegex(SurfaceError, "unresolved link to `Gone`"):
                rustdoc_lints("sdk", [str(file)], {})


if __name__ == "__main__":
    unittest.main()
