"""Runs rustdoc's lints on every crate: `python3 .ci/surface/doc_lints.py`."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from build import Build
from record import SurfaceError

CHECKOUT = Path(__file__).resolve().parents[2]


def main() -> int:
    try:
        build = Build(CHECKOUT)
    except SurfaceError as error:
        print(f"error: the API documentation was not checked: {error}", file=sys.stderr)
        return 2
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        checks = [pool.submit(build.lint_docs, crate) for crate in build.crates()]
    if failures := [failure for check in checks if (failure := check.exception())]:
        print(*failures, sep="\n", file=sys.stderr)
        return 1
    print(f"the API documentation of {len(checks)} crates has no warnings")
    return 0


if __name__ == "__main__":
    sys.exit(main())
