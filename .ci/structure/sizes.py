"""The limit of CONTRIBUTING.md on the length of a Rust file."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

MAX_FILE_LINES = 600


def long_files(checkout: Path) -> Iterator[tuple[Path, str]]:
    """Each file over the limit that git tracks or would add, with a message."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "*.rs"]
    for name in subprocess.check_output(command, cwd=checkout, text=True).split("\0"):
        file = checkout / name
        if file.is_file() and (lines := len(file.read_bytes().splitlines())) > MAX_FILE_LINES:
            yield file, f"{lines} lines, and the limit is {MAX_FILE_LINES}. Split it by subject."
