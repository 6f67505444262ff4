"""Lints scripts and checks their types: `python3 .ci/lint`, or with `--fix` to format them.

Every JavaScript, TypeScript, Python and shell file is linted, except those listed in `exempt`.
Types are checked in source files, not in tests. `.ci/deps verify` installs the tools.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

from files import Language, group_by_language, is_test

HERE = Path(__file__).resolve().parent
CHECKOUT = HERE.parent.parent
TOOLS = Path.home() / ".cache/weft/tools/lint"
# Fabric's SDKs, whose types the templates and examples use.
SDK_MODULES = CHECKOUT / "e2e/clients/node_modules"

Command = list[str | Path]


def list_files() -> list[Path]:
    """Returns the files that git tracks or would add, without the exempt ones."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = subprocess.check_output(command, cwd=CHECKOUT, text=True).split("\0")
    exempt = set((HERE / "exempt").read_text().splitlines())
    return [Path(name) for name in names if name not in exempt and (CHECKOUT / name).is_file()]


def python_commands(files: list[Path], fix: bool) -> list[Command]:
    """Returns the commands of Ruff and mypy."""
    ruff = TOOLS / "python/bin/ruff"
    options: Command = ["--quiet", "--no-cache", "--config", HERE / "ruff.toml", *files]
    if fix:
        return [[ruff, "check", "--fix", *options], [ruff, "format", *options]]
    commands: list[Command] = [[ruff, "check", *options], [ruff, "format", "--diff", *options]]
    # Each directory is a program whose modules import each other by their bare names.
    programs: dict[Path, list[Path]] = {}
    for file in files:
        if not is_test(file):
            programs.setdefault(file.parent if file.suffix else file, []).append(file)
    mypy: Command = [TOOLS / "python/bin/mypy", "--strict", "--no-error-summary"]
    mypy += ["--follow-imports=silent", "--cache-dir", TOOLS / "mypy-cache"]
    return commands + [[*mypy, *sources] for sources in programs.values()]


def javascript_commands(files: list[Path], fix: bool, scratch: Path) -> list[Command]:
    """Returns the commands of Biome and tsc, whose project file is written into `scratch`."""
    programs = TOOLS / "node/node_modules/.bin"
    biome: Command = [programs / "biome", "check", "--error-on-warnings", "--config-path", HERE]
    if fix:
        return [[*biome, "--write", *files]]
    sources = [str(CHECKOUT / file) for file in files if not is_test(file)]
    if not sources:
        return [[*biome, *files]]
    project = {
        "extends": str(HERE / "tsconfig.json"),
        "compilerOptions": {
            "typeRoots": [str(TOOLS / "node/node_modules/@types")],
            "paths": {"*": [f"{SDK_MODULES}/*"]},
        },
        "files": sources,
    }
    (scratch / "tsconfig.json").write_text(json.dumps(project))
    return [[*biome, *files], [programs / "tsc", "--project", scratch]]


def main(fix: bool) -> int:
    """Runs every tool, also after one has failed, and returns the exit code."""
    files = group_by_language(CHECKOUT, list_files())
    with tempfile.TemporaryDirectory() as scratch:
        commands: list[Command] = []
        if python := files[Language.PYTHON]:
            commands += python_commands(python, fix)
        if javascript := files[Language.JAVASCRIPT]:
            commands += javascript_commands(javascript, fix, Path(scratch))
        if (shell := files[Language.SHELL]) and not fix:
            commands.append(["shellcheck", "--external-sources", *shell])
        if (workflows := files[Language.WORKFLOW]) and not fix:
            commands.append(["actionlint", *workflows])
        results = [subprocess.run(command, cwd=CHECKOUT, check=False) for command in commands]
    failed = sorted({Path(result.args[0]).name for result in results if result.returncode})
    counts = ", ".join(f"{len(paths)} {language.value}" for language, paths in files.items())
    print(f"lint: {counts}: {'failed: ' + ', '.join(failed) if failed else 'ok'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main("--fix" in sys.argv[1:]))
