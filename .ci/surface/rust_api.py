"""The Rust API of a crate, with what it re-exports from the workspace's other crates."""

from collections.abc import Iterable, Iterator

from record import Item, Mark, SurfaceError
from rustdoc import Crate, Definition, Library, Writer

# Of the traits that the compiler implements, the others are unstable or follow private details.
AUTO_TRAITS = ("Send", "Sync")
# Derives implement these beside the trait that was asked for, depending on the toolchain.
COMPILER_TRAITS = ("StructuralPartialEq", "TrivialClone")


class Api:
    def __init__(self, library: Library) -> None:
        self.library = library
        self._writers: dict[Crate, Writer] = {}
        self._listed: set[Definition] = set()

    def of_crate(self, name: str) -> list[Item]:
        crate = self.library.crate(name)
        return list(self._members(crate.item(crate.json["root"]), name))

    def of_named_types(self) -> list[Item]:
        """Types of the workspace that the APIs read so far take or return from other crates."""
        named = [(writer.crate, one) for writer in self._writers.values() for one in writer.named]
        homes = {step for crate, one in named for step in crate.path(one)[:1]}
        self.library.crates(homes & self.library.names)
        found = {self.library.resolve(crate, one) for crate, one in named}
        items = [
            item
            for definition in found - self._listed
            if definition
            for item in self._item(definition, f"{definition.crate.name}::{definition.name}")
        ]
        # These may grow: protocols gain fields, and the lower crates gain errors.
        return [Item(item.name, item.type) for item in items if not item.name.endswith(" {..}")]

    def _writer(self, crate: Crate) -> Writer:
        return self._writers.setdefault(crate, Writer(crate))

    def _members(self, module: Definition, path: str) -> Iterator[Item]:
        for member in module.children("items"):
            if member.kind == "use":
                yield from self._reexport(member, path)
            else:
                yield from self._item(member, f"{path}::{member.name}")

    def _reexport(self, use: Definition, module: str) -> Iterator[Item]:
        target = self.library.resolve(use.crate, use.inner["id"])
        path = f"{module}::{'*' if use.inner['is_glob'] else use.inner['name']}"
        if target is None:
            origin = {"id": use.inner["id"], "path": use.inner["source"], "args": None}
            yield Item(path, f"use {self._writer(use.crate).path(origin)}")
        elif use.inner["is_glob"] and target.kind == "module":
            yield from self._members(target, module)
        else:
            yield from self._item(target, path)

    def _item(self, item: Definition, path: str) -> Iterator[Item]:
        # Users can still name a re-exported type by its own crate, so that name stays recorded.
        if path.startswith(f"{item.crate.name}::"):
            self._listed.add(item)
        writer = self._writer(item.crate)
        writer.self_type = "Self"
        match item.kind:
            case "module":
                yield Item(path, "mod")
                yield from self._members(item, path)
            case "struct":
                yield Item(path, f"struct{writer.generics(item.inner['generics'])}")
                yield from self._fields(item, path)
                yield from self._implementations(item, path)
            case "enum":
                yield Item(path, f"enum{writer.generics(item.inner['generics'])}")
                yield from self._variants(item, path)
                yield from self._implementations(item, path)
            case "trait":
                yield from self._trait(item, path)
            case _:
                yield Item(path, self._declaration(item))

    def _declaration(self, item: Definition) -> str:
        """A function, constant, alias or macro; also as a member of a trait or an `impl`."""
        writer = self._writer(item.crate)
        inner = item.inner
        match item.kind:
            case "function":
                keyword = "async fn" if inner["header"]["is_async"] else "fn"
                return keyword + writer.generics(inner["generics"]) + writer.signature(inner["sig"])
            case "constant" | "assoc_const":
                return f"const {writer.type(inner['type'])}"
            case "static":
                return f"static {writer.type(inner['type'])}"
            case "type_alias":
                return f"type{writer.generics(inner['generics'])} = {writer.type(inner['type'])}"
            case "assoc_type":
                return f"type {writer.bounds(inner['bounds'])}".strip()
            case "macro":
                return "macro"
        raise SurfaceError(f"failed to describe {item.name}, a {item.kind} of {item.crate.name}")

    def _fields(self, item: Definition, path: str) -> Iterator[Item]:
        shape, fields, is_complete = item.fields()
        # Users can write such a value out, or match it without `..`: a new field breaks them.
        is_exhaustive = is_complete and "non_exhaustive" not in item.attributes
        if is_exhaustive:
            yield Item(f"{path} {{..}}", f"exhaustive, {shape}")
        mark = Mark.REQUIRED if is_exhaustive else Mark.NONE
        writer = self._writer(item.crate)
        for field in fields:
            yield Item(f"{path}.{field.name}", writer.type(field.inner), mark, f"{path} {{..}}")

    def _variants(self, item: Definition, path: str) -> Iterator[Item]:
        is_open = item.inner["has_stripped_variants"] or "non_exhaustive" in item.attributes
        if not is_open:
            yield Item(f"{path} {{..}}", "exhaustive")
        for one in item.children("variants"):
            name = f"{path}::{one.name}"
            yield Item(name, "variant", Mark.NONE if is_open else Mark.REQUIRED, f"{path} {{..}}")
            yield from self._fields(one, name)

    def _trait(self, item: Definition, path: str) -> Iterator[Item]:
        writer = self._writer(item.crate)
        bounds = writer.bounds(item.inner["bounds"])
        generics = writer.generics(item.inner["generics"])
        yield Item(path, f"trait{generics}{': ' if bounds else ''}{bounds}")
        if item.inner["is_dyn_compatible"]:
            yield Item(f"dyn {path}", "type")
        for member in item.children("items"):
            default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
            mark = Mark.NONE if member.inner[default[member.kind]] else Mark.REQUIRED
            yield Item(f"{path}::{member.name}", self._declaration(member), mark, path)
        for block in _written_out(item.children("implementations")):
            implementor = writer.type(block.inner["for"])
            yield Item(f"{path} for {implementor}", self._header(block))

    def _implementations(self, item: Definition, path: str) -> Iterator[Item]:
        writer = self._writer(item.crate)
        for block in _written_out(item.children("impls")):
            writer.self_type = writer.type(block.inner["for"])
            trait = block.inner["trait"]
            if trait is None:
                yield from self._methods(block, path)
                continue
            name = writer.path(trait)
            if block.inner["is_synthetic"]:
                if name in AUTO_TRAITS:
                    yield Item(f"{path} as {name}", "impl")
            elif name not in COMPILER_TRAITS:
                yield Item(f"{path} as {name}", f"{self._header(block)} for {writer.self_type}")
                for member in block.children("items"):
                    if member.kind == "assoc_type":
                        assigned = writer.type(member.inner["type"])
                        yield Item(f"{path} as {name}::{member.name}", f"type = {assigned}")

    def _methods(self, block: Definition, path: str) -> Iterator[Item]:
        header = self._header(block)
        for member in block.children("items"):
            context = "" if header == "impl" else f" in {header}"
            yield Item(f"{path}::{member.name}", self._declaration(member) + context)
            if member.kind == "function" and member.inner["header"]["is_const"]:
                yield Item(f"{path}::{member.name} in constants", "const fn")

    def _header(self, block: Definition) -> str:
        return f"impl{self._writer(block.crate).generics(block.inner['generics'])}"


def _written_out(blocks: Iterable[Definition]) -> list[Definition]:
    """The `impl` blocks without those that other crates give to every type."""
    return [one for one in blocks if not one.inner["blanket_impl"] and not one.inner["is_negative"]]
