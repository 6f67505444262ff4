"""Types and reasons of conditions, and reasons of Events."""

import re
from collections.abc import Iterator
from pathlib import Path

import source
from record import Item


def conditions(checkout: Path) -> Iterator[Item]:
    """The words that the operator's source has and docs/reference/conditions.md explains.

    Reasons are plain strings, so the page tells them from other strings. The operator's test
    `reasons` fails when the page lacks one.
    """
    literals = {
        source.string(node)
        for nodes in source.files(checkout, "operator").values()
        for level in source.levels(nodes)
        for node in level
    }
    kind = "reason"
    page = checkout / "docs/reference/conditions.md"
    for line in page.read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            kind = "condition type" if line == "## Condition types" else "reason"
        row = re.match(r"\| `([A-Z][A-Za-z]+)` \|", line)
        if row and row[1] in literals:
            yield Item(row[1], kind)
