"""The release's client suites, by its own runner."""

import re
import subprocess
import sys
from functools import partial
from pathlib import Path

from command import run
from suite import Outcome, Result, Setup, Suite

# The release's Makefile would build these in the directories of today's suites.
BUILT_PROGRAMS = ("JAVA_CONTRACT", "JAVA_ENROLLMENT", "JAVA_GM", "JAVA_GM_CLIENT", "GO_CONTRACT")
TAP_LINE = re.compile(
    r"^(?P<indent> *)(?:\# Subtest: (?P<begun>.*)"
    r"|(?P<status>ok|not ok) \d+ - .*?(?P<skipped> \# (?:SKIP|TODO).*)?$"
    r"(?P<details>\n(?P=indent)  ---\n(?s:.*?)^(?P=indent)  \.\.\.)?)$",
    re.MULTILINE,
)
TAP_INDENT = 4
PYTHON_CONTRACT = "contracts/python/contract.py"
MAIN_GUARD = 'if __name__ == "__main__":\n'
EVENT_LOOP = "    import asyncio\n\n    asyncio.set_event_loop(asyncio.new_event_loop())\n"


def suites(setup: Setup) -> dict[str, Suite]:
    files = sorted((setup.source / "e2e/clients/tests").glob("*.test.mjs"))
    return {file.name.removesuffix(".test.mjs"): partial(_run, setup, file) for file in files}


def _set_event_loop(contract: Path) -> None:
    """Takes the upgrade step for Python 3.14. Many suites share a network with this contract."""
    text = contract.read_text(encoding="utf-8").replace(EVENT_LOOP, "")
    contract.write_text(text.replace(MAIN_GUARD, MAIN_GUARD + EVENT_LOOP), encoding="utf-8")


def _run(setup: Setup, file: Path, _scratch: Path) -> list[Result]:
    directory = file.parents[1]
    env = setup.env | {name: str(setup.source / "built" / name) for name in BUILT_PROGRAMS}
    _set_event_loop(directory / PYTHON_CONTRACT)
    run(["make", "install"], directory, env, timeout=None)
    # The report does not name a test's file, so each suite gets a run of its own.
    with subprocess.Popen(
        ["node", "run.mjs", f"tests/{file.name}"],
        cwd=directory,
        env=env | {"NODE_OPTIONS": "--test-reporter=tap"},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        encoding="utf-8",
        errors="replace",
    ) as runner:
        report = runner.communicate()[0].replace(f"{file}", file.name)
    if runner.returncode != 0:
        sys.stdout.write(report)
    return parse_report(report, has_failed=runner.returncode != 0)


def parse_report(report: str, has_failed: bool) -> list[Result]:
    """The tests in the TAP of Node's test runner. A group counts only for a failure of its own."""
    results = []
    names: list[str] = []
    for line in TAP_LINE.finditer(report):
        depth = len(line["indent"]) // TAP_INDENT
        if line["begun"] is not None:
            names[depth:] = [line["begun"]]
            continue
        name = " > ".join(names[: depth + 1])
        is_group = len(names) > depth + 1
        if line["skipped"]:
            results.append(Result(name, Outcome.SKIPPED))
        elif line["status"] == "ok" and not is_group:
            results.append(Result(name, Outcome.PASSED))
        elif line["status"] != "ok" and "'subtestsFailed'" not in (line["details"] or ""):
            results.append(Result(name, Outcome.FAILED))
    if has_failed and all(result.outcome is not Outcome.FAILED for result in results):
        results.append(Result("", Outcome.FAILED))
    return results
