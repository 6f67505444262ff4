"""Checks how the code is built up: `python3 .ci/structure`, or with names of crates, for these alone.

Fails on modules of a crate that use each other in a circle, on an import that runs up between the
groups of ARCHITECTURE.md, and on a pure crate that names I/O, a thread or a clock. Test code is free.
Without names, it also fails on a Rust file that is too long, and on a test that Cargo never runs.
`--stats` prints the size of each crate instead.
"""

import gc
import json
import subprocess
import sys
from pathlib import Path

from circles import circles
from layers import Layers, outside
from rust import read
from sizes import long_files
from unrun import unrun_tests

HOUSE = Path.cwd()  # the checkout, where `make` runs
KNOWN = HOUSE / ".ci/structure/known"


class Crate:
    def __init__(self, package):
        self.name = package["name"].removeprefix("weft-")
        self.folder = Path(package["manifest_path"]).parent
        self.dependencies = {d["name"].removeprefix("weft-") for d in package["dependencies"] if not d["kind"]}
        self.roots = [read(t["src_path"]) for t in package["targets"] if {"lib", "bin"} & set(t["kind"])]

    def lines(self):
        """Lines of source, and lines of tests."""
        modules = [module for root in self.roots for module in root.tree()]
        source = sum(map(count, {module.file for module in modules})) - sum(module.test_lines for module in modules)
        nested = {manifest.parent for manifest in self.folder.glob("*/**/Cargo.toml")}
        files = [file for file in self.folder.rglob("*.rs") if not nested & set(file.parents)]
        return source, sum(map(count, files)) - source


def count(file):
    return file.read_text().count("\n")


def show(path):
    return path.relative_to(HOUSE)


def problems(crates, layers):
    """Each problem inside a crate, as the line that stands for it in the list of known ones, and its text."""
    for crate in crates:
        for root in crate.roots:
            for circle in circles(root):
                folder = show(root.file.parent.joinpath(*circle.folder))
                arrows = [f"    {show(a)} → {show(b)}: {', '.join(names)}" for a, b, names in circle.steps]
                closing = ", ".join(circle.steps[-1][2])
                advice = f"  The last arrow closes the circle: move {closing} to a module below both, or pass a value in."
                yield f"{folder}: {' '.join(sorted(circle.members))}", "\n".join(["", *arrows, advice])
            for (file, what), paths in outside(root).items() if crate.name in layers.pure else ():
                advice = f"  {crate.name} is a pure crate: take the value as an argument, or move this to a crate above."
                yield f"{show(file)}: {what}", f" ({', '.join(sorted(paths))})\n{advice}"


def check(crates, layers, known):
    found = dict(problems(crates, layers))
    wrong = [key + text for key, text in found.items() if key not in known]
    return wrong + [f"{key}\n  This is mended: take its line out of {show(KNOWN)}." for key in sorted(known - found.keys())]


def stats(crates, layers):
    sizes = sorted(((*crate.lines(), crate.name) for crate in crates), reverse=True)
    total = sum(source for source, _, _ in sizes)
    pure = sum(source for source, _, name in sizes if name in layers.pure)
    print(f"{'lines':16}{'source':>8}{'tests':>8}")
    for source, tests, name in sizes:
        print(f"{name:16}{source:8}{tests:8}{'  pure' if name in layers.pure else ''}")
    print(f"{'all':16}{total:8}{sum(tests for _, tests, _ in sizes):8}")
    print(f"pure crates {100 * pure / total:.0f} %, largest crate {100 * sizes[0][0] / total:.0f} % ({sizes[0][2]})")


def main(arguments):
    command = ["cargo", "metadata", "--no-deps", "--offline", "--format-version", "1"]
    packages = json.loads(subprocess.run(command, cwd=HOUSE, check=True, stdout=subprocess.PIPE).stdout)["packages"]
    crates = [Crate(package) for package in packages]
    layers = Layers((HOUSE / "ARCHITECTURE.md").read_text())
    if "--stats" in arguments:
        return stats(crates, layers)
    if arguments:
        wrong = check([crate for crate in crates if crate.name in arguments], layers, set())
    else:
        known = set(KNOWN.read_text().splitlines()) if KNOWN.exists() else set()
        wrong = layers.problems({crate.name: crate.dependencies for crate in crates}) + check(crates, layers, known)
        wrong += layers.misplaced({crate.name: str(show(crate.folder)) for crate in crates})
        wrong += [f"{show(file)}: {text}" for file, text in (*unrun_tests(packages), *long_files(HOUSE))]
    if wrong:
        print(*wrong, f"problems of structure: {len(wrong)}", sep="\n\n")
    return bool(wrong)


if __name__ == "__main__":
    gc.disable()  # the trees of tokens live until the end, so collecting only costs time
    sys.exit(main(sys.argv[1:]))
