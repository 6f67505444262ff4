"""What the parts share: a suite, the results of its tests, and how it runs a program."""

import os
import shutil
import subprocess
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum
from functools import cached_property
from pathlib import Path

from build import Build
from command import run

CHECKOUT = Path(__file__).resolve().parents[2]
# The release's scripts would append to today's records, or call the caller's network.
FOREIGN_VARIABLES = ("WEFT_COSTS", "WEFT_DIR", "WEFT_NETWORK")


class Outcome(Enum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"


@dataclass(frozen=True)
class Result:
    # Its name within the suite; empty for the suite as a whole.
    test: str
    outcome: Outcome

    @staticmethod
    def of(test: str, has_passed: bool) -> Result:
        return Result(test, Outcome.PASSED if has_passed else Outcome.FAILED)


# Runs in an empty directory, which is deleted afterwards.
Suite = Callable[[Path], list[Result]]


@dataclass(frozen=True)
class Setup:
    # The last release's files.
    source: Path
    # Today's programs.
    bin_dir: Path

    @cached_property
    def build(self) -> Build:
        """Today's libraries."""
        return Build(CHECKOUT)

    @property
    def env(self) -> dict[str, str]:
        env = {name: text for name, text in os.environ.items() if name not in FOREIGN_VARIABLES}
        return env | {"PATH": f"{self.bin_dir}:{env['PATH']}", "WEFT_BIN": str(self.bin_dir)}

    def succeeds(
        self, command: Sequence[str | Path], cwd: Path, variables: Mapping[str, str] | None = None
    ) -> bool:
        """Runs a command with today's programs on the PATH, and passes its output on."""
        env = {**self.env, **(variables or {})}
        done = subprocess.run(command, cwd=cwd, env=env, stdin=subprocess.DEVNULL, check=False)
        return done.returncode == 0


def skip(check: str, reason: str) -> list[Result]:
    """Reports a suite that cannot run on this machine."""
    run([CHECKOUT / ".ci/skip", f"last release, {check}", reason])
    print(f"skipped: {reason}")
    return [Result("", Outcome.SKIPPED)]


def lacks_tool(check: str, *tools: str) -> bool:
    """Reports the first missing tool. Raises with WEFT_REQUIRE_TOOLS=1."""
    for tool in tools:
        if not shutil.which(tool):
            run([CHECKOUT / ".ci/skip", "--tool", f"last release, {check}", tool])
            print(f"skipped: {tool} is not installed")
            return True
    return False
