"""Tests that Cargo leaves out without a message."""

import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import source
from module_files import parsed, target_files

TEST_ATTRIBUTE = re.compile(r"\[(\w+::)*test[(\]]")
INCLUDED_PAGE = re.compile(r'doc\s*=\s*include_str!\(\s*"([^"]+)"')
# A file without any of these has no code block in its comments.
BLOCK_HINTS = ("```", "~~~", "///    ", "//!    ", "/**", "/*!")
FENCE = re.compile(r"[\s>]*(`{3,}|~{3,})([^`]*)")
LIST_ITEM = re.compile(r"\s*([-*+]|\d+[.)]) ")
RUST_TAG = re.compile(
    r"rust|no_run|should_panic|compile_fail|ignore(-.+)?|test_harness|standalone_crate|edition\d+"
)


def unrun_tests(packages: Sequence[Mapping[str, Any]]) -> Iterator[tuple[Path, str]]:
    """Each file with such tests, with a message. The packages are those of `cargo metadata`."""
    compiled: set[Path] = set()
    for package in packages:
        for target in package["targets"]:
            files = target_files(Path(target["src_path"]))
            compiled |= files
            if {"lib", "bin"} & set(target["kind"]):
                yield from _disabled_tests(target, sorted(files))
    for package in packages:
        directory = Path(package["manifest_path"]).resolve().parent
        inputs = set(directory.glob("tests/data/**/*.rs"))
        for file in sorted(set(directory.glob("tests/**/*.rs")) - inputs - compiled):
            yield file, "no test program has this file. Declare it as a module of a [[test]]."


def _disabled_tests(target: Mapping[str, Any], files: list[Path]) -> Iterator[tuple[Path, str]]:
    name = target["name"]
    for file in files:
        if not target["test"] and _has_unit_test(file):
            yield file, f"its tests never run. Remove `test = false` from the target {name}."
        if not target["doctest"] and _has_doc_test(file):
            advice = f"Remove `doctest = false` from the target {name}."
            if "bin" in target["kind"]:
                advice = "Move them to a library."
            yield file, f"its doc tests never run. {advice}"


def _has_unit_test(file: Path) -> bool:
    if not TEST_ATTRIBUTE.search(file.read_text(encoding="utf-8")):
        return False
    return any(
        TEST_ATTRIBUTE.match(source.attribute_at(level, at))
        for level in source.levels(parsed(file))
        for at in range(len(level))
    )


def _has_doc_test(file: Path) -> bool:
    text = file.read_text(encoding="utf-8")
    pages = [(file.parent / name).read_text("utf-8") for name in INCLUDED_PAGE.findall(text)]
    if any(hint in text for hint in BLOCK_HINTS):
        pages.append("\n".join(map(_markdown, source.comments(text))))
    return any(map(_has_rust_block, pages))


def _markdown(comment: str) -> str:
    """The text of a doc comment; empty for another comment."""
    if comment.startswith(("///", "//!")):
        return comment[3:].removeprefix(" ")
    if comment.startswith(("/**", "/*!")):
        return re.sub(r"(?m)^ *\* ?", "", comment[3:-2])
    return ""


def _has_rust_block(markdown: str) -> bool:
    """rustdoc takes a block for Rust unless it names another language; an indented one too."""
    open_fence = ""
    is_in_list = False
    lines = markdown.splitlines()
    for previous, line in zip(["", *lines], lines, strict=False):
        fence = FENCE.fullmatch(line)
        if open_fence:
            if fence and fence[1].startswith(open_fence):
                open_fence = ""
        elif fence:
            tags = re.findall(r"[\w-]+", fence[2])
            if not tags or any(map(RUST_TAG.fullmatch, tags)):
                return True
            open_fence = fence[1]
        elif line.startswith("    ") and not previous and not is_in_list:
            return True
        elif line:
            is_in_list = bool(LIST_ITEM.match(line)) or (is_in_list and line.startswith(" "))
    return False
