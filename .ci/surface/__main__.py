"""Checks the public surface against its record; see docs/internals/surface.md."""

import argparse
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

import json_types
import metrics
import record
import schemas
from answers import Network
from build import Build
from conditions import conditions
from record import Item, Mark, SurfaceError
from routes import routes
from rust_api import Api
from rustdoc import Library

CHECKOUT = Path(__file__).resolve().parents[2]
RECORD = Path(".ci/surface/record")
SDKS = ("weft_client", "weft_contract")
# Beside the crates of the command line, these define JSON that users read.
JSON_CRATES = ("weft_client", "weft_coin", "weft_config", "weft_ops", "weft_profile", "weft_proof")
# Only templates read these types.
TEMPLATED = "weft_console::pages::"

Surface = dict[str, list[Item]]


def gather(bin_dir: Path, scratch: Path) -> Surface:
    """The items of each file of the record."""
    build = Build(CHECKOUT)
    network = Network(bin_dir, scratch / "network")
    # The network mostly waits, while rustdoc computes.
    with ThreadPoolExecutor() as pool:
        sampled = pool.submit(network.sample)
        surface = from_programs(build) | from_rustdoc(build, scratch)
        sampled.result()
    return surface | {
        "json-answers": network.items,
        "metrics": metrics.confirmed(metrics.declared(CHECKOUT), network.exposition),
        "chart-values": list(schemas.chart_values(CHECKOUT)),
        "conditions": list(conditions(CHECKOUT)),
        "routes": list(routes(CHECKOUT)),
    }


def from_programs(build: Build) -> Surface:
    described: dict[str, Any] = {}
    for crate in ("weft_cli", "weft_node", "weft_operator"):
        described |= build.described(crate)
    programs = ("weft", "kubectl-weft", "weft-node", "weft-operator")
    return {
        "commands": [item for program in programs for item in _items(described[program])],
        "settings": list(schemas.settings(described["settings"])),
        "manifests": list(schemas.manifests(described["crds"])),
    }


def _items(described: Iterable[Mapping[str, Any]]) -> Iterator[Item]:
    for one in described:
        mark = Mark.REQUIRED if one["required"] else Mark.NONE
        yield Item(one["name"], one["type"], mark, one["parent"])


def from_rustdoc(build: Build, scratch: Path) -> Surface:
    public = Library(build.crates(), partial(build.document, scratch=scratch, private=False))
    private = Library(build.crates(), partial(build.document, scratch=scratch, private=True))
    try:
        public.crates(SDKS)
        api = Api(public)
        surface = {f"rust-{name.removeprefix('weft_')}": api.of_crate(name) for name in SDKS}
        surface["rust-named-types"] = api.of_named_types()
        documents = json_types.documents(private, [*build.crates("cli"), *JSON_CRATES])
        surface["json-types"] = [item for item in documents if not item.name.startswith(TEMPLATED)]
    except (KeyError, TypeError) as error:
        version = public.crate(SDKS[0]).json.get("format_version")
        raise SurfaceError(
            f"failed to read version {version} of rustdoc's JSON ({error!r}): "
            "use a toolchain that docs/internals/surface.md names, or extend .ci/surface/rustdoc.py"
        ) from error
    return surface


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 .ci/surface", description=__doc__)
    parser.add_argument("bin_dir", type=Path, help="the directory of the built programs")
    parser.add_argument("--write", action="store_true", help="add compatible lines to the record")
    arguments = parser.parse_args()
    if not (arguments.bin_dir / "weft").is_file():
        parser.error(f"{arguments.bin_dir} has no program weft: build the workspace first")
    try:
        with tempfile.TemporaryDirectory(prefix="weft-surface-") as scratch:
            surface = gather(arguments.bin_dir.resolve(), Path(scratch))
    except SurfaceError as error:
        print(f"error: the public surface was not checked: {error}", file=sys.stderr)
        return 2
    problems = record.check(CHECKOUT / RECORD, surface, arguments.write)
    if problems:
        print(*problems, sep="\n", file=sys.stderr)
        return 1
    print(f"the public surface matches {RECORD}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
