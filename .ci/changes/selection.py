"""Which tests a set of changed files calls for, and which tools those need.

A file that names a changed file counts as changed. A changed file selects the tests of its crate,
and unless it is a test itself, those of the crate's dependents. Tests on networks depend on nearly
everything, so they are selected only by their own files and by NETWORK_TESTS.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from references import References
from workspace import BUILD_FILES, Workspace, is_test, matches

# A module of the test program `processes`, and a client suite.
PROCESS_FILE = re.compile(r"e2e/tests/(?!cluster|processes\.rs|support/)(\w+)(?:\.rs$|/)")
SUITE_FILE = re.compile(r"e2e/clients/tests/([\w-]+)\.test\.mjs$")

# The tests on networks that say most about some code. The last row that matches a file counts.
# Each should take about a minute.
NETWORK_TESTS = {
    "cli/crates/console/src/*": ("console-auditor", "console-calls", "console-questions"),
    "cli/crates/console/src/access.rs": ("console-access",),
    "cli/crates/console/src/api/*": ("console-api",),
    "cli/crates/console/src/backup*": ("console-backup",),
    "cli/crates/console/src/follow*": ("console-faults",),
    "cli/crates/console/src/login/*": ("console-access",),
    "cli/crates/console/src/pages/*": ("console-pages",),
    "cli/crates/console/src/profile*": ("console-profiles",),
    "cli/crates/console/web/*": ("console-pages",),
    "cli/crates/index/src/*": ("console-api", "console-auditor"),
    "cli/crates/lab/src/*": ("learn",),
    "cli/crates/local/src/*": ("local",),
    "cli/crates/wallet/src/*": ("coins",),
    "cli/src/*": ("commands",),
    "cli/src/init*": ("init",),
    "cli/src/migrate*": ("migrate_check",),
    "cli/templates/*": ("init",),
    "e2e/src/*": ("commands",),
    "e2e/tests/support/*": ("commands",),
    "node/crates/*/src/*": ("commands",),
    "node/crates/ledger/encryption/src/*": ("encryption",),
    "node/crates/ledger/proof/src/*": ("proofs",),
    "node/crates/ledger/snapshot/src/*": ("snapshots",),
    "node/crates/services/enrolling/src/*": ("ca",),
    "node/src/*": ("operations",),
    "operator/crates/converge/src/*": ("ledger_converge",),
    "operator/crates/plan/src/*": ("ledger_converge",),
    "operator/crates/plan/src/consortium*": ("shared_channels",),
    "operator/crates/plan/src/holdings.rs": ("holdings",),
}
# Crates whose tests search a directory that no string of theirs spells as a path.
SEARCHED = {"docs/*.md": "weft-operator", "README.md": "weft-operator"}
# `make verify` checks these, or nothing does. They select only the tests that name them.
UNTESTED = (
    "*.md",
    ".ci/*",
    ".github/*",
    ".gitignore",
    "LICENSE",
    "clippy.toml",
    "deny.toml",
    "rustfmt.toml",
)

# Groups of .ci/deps beyond `rust-tests`, for crates, modules of `processes` and the console's
# suites. Any other suite gets all that the clients need.
TOOLS = {
    "weft-builder": ("interpreters", "go", "java"),
    "weft-ledger": ("couchdb",),
    "weft-node": ("qemu",),
    "weft-operator": ("promtool",),
    "fault_kafka": ("java",),
    "releases": ("java",),
    "source_layouts": ("interpreters",),
    "watching": ("interpreters",),
    "console-access": ("chromium", "postgresql"),
    "console-api": ("postgresql",),
    "console-auditor": ("chromium", "postgresql"),
    "console-backup": ("postgresql",),
    "console-calls": ("postgresql",),
    "console-faults": ("postgresql",),
    "console-pages": ("chromium",),
    "console-postgres": ("postgresql",),
    "console-profiles": (),
    "console-questions": (),
    "console-tls": (),
}
KAFKA_MODULES = {"fault_kafka", "releases"}


@dataclass
class Tests:
    """Crates without their networks, modules of the test program `processes`, and client suites."""

    crates: set[str] = field(default_factory=set)
    modules: set[str] = field(default_factory=set)
    suites: set[str] = field(default_factory=set)

    def __bool__(self) -> bool:
        return bool(self.crates or self.modules or self.suites)

    def add(self, other: Tests) -> None:
        self.crates |= other.crates
        self.modules |= other.modules
        self.suites |= other.suites

    def rust_filter(self) -> str:
        """Returns nextest's filterset, which is empty if there is no Rust test."""
        terms = []
        if self.crates:
            packages = " | ".join(f"package(={name})" for name in sorted(self.crates))
            terms.append(f"(({packages}) - binary(=processes))")
        if self.modules:
            terms.append(f"(binary(=processes) & test(/^({'|'.join(sorted(self.modules))})::/))")
        return " | ".join(terms)

    def needs_all_clients(self) -> bool:
        """Returns whether a suite needs the contracts and clients in other languages."""
        return not self.suites <= TOOLS.keys()

    def tools(self) -> list[str]:
        """Returns the groups of .ci/deps that these tests need."""
        names = self.crates | self.modules | self.suites
        groups = {"build", "rust-tests"}.union(*(TOOLS.get(name, ()) for name in names))
        if self.suites:
            groups.add("clients" if self.needs_all_clients() else "interpreters")
        return sorted(groups)


