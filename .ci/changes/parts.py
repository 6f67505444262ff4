"""The parts of `make test-all`, and the files that each covers. In doubt, a part covers a file."""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from fnmatch import translate

from references import References, lineage
from workspace import BUILD_FILES, Workspace, is_test

CLUSTER_FILE = re.compile(r"e2e/tests/(cluster_\w+)\.rs$")


@dataclass(frozen=True)
class Part:
    """What a part runs: the code of crates, the tests of crates, and further files."""

    programs: tuple[str, ...] = ()
    tested: tuple[str, ...] = ()
    files: tuple[str, ...] = ()


LOCAL = ("weft-node", "weft-cli", "asset-contract", "coin-contract")
SHIPPED = (*LOCAL, "weft-kubectl", "weft-operator", "weft-multicall", "weft-images")
CLIENTS = ("e2e/clients/*", "examples/*")
PACKAGING = ("packaging/*", "images/*", "charts/*", "crds/*", "examples/*")
SIGNING_PAGES = ("docs/start/install.md", "docs/internals/releasing.md")
LAST_RELEASE = (
    "CHANGELOG.md",
    "e2e/last-release/*",
    "e2e/fixtures/*",
    "e2e/provide",
    ".ci/surface/*.py",
)

ALL_SOURCES = Part(files=("cli/*", "e2e/*", "examples/*", "images/*", "node/*", "operator/*"))
ON_PROCESSES = Part(LOCAL, tested=("weft-e2e",))
WITH_CLIENTS = Part(LOCAL, files=CLIENTS)
PARTS = {
    "long": ALL_SOURCES,
    "faults": ON_PROCESSES,
    "changes": ON_PROCESSES,
    "life": ON_PROCESSES,
    "simulations": Part(
        tested=(
            *("weft-consensus", "weft-kafka", "weft-paxos", "weft-work"),
            *("weft-ordering-sim", "weft-endorsing", "weft-plan", "weft-simulator"),
        )
    ),
    "crosscheck": Part(("weft-testkit",), ("weft-gm", "weft-crypto"), CLIENTS),
    "queries": Part(tested=("weft-ledger",)),
    "templates": Part(LOCAL, files=("e2e/templates", "e2e/replays", "examples/*")),
    "clients": WITH_CLIENTS,
    "no-kafka": Part(files=ALL_SOURCES.files),
    "container": Part(SHIPPED, files=(*CLIENTS, *PACKAGING, "e2e/container", "e2e/provide")),
    "fabric": WITH_CLIENTS,
    "samples": WITH_CLIENTS,
    "last-release": Part(SHIPPED, files=LAST_RELEASE),
    "packaging": Part(files=(*PACKAGING, *SIGNING_PAGES, ".github/workflows/release.yml")),
    "dist": Part(SHIPPED, files=PACKAGING),
}
# What every file of cluster tests covers.
ON_A_CLUSTER = Part(
    (*SHIPPED, "weft-e2e"), files=(*PACKAGING, ".ci/cluster.sh", "e2e/tests/cluster.rs")
)
SIBLING = re.compile(r"\bcrate::(cluster_\w+)")


def list_cluster_parts(files: Iterable[str]) -> list[str]:
    """Returns the names of the files of cluster tests."""
    return sorted(found[1] for file in files if (found := CLUSTER_FILE.match(file)))


def cluster_part(name: str, source: str) -> Part:
    """Returns the part for a file of cluster tests, which may use helpers of others."""
    own = [f"e2e/tests/{module}.rs" for module in (name, *SIBLING.findall(source))]
    return Part(ON_A_CLUSTER.programs, ON_A_CLUSTER.tested, (*ON_A_CLUSTER.files, *own))


class Coverage:
    """Finds the files of parts in one state of the checkout."""

    def __init__(self, workspace: Workspace, references: References, files: Collection[str]):
        self._workspace = workspace
        self._references = references
        self._owners = {file: workspace.find_owner(file) for file in files}
        self._lineages = {file: set(lineage(file)) for file in files}
        self._tests = set(filter(is_test, files))

    def list_files(self, part: Part) -> list[str]:
        """Returns the files of the part's crates and their dependencies, and what those name."""
        crates = self._workspace.crates
        helpers = [used for name in part.tested for used in crates[name].dev_dependencies]
        linked = self._workspace.with_dependencies([*part.programs, *part.tested, *helpers])
        patterns = (*part.files, *BUILD_FILES, ".ci/test-all")
        listed = re.compile("|".join(map(translate, patterns)))
        covered = {
            file
            for file, owner in self._owners.items()
            if owner in (part.tested if file in self._tests else linked) or listed.match(file)
        }
        named = self._references.named_by(covered)
        covered |= {file for file, paths in self._lineages.items() if not named.isdisjoint(paths)}
        return sorted(covered)
