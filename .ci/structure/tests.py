"""The cases that the checks must tell apart, each as a small crate: `python3 .ci/structure/tests.py`."""

import subprocess
import tempfile
import unittest
from pathlib import Path

from circles import circles
from layers import Layers, outside
from rust import read
from sizes import long_files
from unrun import unrun_tests


def crate(case, **files):
    """A crate of these files; `__` in a name is a folder."""
    folder = tempfile.TemporaryDirectory()
    case.addCleanup(folder.cleanup)
    for name, text in files.items():
        file = Path(folder.name, name.replace("__", "/") + ".rs")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
    return read(Path(folder.name, "lib.rs"))


class Circles(unittest.TestCase):
    def expect(self, *members, **files):
        self.assertEqual([sorted(circle.members) for circle in circles(crate(self, **files))], list(members))

    def test_siblings_that_use_each_other(self):
        self.expect(["a", "b"], lib="mod a; mod b;", a="use crate::b::B; pub struct A;", b="pub struct B(crate::a::A);")

    def test_the_message_names_files_and_items(self):
        root = crate(self, lib="mod a; mod b;", a="use crate::b::{B, C}; pub struct A;", b="use super::a::A; struct B; struct C;")
        steps = [(a.name, b.name, names) for a, b, names in next(circles(root)).steps]
        self.assertEqual(steps, [("a.rs", "b.rs", ["B", "C"]), ("b.rs", "a.rs", ["A"])])

    def test_a_parent_may_declare_and_re_export(self):
        self.expect(lib="mod a; mod b; pub use a::A; pub struct L;", a="use crate::L; pub struct A;", b="use crate::A;")

    def test_a_parent_that_uses_its_child_must_not_be_used_by_it(self):
        self.expect(["a", "self"], lib="mod a; fn f() { a::run() } struct L;", a="use super::L; pub fn run() {}")
        self.expect(["a", "self"], lib="mod a; pub use a::A; struct L(A);", a="use super::*; struct A; fn f(l: L) {}")

    def test_folders_that_use_each_other_through_different_files(self):
        files = {"a__mod": "mod x; mod y;", "b__mod": "mod x; mod y;", "a__y": "pub struct A;", "b__y": "pub struct B;"}
        self.expect(["a", "b"], lib="mod a; mod b;", a__x="use crate::b::y::B;", b__x="use crate::a::y::A;", **files)

    def test_a_re_export_leads_to_the_file_that_defines(self):
        self.expect(lib="mod a; mod b; mod c;", a="pub use crate::c::C;", b="use crate::a::C;", c="pub struct C;")

    def test_tests_comments_and_strings_are_free(self):
        free = "pub struct B; // crate::a::A\n const S: &str = \"crate::a::A\"; /* crate::a::A */"
        tests = "#[cfg(test)] mod tests { use crate::a::A; } #[cfg(test)] use crate::a::{A}; #[cfg(test)] fn f() { crate::a::A }"
        self.expect(lib="mod a; mod b;", a="use crate::b::B; pub struct A;", b=free + tests)

    def test_code_behind_a_test_item_counts(self):
        after = "#[cfg(test)] fn f(a: u8, b: u8) {} struct S { #[cfg(test)] x: u8, y: crate::a::A } pub struct B;"
        self.expect(["a", "b"], lib="mod a; mod b;", a="use crate::b::B; pub struct A;", b=after)
        self.expect(["a", "b"], lib="mod a; mod b;", a="use crate::b::B; pub struct A;", b=after.replace("x:", "pub x:"))

    def test_a_path_after_two_dots_counts(self):
        self.expect(["a", "b"], lib="mod a; mod b;", a="use crate::b::B; fn f() {}", b="const B: S = S { ..crate::a::f() };")


class Purity(unittest.TestCase):
    def expect(self, text, *kinds):
        self.assertEqual(sorted(what for _, what in outside(crate(self, lib=text))), sorted(kinds))

    def test_io_threads_and_clocks_are_found_through_imports(self):
        self.expect("use std::{fs, time::Instant}; fn f() { fs::read(p); Instant::now(); }", "the file system", "a clock")
        self.expect("fn f() { std::thread::spawn(g); std::net::TcpStream::connect(a); }", "a thread", "a socket")

    def test_values_are_free(self):
        self.expect("use std::{net::IpAddr, time::{Duration, Instant}}; fn f(now: Instant) {} mod fs {} use self::fs::x;")


