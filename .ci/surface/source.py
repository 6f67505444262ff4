"""Rust source as trees of tokens. `.ci/structure` links to this file."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path

TOKEN = re.compile(
    r"""
    \s*+(?:
      (?P<comment> //[^\n]* | /\*.*?\*/) | (?P<open> [(\[{]) | (?P<close> [)\]}])
    | (?P<plain>
        [bc]?r(?P<hashes>\#*)".*?"(?P=hashes) | [bc]?"(?:\\.|[^"\\])*" | b?'(?:\\.[^']*|[^\\'])'
      | (?:r\#|')?\w+ | :: | => | -> | \.\. | .
    ))
    """,
    re.VERBOSE | re.DOTALL,
)
TEST_ONLY = re.compile(r"\[cfg\(((any|all)\()?(test|doctest)\b")
# After these, a comma separates generic parameters and does not end the item.
DECLARATIONS = ("const", "enum", "fn", "impl", "let", "static", "struct", "trait", "type", "union")
CLOSING = {"(": ")", "[": "]", "{": "}"}


@dataclass(slots=True)
class Group:
    """What stands between a pair of brackets."""

    bracket: str
    nodes: tuple[str | Group, ...]
    # The offset in the text after the closing bracket.
    end: int = field(default=0, compare=False)

    def __str__(self) -> str:
        return self.bracket + "".join(map(str, self.nodes)) + CLOSING[self.bracket]


Node = str | Group
Nodes = Sequence[Node]


def parse_with_tests(text: str) -> Nodes:
    """The tokens of a file, without comments."""
    nodes: list[Node] = []
    enclosing: list[tuple[str, list[Node]]] = []
    for match in TOKEN.finditer(text):
        kind = match.lastgroup
        if kind == "plain":
            nodes.append(match[kind])
        elif kind == "open":
            enclosing.append((match[kind], nodes))
            nodes = []
        elif kind == "close":
            bracket, outer = enclosing.pop()
            outer.append(Group(bracket, tuple(nodes), match.end()))
            nodes = outer
    return tuple(nodes)


def parse(text: str) -> Nodes:
    """The tokens of a file, without comments and test code."""
    return _without_tests(parse_with_tests(text))


def _without_tests(nodes: Nodes) -> tuple[Node, ...]:
    return tuple(
        node if isinstance(node, str) else Group(node.bracket, _without_tests(node.nodes), node.end)
        for node in separate_tests(nodes)[0]
    )


def separate_tests(nodes: Nodes) -> tuple[Nodes, list[Nodes]]:
    """The nodes of one level that every build has, and the items that only tests have."""
    kept: list[Node] = []
    tests = []
    end = 0
    for at, node in enumerate(nodes):
        if at < end:
            continue
        if isinstance(node, str) and node == "#" and TEST_ONLY.match(attribute_at(nodes, at)):
            end = _end_of_item(nodes, at)
            tests.append(nodes[at:end])
        else:
            kept.append(node)
    return kept, tests


def _end_of_item(nodes: Nodes, start: int) -> int:
    """The position after an item, a field, an element or a statement."""
    while attribute_at(nodes, start):
        start += 2
    is_declaration = False
    for at, node in enumerate(nodes[start:], start):
        is_declaration |= node in DECLARATIONS
        is_body = isinstance(node, Group) and node.bracket == "{"
        if is_body or node == ";" or (node == "," and not is_declaration):
            return at + 1
    return len(nodes)


def attribute_at(nodes: Nodes, at: int) -> str:
    """The attribute that starts at a position, such as `[cfg(test)]`; empty if none does."""
    match nodes[at : at + 3]:
        case ["#", Group("[") as group, *_] | ["#", "!", Group("[") as group]:
            return str(group)
    return ""


def comments(text: str) -> list[str]:
    """The comments of a file, with an empty string for each run of code after one."""
    found: list[str] = []
    for match in TOKEN.finditer(text):
        if match["comment"] or (found and found[-1]):
            found.append(match["comment"] or "")
    return found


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
