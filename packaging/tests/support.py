"""What the tests of packaging share."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def run(*command, cwd=ROOT, env=None):
    """Runs a command, with `env` added to the environment, and returns how it ended."""
    return subprocess.run(
        command,
        cwd=cwd,
        env=os.environ | (env or {}),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=600,
        check=False,
    )


def succeed(*command, **options):
    """Runs a command that must succeed, and returns its standard output."""
    done = run(*command, **options)
    if done.returncode:
        raise AssertionError(f"{command} exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


def setting(name):
    """Returns the words of a variable of the scripts."""
    return succeed("bash", "-c", f'source packaging/common.sh; echo "${{{name}[@]}}"').split()


[VERSION], [ARCH] = setting("VERSION"), setting("ARCH")


class Case(unittest.TestCase):
    """A test with a directory of its own."""

    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def assert_refused(self, done, reason):
        self.assertNotEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout + done.stderr, reason)