class Between(unittest.TestCase):
    page = "text\n```groups\nprograms  node\n  I/O: node\nmiddle  node/crates/io\n  pure: config\n  I/O: rpc\nground  base\n  pure: types\n```\n"

    def expect(self, crates, *starts):
        wrong = Layers(self.page).problems({"node": [], "rpc": [], "config": [], "types": []} | crates)
        self.assertEqual([line.split(":")[0] for line in wrong], list(starts))

    def test_imports_run_down(self):
        self.expect({"node": ["rpc", "types", "tokio"], "config": ["types", "prost"]})
        self.expect({"types": ["config"]}, "types → config")

    def test_a_pure_crate_uses_no_neighbour_that_does_io(self):
        self.expect({"rpc": ["config"]})
        self.expect({"config": ["rpc"]}, "config → rpc")

    def test_a_crate_lies_in_a_directory_of_its_group(self):
        placed = {"node": "node", "rpc": "node/crates/io/rpc", "types": "base/types"}
        self.assertEqual(Layers(self.page).misplaced(placed), [])
        for name, folder in [("rpc", "base/rpc"), ("node", "node/crates/node"), ("types", "elsewhere")]:
            self.assertEqual([line.split(":")[0] for line in Layers(self.page).misplaced({name: folder})], [name])

    def test_every_crate_is_in_a_layer(self):
        self.expect({"new": []}, "new")

    def test_a_pure_crate_has_pure_dependencies(self):
        self.expect({"config": ["tokio"]}, "config → tokio")


class Sizes(unittest.TestCase):
    def test_a_file_may_have_600_lines(self):
        directory = crate(self, lib="\n" * 600, tests__long="\n" * 601, target__built="\n" * 601).file.parent
        (directory / ".gitignore").write_text("target")
        subprocess.run(["git", "init", "--quiet", directory], check=True)
        self.assertEqual([file.name for file, _ in long_files(directory)], ["long.rs"])


class Unrun(unittest.TestCase):
    def found(self, kind="lib", test=False, doctest=False, page="", **files):
        directory = crate(self, **{"lib": "", "tests__all": ""} | files).file.parent
        (directory / "page.md").write_text(page)
        targets = [
            {"name": "a", "kind": [kind], "src_path": directory / "lib.rs", "test": test, "doctest": doctest},
            {"name": "all", "kind": ["test"], "src_path": directory / "tests/all.rs", "test": True, "doctest": False},
        ]
        return [file.stem for file, _ in unrun_tests([{"manifest_path": directory / "Cargo.toml", "targets": targets}])]

    def test_a_unit_test_needs_a_target_that_is_tested(self):
        for attribute in ("#[test]", "#[tokio::test]", "#[tokio::test(start_paused = true)]"):
            text = f"#[cfg(test)] mod tests {{ {attribute} fn f() {{}} }}"
            self.assertEqual(self.found(lib=text), ["lib"])
            self.assertEqual(self.found(lib=text, kind="bin"), ["lib"])
            self.assertEqual(self.found(lib=text, test=True), [])

    def test_a_unit_test_is_found_in_any_module_of_the_target(self):
        test = "#[test] fn f() {}"
        self.assertEqual(self.found(lib="mod a;", a="#[cfg(test)] mod b { mod c; }", a__b__c=test), ["c"])
        self.assertEqual(self.found(lib='#[path = "b.rs"] #[cfg(test)] pub(crate) mod a; mod c;', b=test, c=test), ["b", "c"])
        self.assertEqual(self.found(lib='// #[test]\nconst A: &str = "#[test]";', main=test), [])

    def test_a_doc_test_needs_a_target_with_doc_tests(self):
        texts = [f"/// ```{tags}\n/// f();\n/// ```" for tags in ("", "rust", "no_run", "compile_fail,E0308")]
        texts += ["//! ~~~\n//! f();\n//! ~~~", "/// Call:\n///\n///     f();", "/**\n * ```\n * f();\n * ```\n */"]
        texts += ["/// ```text\n/// a\n/// ```\n/// ```\n/// f();\n/// ```"]
        for text in texts:
            self.assertEqual(self.found(lib="mod a;", a=text), ["a"], text)
            self.assertEqual(self.found(lib="mod a;", a=text, doctest=True), [], text)

    def test_other_blocks_are_no_doc_tests(self):
        texts = ["/// ```text\n///\n///     a\n/// ```", "// ```\n// f();\n// ```", 'const A: &str = "\n/// ```\n";']
        for text in [*texts, "/// 10. An item.\n///\n///     Its second paragraph."]:
            self.assertEqual(self.found(lib=text), [], text)

    def test_an_included_page_may_have_doc_tests(self):
        text = '#[cfg(doctest)] #[doc = include_str!("page.md")] struct Page;'
        self.assertEqual(self.found(lib=text, page="```rust\nf();\n```"), ["lib"])
        self.assertEqual(self.found(lib=text, page="```toml\n```"), [])

    def test_every_file_of_tests_is_in_a_program(self):
        files = {"tests__a": "", "tests__b__main": "mod c;", "tests__b__c": "", "tests__data__input": ""}
        self.assertEqual(self.found(tests__all='mod a; #[path = "b/main.rs"] mod b;', **files), [])
        self.assertEqual(self.found(tests__all="// mod a;", **files), ["a", "c", "main"])


if __name__ == "__main__":
    unittest.main()
