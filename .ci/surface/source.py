"""Rust source as trees of tokens, for what a program shows only in rare states."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

TOKEN = re.compile(
    r"""
      (?P<skip>\s+ | //[^\n]* | /\*.*?\*/)
    | [bc]?r(?P<hashes>\#*)".*?"(?P=hashes) | "(?:\\.|[^"\\])*" | '(?:\\.[^']*|[^\\'])'
    | \w+ | :: | => | -> | \.\. | .
    """,
    re.VERBOSE | re.DOTALL,
)


@dataclass(frozen=True)
class Group:
    """What stands between a pair of brackets."""

    bracket: str
    nodes: "tuple[str | Group, ...]"


Node = str | Group
Nodes = Sequence[Node]
TEST_ONLY = ("#", Group("[", ("cfg", Group("(", ("test",)))))


def parse(text: str) -> Nodes:
    """The tokens of a file, without comments and test code."""
    stack: list[tuple[str, list[Node]]] = [("", [])]
    for match in TOKEN.finditer(text):
        token = match[0]
        if token in ("(", "[", "{"):
            stack.append((token, []))
        elif token in (")", "]", "}"):
            bracket, nodes = stack.pop()
            stack[-1][1].append(Group(bracket, _without_tests(nodes)))
        elif not match["skip"]:
            stack[-1][1].append(token)
    return _without_tests(stack[0][1])


def _without_tests(nodes: Nodes) -> tuple[Node, ...]:
    kept = []
    is_test = False
    for at, node in enumerate(nodes):
        is_test |= tuple(nodes[at : at + 2]) == TEST_ONLY
        if not is_test:
            kept.append(node)
        elif node == ";" or (isinstance(node, Group) and node.bracket == "{"):
            is_test = False
    return tuple(kept)


def files(checkout: Path, directory: str, containing: str = "") -> dict[Path, Nodes]:
    """The source files of the programs in a directory; tests are left out."""
    found = {}
    for file in sorted((checkout / directory).glob("**/src/**/*.rs")):
        path = file.relative_to(checkout)
        if file.name.endswith("tests.rs") or {"tests", "testing", "target"} & set(path.parts):
            continue
        text = file.read_text(encoding="utf-8")
        if containing in text:
            found[path] = parse(text)
    return found


def attributes(file: Path, line: int, column: int) -> str:
    """The attributes of the item that starts at a position, counted from 1."""
    return _attributes(file).get((line, column), "")


@cache
def _attributes(file: Path) -> dict[tuple[int, int], str]:
    text = file.read_text(encoding="utf-8")
    found = {}
    pending = ""
    depth = 0
    for match in TOKEN.finditer(text):
        token = match[0]
        if match["skip"]:
            continue
        if depth or token == "#" or pending.endswith("#"):
            pending += token
            depth += (token == "[") - (token == "]")
        elif pending:
            start = match.start()
            found[text.count("\n", 0, start) + 1, start - text.rfind("\n", 0, start)] = pending
            pending = ""
    return found


def levels(nodes: Nodes) -> Iterator[Nodes]:
    """These nodes, and those of each group inside them."""
    yield nodes
    for node in nodes:
        if isinstance(node, Group):
            yield from levels(node.nodes)


def split(nodes: Nodes, separator: str = ",") -> list[Nodes]:
    parts: list[list[Node]] = [[]]
    for node in nodes:
        if node == separator:
            parts.append([])
        else:
            parts[-1].append(node)
    return [part for part in parts if part]


def string(node: Node) -> str | None:
    """The text of a string literal."""
    return node[1:-1] if isinstance(node, str) and node.startswith('"') else None


def constants(nodes: Nodes) -> dict[str, Nodes]:
    """The expression of each `const` in a file."""
    found = {}
    for level in levels(nodes):
        for statement in split(level, ";"):
            if "const" in statement:
                declaration = statement[statement.index("const") + 1 :]
                if declaration[1:2] == [":"] and "=" in declaration:
                    found[str(declaration[0])] = declaration[declaration.index("=") + 1 :]
    return found
