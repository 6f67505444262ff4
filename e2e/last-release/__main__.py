"""Runs the last release's client suites, sample projects and manual against today's programs.

See docs/internals/testing.md.
"""

import argparse
import sys
import tempfile
import time
from pathlib import Path

import clients
import excuses
import manual
import projects
import release
from command import CheckError, run
from suite import CHECKOUT, Outcome, Result, Setup, Suite

EXCUSES = Path(__file__).with_name("excuses.toml")
PARTS = {"manual": manual.suites, "projects": projects.suites, "clients": clients.suites}


def unpack(build_dir: Path) -> Path:
    """Writes the release's files anew. What its suites have installed among them stays."""
    commit = release.last_commit(CHECKOUT)
    source = build_dir / "last-release" / commit
    source.mkdir(parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile() as archive:
        run(["git", "archive", f"--output={archive.name}", commit], CHECKOUT)
        run(["tar", "--extract", "--file", archive.name], source)
    return source


def choose(suites: dict[str, Suite], names: list[str]) -> dict[str, Suite]:
    """The suites with these names or in these parts; all if there is no name."""
    if unknown := set(names) - suites.keys() - PARTS.keys():
        raise CheckError(f"no part or suite is named {', '.join(sorted(unknown))}: see --list")
    wanted = set(names or PARTS)
    return {name: suite for name, suite in suites.items() if {name, name.split("/")[0]} & wanted}


def run_suite(name: str, suite: Suite) -> list[Result]:
    print(f"== {name}", flush=True)
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="weft-last-") as scratch:
        try:
            results = suite(Path(scratch))
        except (CheckError, OSError) as error:
            print(f"error: {error}")
            results = [Result("failed to run", Outcome.FAILED)]
    failures = sum(result.outcome is Outcome.FAILED for result in results)
    seconds = time.monotonic() - began
    print(f"== {name}: {failures} failures in {len(results)} tests, {seconds:.0f} s", flush=True)
    return results


def report(verdict: excuses.Verdict) -> None:
    print()
    for name in verdict.excused:
        print(f"EXCUSED {name}")
    for name in verdict.failed:
        print(f"FAILED {name}")
    print(f"{len(verdict.excused)} excused, {verdict.skipped} skipped")
    print(f"{verdict.passed} passed, {len(verdict.failed)} failed")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 e2e/last-release", description=__doc__)
    parser.add_argument("bin_dir", type=Path, help="the directory of the built programs")
    parser.add_argument("names", nargs="*", help=f"{', '.join(PARTS)}, or PART/SUITE")
    parser.add_argument("--list", action="store_true", help="print the suites, and run none")
    arguments = parser.parse_args()
    bin_dir = arguments.bin_dir.resolve()
    if not (bin_dir / "weft").is_file():
        parser.error(f"{bin_dir} has no program weft: build the workspace first")
    try:
        excused = excuses.parse(EXCUSES.read_text("utf-8"), release.upgrade_steps(CHECKOUT))
        setup = Setup(unpack(bin_dir.parent), bin_dir)
        suites = {
            f"{part}/{name}": suite
            for part, list_suites in PARTS.items()
            for name, suite in list_suites(setup).items()
        }
        excuses.check_suites(excused, suites)
        suites = choose(suites, arguments.names)
    except CheckError as error:
        print(f"error: the last release was not tested: {error}", file=sys.stderr)
        return 2
    if arguments.list:
        print(*suites, sep="\n")
        return 0
    verdict = excuses.judge({name: run_suite(name, one) for name, one in suites.items()}, excused)
    report(verdict)
    return 1 if verdict.failed else 0


if __name__ == "__main__":
    sys.exit(main())
