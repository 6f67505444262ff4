"""Finds what the last release promised and the code no longer offers, and the steps for that.

The promises are the release's record in git history, so writing the record anew hides nothing.
Compatible changes only add lines, so the comparison is one of sets. The one exception is a line
with a mark, which promises less than the same line without it.
"""

import re
import tomllib
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from command import CheckError
from record import Item, Mark
from release import check_quote


@dataclass(frozen=True)
class Break:
    name: str
    message: str

    def is_part_of(self, other: Break) -> bool:
        return re.match(rf"{re.escape(other.name)}[^\w-]", self.name) is not None


@dataclass(frozen=True)
class Accepted:
    # Words of an upgrade step.
    step: str
    # Each is a part of the record, a space, and an item's name.
    names: list[str]


def find(promised: set[str], items: Iterable[Item]) -> list[Break]:
    offered = {item.line: item for item in items}
    lost = sorted(line for line in promised if not {line, _without_mark(line)} & offered.keys())
    new = [offered[line] for line in sorted(offered.keys() - promised)]
    breaks = []
    for line in lost:
        now = "".join(f"; now {item.line}" for item in new if item.name == _name_of(line))
        breaks.append(Break(_name_of(line), f"{'changed' if now else 'removed'}: {line}{now}"))
    changed = {one.name for one in breaks}
    kept = set(map(_name_of, promised)) - changed
    for item in new:
        if item.mark is Mark.REQUIRED and item.parent in kept and item.name not in changed:
            breaks.append(Break(item.name, f"new, and users must supply it: {item.line}"))
    return breaks


def parse_accepted(text: str, steps: list[str]) -> set[str]:
    """The names in accepted.toml. Raises unless each entry quotes one of the upgrade steps."""
    try:
        entries = [Accepted(**entry) for entry in tomllib.loads(text).get("break", [])]
    except (tomllib.TOMLDecodeError, TypeError) as error:
        raise CheckError(f"failed to read accepted.toml: {error}") from error
    for entry in entries:
        check_quote(entry.step, steps, f"the entry for {entry.names} in accepted.toml")
    return {name for entry in entries for name in entry.names}


def outermost(breaks: list[Break]) -> list[Break]:
    """The break of a command or an object includes its parts."""
    return [one for one in breaks if not any(map(one.is_part_of, breaks))]


def judge(found: Mapping[str, list[Break]], accepted: set[str]) -> list[str]:
    """Reports the breaks of each part that are not accepted, and accepted names without a break."""
    named = {f"{part} {one.name}": one for part, all_ in found.items() for one in outermost(all_)}
    return [
        *(
            f'{one.message}\n  accepted.toml lacks "{name}"'
            for name, one in named.items()
            if name not in accepted
        ),
        *(f'"{name}" is no break: delete it' for name in sorted(accepted - named.keys())),
    ]


def promises(released: Mapping[str, set[str]], unpromised: str) -> dict[str, set[str]]:
    """A release's record without the lines that `unpromised` matches, as `PART REGEX`."""
    kept = dict(released)
    for rule in re.findall(r"^[^#\s].*", unpromised, re.MULTILINE):
        part, _, pattern = rule.partition(" ")
        matched = set(filter(re.compile(pattern).match, kept.get(part, ())))
        if not matched:
            raise CheckError(f"`{rule}` in the file `unpromised` matches no line: delete it")
        kept[part] = kept[part] - matched
    return kept


def _name_of(line: str) -> str:
    return line.partition(": ")[0]


def _without_mark(line: str) -> str:
    return line.removesuffix(Mark.REQUIRED.value).removesuffix(Mark.OPTIONAL.value)
