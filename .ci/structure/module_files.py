"""The files that the `mod` declarations of a target lead to."""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from source import Group, Nodes, parse_with_tests

DECLARATION = re.compile(r"mod\s+[\w#]+\s*;")


@cache
def parsed(file: Path) -> Nodes:
    return parse_with_tests(file.read_text(encoding="utf-8"))


def module_file(parent: Path, directory: Path, nodes: Nodes, at: int) -> tuple[Path, Path] | None:
    """The file of the `mod name;` at a position, and the directory of that module's children."""
    for node in reversed(nodes[:at]):
        match node:
            case Group("[", ("path", "=", str(literal))):
                file = (parent.parent / literal.strip('"')).resolve()
                return file, file.parent
            case ";" | Group("{"):
                break
    name = str(nodes[at + 1]).removeprefix("r#")
    candidates = (directory / f"{name}.rs", directory / name / "mod.rs")
    return next(((file, directory / name) for file in candidates if file.exists()), None)


def target_files(root: Path) -> set[Path]:
    """The files of a target, with its test modules."""
    return set(_with_descendants(root.resolve(), root.resolve().parent))


def _with_descendants(file: Path, directory: Path) -> Iterator[Path]:
    yield file
    # Most files declare no module, and searching is much faster than parsing.
    if DECLARATION.search(file.read_text(encoding="utf-8")):
        yield from _descendants(file, directory, parsed(file))


def _descendants(file: Path, directory: Path, nodes: Nodes) -> Iterator[Path]:
    for at in range(len(nodes)):
        match nodes[at : at + 3]:
            case ["mod", str(name), Group("{", body)]:
                yield from _descendants(file, directory / name, body)
            case ["mod", str(), ";"] if child := module_file(file, directory, nodes, at):
                yield from _with_descendants(*child)
