"""The record of the public surface, and its comparison with what the code offers now.

A line is a promise. Compatible changes only add lines, so the comparison is one of sets. The one
exception is a line with a mark, which promises less than the same line without it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import Enum
from pathlib import Path
from textwrap import indent

BREAK_ADVICE = (
    "error: this breaks programs that were written against a release. Keep the old form and mark "
    "it deprecated. If no release had it, edit the record by hand: see docs/internals/surface.md."
)
ADDITION_ADVICE = "error: the public surface has grown: run `make fix` to record it."


class SurfaceError(Exception):
    """A part of the surface could not be read."""


class Mark(Enum):
    NONE = ""
    # Users must supply it: a flag, a field of a manifest, a method of a trait.
    REQUIRED = " (required)"
    # Users cannot count on it: a field of an output that may be absent or null.
    OPTIONAL = " (optional)"


@dataclass(frozen=True)
class Item:
    name: str
    type: str
    mark: Mark = Mark.NONE
    # The name of the command, object or type that contains it.
    parent: str = ""

    @property
    def line(self) -> str:
        return f"{self.name}: {self.type}{self.mark.value}"


@dataclass(frozen=True)
class Difference:
    # Each is a message of one or more lines.
    breaks: list[str]
    # Compatible lines that the record lacks.
    additions: list[str]


def name_of(line: str) -> str:
    return line.partition(": ")[0]


def without_mark(line: str) -> str:
    return line.removesuffix(Mark.REQUIRED.value).removesuffix(Mark.OPTIONAL.value)


def compare(recorded: set[str], items: Iterable[Item]) -> Difference:
    offered = {item.line: item for item in items}
    lost = sorted(line for line in recorded if not {line, without_mark(line)} & offered.keys())
    lost_names = {name_of(line) for line in lost}
    recorded_names = {name_of(line) for line in recorded}
    new = [offered[line] for line in sorted(offered.keys() - recorded)]

    breaks = []
    for line in lost:
        successors = [f"\n     now: {item.line}" for item in new if item.name == name_of(line)]
        breaks.append(f"{'changed' if successors else 'removed'}: {line}{''.join(successors)}")
    additions = []
    for item in new:
        if item.name in lost_names:
            continue
        if item.mark is Mark.REQUIRED and item.parent in recorded_names:
            breaks.append(f"new, and existing users must supply or handle it: {item.line}")
        else:
            additions.append(item.line)
    return Difference(breaks, additions)


def read(file: Path) -> set[str]:
    lines = file.read_text(encoding="utf-8").splitlines() if file.exists() else []
    return {line.strip() for line in lines} - {""}


def add(file: Path, lines: Iterable[str]) -> None:
    """Adds lines to a file of the record. No code removes one."""
    text = "".join(f"{line}\n" for line in sorted(read(file).union(lines)))
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text, encoding="utf-8")


def check(directory: Path, surface: Mapping[str, list[Item]], write: bool) -> list[str]:
    """Compares each part with its file, and returns a report; none when all is well.

    With `write`, compatible additions go into the record instead of the report.
    """
    report = []
    advice = set()
    for part in sorted(surface.keys() | {file.stem for file in directory.glob("*.txt")}):
        file = directory / f"{part}.txt"
        difference = compare(read(file), surface.get(part, []))
        problems = list(difference.breaks)
        if problems:
            advice.add(BREAK_ADVICE)
        if difference.additions and write:
            add(file, difference.additions)
        elif difference.additions:
            problems += [f"not recorded: {line}" for line in difference.additions]
            advice.add(ADDITION_ADVICE)
        if problems:
            report += [f"{file.name}:", indent("\n".join(problems), "  ")]
    return report + sorted(advice)
