"""Reads rustdoc's JSON: finds items across crates, and writes types alike on every toolchain."""

import re
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from os import cpu_count
from typing import Any

from record import SurfaceError

Json = dict[str, Any]
STANDARD_CRATES = ("std", "core", "alloc")


def variant(value: Json | str) -> tuple[str, Any]:
    """The name and content of one of the format's enums."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


@dataclass(frozen=True, eq=False)
class Crate:
    name: str
    json: Json

    def item(self, item_id: int) -> "Definition":
        return Definition(self, item_id)

    def path(self, item_id: int) -> tuple[str, ...]:
        """Where an item of any crate is defined; empty for one that has no path."""
        return tuple(self.json["paths"].get(str(item_id), {}).get("path", ()))

    def types(self) -> list["Definition"]:
        """The crate's own structs and enums."""
        items = [self.item(one["id"]) for one in self.json["index"].values() if not one["crate_id"]]
        return [item for item in items if item.kind in ("struct", "enum")]


@dataclass(frozen=True)
class Definition:
    crate: Crate
    id: int

    @property
    def json(self) -> Any:
        return self.crate.json["index"][str(self.id)]

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return variant(self.json["inner"])[0]

    @property
    def inner(self) -> Any:
        return variant(self.json["inner"])[1]

    @property
    def attributes(self) -> str:
        # Up to Rust 1.89 each attribute is a string; later some are objects.
        texts = (
            one if isinstance(one, str) else one.get("other", "") for one in self.json["attrs"]
        )
        return " ".join(texts)

    def children(self, key: str) -> list["Definition"]:
        return [self.crate.item(item_id) for item_id in self.inner[key]]

    def fields(self) -> tuple[str, list["Definition"], bool]:
        """Of a struct or variant: `unit`, `tuple` or `named`; the fields; whether that is all."""
        shape, content = variant(self.inner["kind"])
        if content is None:
            return "unit", [], True
        if shape == "tuple":
            shown = [self.crate.item(field) for field in content if field is not None]
            return "tuple", shown, len(shown) == len(content)
        fields = [self.crate.item(field) for field in content["fields"]]
        return "named", fields, not content["has_stripped_fields"]


class Library:
    """The crates of the workspace, each documented when it is first needed."""

    def __init__(self, names: Iterable[str], document: Callable[[str], Json]) -> None:
        self.names = set(names)
        self._document = document
        self._crates: dict[str, Crate] = {}

    def crate(self, name: str) -> Crate:
        if name not in self._crates:
            self._crates[name] = Crate(name, self._document(name))
        return self._crates[name]

    def crates(self, names: Iterable[str]) -> list[Crate]:
        with ThreadPoolExecutor(cpu_count()) as pool:
            return list(pool.map(self.crate, sorted(set(names))))

    def resolve(self, crate: Crate, item_id: int) -> Definition | None:
        """The definition of an item that a crate names; `None` outside the workspace."""
        if crate.json["index"].get(str(item_id), {}).get("crate_id") == 0:
            return crate.item(item_id)
        summary = crate.json["paths"].get(str(item_id))
        if not summary or summary["crate_id"] == 0 or summary["path"][0] not in self.names:
            return None
        home = self.crate(summary["path"][0])
        for home_id, other in home.json["paths"].items():
            is_same = other["path"] == summary["path"] and other["kind"] == summary["kind"]
            if is_same and home_id in home.json["index"]:
                return home.item(int(home_id))
        raise SurfaceError(f"rustdoc has no definition of {'::'.join(summary['path'])}")


class Writer:
    """Writes the types of one crate as text, and remembers which items they name."""

    def __init__(self, crate: Crate) -> None:
        self.crate = crate
        self.named: set[int] = set()
        # What `Self` stands for, so that both spellings give one line.
        self.self_type = "Self"

    def type(self, value: Json | str) -> str:
        kind, inner = variant(value)
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "generic" | "primitive":
                return self.self_type if inner == "Self" else str(inner)
            case "tuple":
                return f"({self.types(inner)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                lifetime = "" if inner["lifetime"] in (None, "'_") else f"{inner['lifetime']} "
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                traits = sorted(self.path(one["trait"]) for one in inner["traits"])
                return "dyn " + " + ".join(filter(None, [*traits, inner["lifetime"]]))
            case "qualified_path":
                return f"{self.type(inner['self_type'])}::{inner['name']}"
            case "function_pointer":
                return f"fn{self.signature(inner['sig'])}"
        raise SurfaceError(f"failed to write a type of the kind {kind} in {self.crate.name}")

    def types(self, values: Iterable[Json]) -> str:
        return ", ".join(map(self.type, values))

    def path(self, path: Json) -> str:
        """Crate and name. Modules are left out: they are private, and change between versions."""
        self.named.add(path["id"])
        steps = self.crate.path(path["id"]) or (self.crate.name, path["path"].split("::")[-1])
        name = steps[-1]
        if steps[0] not in STANDARD_CRATES:
            name = f"{steps[0].removesuffix('_core')}::{name}"
        elif name in ("Error", "Result") and steps[1] != "result":
            name = f"{steps[1]}::{name}"
        return name + self._arguments(path["args"])

    def signature(self, signature: Json) -> str:
        inputs = []
        for name, value in signature["inputs"]:
            text = self.type(value)
            inputs.append(text.replace(self.self_type, "self") if name == "self" else text)
        return f"({', '.join(inputs)}){self._output(signature['output'])}"

    def bounds(self, bounds: Iterable[Json]) -> str:
        texts = []
        for kind, inner in map(variant, bounds):
            if kind == "trait_bound":
                texts.append("?" * (inner["modifier"] == "maybe") + self.path(inner["trait"]))
            elif kind == "outlives":
                texts.append(inner)
        return " + ".join(sorted(texts))

    def generics(self, generics: Json) -> str:
        """Parameters with their bounds, the same whether these stand inline or after `where`."""
        bounds: dict[str, list[Json]] = {}
        for parameter in generics["params"]:
            _, inner = variant(parameter["kind"])
            if not inner.get("is_synthetic") and parameter["name"] != "'_":
                bounds[parameter["name"]] = list(inner.get("bounds", []))
        for kind, inner in map(variant, generics["where_predicates"]):
            if kind == "bound_predicate":
                bounds.setdefault(self.type(inner["type"]), []).extend(inner["bounds"])
        texts = [re.sub(": $", "", f"{name}: {self.bounds(own)}") for name, own in bounds.items()]
        return f"<{', '.join(texts)}>" if texts else ""

    def _output(self, output: Json | None) -> str:
        return f" -> {self.type(output)}" if output else ""

    def _arguments(self, arguments: Json | None) -> str:
        if not arguments:
            return ""
        kind, inner = variant(arguments)
        if kind == "parenthesized":
            return f"({self.types(inner['inputs'])}){self._output(inner['output'])}"
        texts = [self._term(argument) for argument in inner["args"]]
        for constraint in inner["constraints"]:
            kind, value = variant(constraint["binding"])
            text = f" = {self._term(value)}" if kind == "equality" else f": {self.bounds(value)}"
            texts.append(constraint["name"] + text)
        texts = [text for text in texts if text != "'_"]
        return f"<{', '.join(texts)}>" if texts else ""

    def _term(self, term: Json) -> str:
        kind, inner = variant(term)
        if kind == "type":
            return self.type(inner)
        return str(inner if kind == "lifetime" else inner["expr"])