@dataclass
class Selection:
    """The chosen tests, and the changed files whose effect needs a word."""

    tests: Tests = field(default_factory=Tests)
    # They select every crate.
    shared: list[str] = field(default_factory=list)
    unassigned: list[str] = field(default_factory=list)
    # They select nothing.
    untested: list[str] = field(default_factory=list)


def list_tests(workspace: Workspace, files: Iterable[str]) -> Tests:
    """Returns all that can be chosen."""
    tests = Tests(set(workspace.crates))
    for file in files:
        if module := PROCESS_FILE.match(file):
            tests.modules.add(module[1])
        elif suite := SUITE_FILE.match(file):
            tests.suites.add(suite[1])
    return tests


def select(
    changes: Iterable[str], workspace: Workspace, references: References, every: Tests
) -> Selection:
    """Returns the tests among `every` that the changed files call for."""
    selection = Selection()
    for file in changes:
        tests = _listed_for(file, every)
        for reader in references.with_readers(file):
            tests.add(_owners_of(reader, workspace, every))
        selection.tests.add(tests)
        if matches(file, BUILD_FILES):
            selection.shared.append(file)
        elif not tests:
            (selection.untested if matches(file, UNTESTED) else selection.unassigned).append(file)
    if selection.shared or selection.unassigned:
        selection.tests.crates |= every.crates
    return selection


def describe(selection: Selection, every: Tests) -> list[str]:
    """Returns paragraphs that say what runs, and what does not."""
    chosen = selection.tests
    lists = [
        ("Every crate is built with", selection.shared),
        ("Every crate is tested, because no test is known for", selection.unassigned),
        ("No test reads", selection.untested),
        ("Crates", ["all"] if chosen.crates == every.crates else chosen.crates),
        ("Tests on processes", ["all"] if chosen.modules == every.modules else chosen.modules),
        ("Client suites", ["all"] if chosen.suites == every.suites else chosen.suites),
    ]
    lines = [f"{title}: {', '.join(sorted(names))}" for title, names in lists if names]
    return [*lines, describe_rest(chosen, every)]


def describe_rest(chosen: Tests, every: Tests) -> str:
    """Returns a sentence that says what is left out."""
    crates = len(every.crates - chosen.crates)
    modules = len(every.modules - chosen.modules)
    suites = len(every.suites - chosen.suites)
    text = f"Left out: {crates} of {len(every.crates)} crates, the cluster tests and `make verify`."
    if modules or suites:
        text += (
            f" Also {modules} of {len(every.modules)} modules of tests on processes and {suites} of"
            f" {len(every.suites)} client suites, which the change may break: NETWORKS=1 runs them."
        )
    return text


def _listed_for(file: str, every: Tests) -> Tests:
    rows = [row for row in NETWORK_TESTS if matches(file, [row]) and is_test(row) == is_test(file)]
    names = set(NETWORK_TESTS[rows[-1]] if rows else ())
    crates = {crate for pattern, crate in SEARCHED.items() if matches(file, [pattern])}
    return Tests(crates, names & every.modules, names & every.suites)


def _owners_of(file: str, workspace: Workspace, every: Tests) -> Tests:
    if (module := PROCESS_FILE.match(file)) and module[1] in every.modules:
        return Tests(modules={module[1]})
    if (suite := SUITE_FILE.match(file)) and suite[1] in every.suites:
        return Tests(suites={suite[1]})
    owner = workspace.find_owner(file)
    if owner is None:
        return Tests()
    return Tests({owner} if is_test(file) else workspace.with_dependents([owner]))
