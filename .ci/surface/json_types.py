"""The JSON that types with `#[derive(Serialize)]` write, from their fields and serde's attributes.

Only the outermost types are listed by name. The others appear as fields of those, and so may be
renamed or split freely.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import source
from record import Item, Mark, SurfaceError
from rustdoc import Crate, Definition, Json, Library, variant

LISTS = ("Vec", "VecDeque", "BTreeSet", "HashSet")
MAPS = ("BTreeMap", "HashMap")
POINTERS = ("Box", "Arc", "Rc", "Cow", "Zeroizing")
SCALARS = {
    r"[iu](\d+|size)|NonZero\w*": "integer",
    "f32|f64": "number",
    "bool": "boolean",
    "str|char|String|Path|PathBuf": "string",
    "Value": "any",
}


@dataclass(frozen=True)
class Place:
    """Where a value stands in a document."""

    name: str
    is_optional: bool = False
    # The types around it, to end a recursion.
    inside: tuple[Definition, ...] = ()
    # Its fields go into the object around it.
    is_flattened: bool = False

    def item(self, kind: str) -> Iterator[Item]:
        if not self.is_flattened:
            yield Item(self.name, kind, Mark.OPTIONAL if self.is_optional else Mark.NONE)

    def child(self, suffix: str, is_optional: bool = False) -> "Place":
        is_optional |= self.is_flattened and self.is_optional
        return Place(self.name + suffix, is_optional, self.inside)


def documents(library: Library, crates: Iterable[str]) -> list[Item]:
    shapes = Shapes(library)
    written = {}
    for crate in library.crates(crates):
        for definition in crate.types():
            if _serialization(definition) == "derived":
                path = crate.path(definition.id) or (crate.name, definition.name)
                written[definition] = list(shapes.definition(definition, Place("::".join(path))))
    outermost = written.keys() - shapes.contained
    return [item for definition in outermost for item in written[definition]]


class Shapes:
    def __init__(self, library: Library) -> None:
        self.library = library
        self.contained: set[Definition] = set()

    def definition(self, item: Definition, place: Place) -> Iterator[Item]:
        if item in place.inside:
            yield from place.item("recursive")
            return
        if place.inside:
            self.contained.add(item)
        place = replace(place, inside=(*place.inside, item))
        options = _options(item)
        if item.kind == "type_alias":
            yield from self._type(item.crate, item.inner["type"], place)
        elif "into" in options or _serialization(item) == "manual":
            yield from place.item(f"as {options.get('into', item.name)} writes it")
        elif item.kind == "enum":
            yield from self._enum(item, place)
        else:
            yield from self._fields(item, place, options.get("rename_all"))

    def _type(self, crate: Crate, value: Json, place: Place) -> Iterator[Item]:
        kind, inner = variant(value)
        if kind == "borrowed_ref":
            yield from self._type(crate, inner["type"], place)
        elif kind in ("slice", "array"):
            yield from place.item("array")
            yield from self._type(
                crate, inner["type"] if kind == "array" else inner, place.child("[]")
            )
        elif kind == "tuple":
            yield from self._tuple(crate, inner, place)
        elif kind == "resolved_path":
            yield from self._named(crate, inner, place)
        elif kind == "primitive":
            yield from place.item(_scalar(inner))
        elif kind == "generic":
            yield from place.item("any")
        else:
            raise SurfaceError(f"failed to describe {place.name}, a {kind}")

    def _tuple(self, crate: Crate, values: list[Json], place: Place) -> Iterator[Item]:
        yield from place.item("array")
        for index, value in enumerate(values):
            yield from self._type(crate, value, place.child(f"[{index}]"))

    def _named(self, crate: Crate, path: Json, place: Place) -> Iterator[Item]:
        definition = self.library.resolve(crate, path["id"])
        if definition:
            yield from self.definition(definition, place)
            return
        name = (crate.path(path["id"]) or path["path"].split("::"))[-1]
        given = path["args"]["angle_bracketed"]["args"] if path["args"] else []
        arguments = [argument["type"] for argument in given if "type" in argument]
        if name == "Option":
            yield from self._type(crate, arguments[0], replace(place, is_optional=True))
        elif name in POINTERS:
            yield from self._type(crate, arguments[0], place)
        elif name in LISTS:
            yield from place.item("array")
            yield from self._type(crate, arguments[0], place.child("[]"))
        elif name in MAPS:
            yield from place.item("object")
            yield from self._type(crate, arguments[1], place.child(".*"))
        else:
            yield from place.item(_scalar(name))

    def _fields(self, item: Definition, place: Place, case: str | None) -> Iterator[Item]:
        shape, fields, _ = item.fields()
        fields = [field for field in fields if not _is_skipped(field)]
        if shape == "unit":
            yield from place.item("null")
        elif len(fields) == 1 and (shape == "tuple" or "transparent" in _options(item)):
            yield from self._field(fields[0], place)
        elif shape == "tuple":
            yield from self._tuple(item.crate, [field.inner for field in fields], place)
        else:
            yield from place.item("object")
            for field in fields:
                options = _options(field)
                if "flatten" in options:
                    is_optional = place.is_flattened and place.is_optional
                    inner = replace(place, is_optional=is_optional, is_flattened=True)
                else:
                    inner = place.child(f".{_key(field, case)}", "skip_serializing_if" in options)
                yield from self._field(field, inner)

    def _field(self, field: Definition, place: Place) -> Iterator[Item]:
        options = _options(field)
        if writer := options.get("with") or options.get("serialize_with"):
            return place.item(f"as {writer.split('::')[-1]} writes it")
        return self._type(field.crate, field.inner, place)

    def _enum(self, item: Definition, place: Place) -> Iterator[Item]:
        options = _options(item)
        for one in item.children("variants"):
            if _is_skipped(one):
                continue
            key = _key(one, options.get("rename_all"))
            case = _options(one).get("rename_all") or options.get("rename_all_fields")
            is_unit = one.fields()[0] == "unit"
            if "untagged" in options or "untagged" in _options(one):
                yield from self._fields(one, place, case)
            elif "tag" in options:
                yield from place.item("object")
                yield Item(f'{place.name}.{options["tag"]} = "{key}"', "value")
                content = f".{options['content']}" if "content" in options else ""
                if not is_unit:
                    yield from self._fields(one, place.child(f"({key}){content}"), case)
            elif is_unit:
                yield from place.item("string")
                yield Item(f'{place.name} = "{key}"', "value")
            else:
                yield from place.item("object")
                yield from self._fields(one, place.child(f".{key}", is_optional=True), case)


def _scalar(name: str) -> str:
    kinds = (kind for pattern, kind in SCALARS.items() if re.fullmatch(pattern, name))
    return next(kinds, f"as {name} writes it")


def _serialization(item: Definition) -> str | None:
    """`derived` or `manual`; `None` for a type that is not serialized."""
    for block in item.children("impls"):
        # A dependency may give a trait of the same name to every type that has serde's.
        trait = None if block.inner["blanket_impl"] else block.inner["trait"]
        if trait and item.crate.path(trait["id"])[-1:] == ("Serialize",):
            return "derived" if "automatically_derived" in block.attributes else "manual"
    return None


def _options(item: Definition) -> dict[str, str]:
    """The contents of the item's `#[serde(...)]`. From the source: newer rustdocs omit them."""
    span = item.json["span"]
    attributes = source.attributes(Path(span["filename"]), *span["begin"])
    lists = re.findall(r'\bserde\(((?:"[^"]*"|[^"\]])*)\)\]', attributes)
    return dict(re.findall(r'(\w+)(?:\s*=\s*"([^"]*)")?', " ".join(lists)))


def _is_skipped(item: Definition) -> bool:
    return bool(_options(item).keys() & {"skip", "skip_serializing"})


def _key(item: Definition, case: str | None) -> str:
    """The name of a field or variant in JSON."""
    options = _options(item)
    if renamed := options.get("rename") or options.get("serialize"):
        return renamed
    is_variant = item.kind == "variant"
    snake = re.sub("(?<!^)(?=[A-Z])", "_", item.name).lower() if is_variant else item.name
    pascal = "".join(word.capitalize() for word in snake.split("_"))
    keys = {
        None: item.name,
        "lowercase": item.name.lower(),
        "UPPERCASE": item.name.upper(),
        "PascalCase": pascal,
        "camelCase": pascal[:1].lower() + pascal[1:],
        "snake_case": snake,
        "SCREAMING_SNAKE_CASE": snake.upper(),
        "kebab-case": snake.replace("_", "-"),
        "SCREAMING-KEBAB-CASE": snake.upper().replace("_", "-"),
    }
    return keys[case]
