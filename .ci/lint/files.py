"""Finds the language of a file, and whether it is a test."""

import re
from enum import Enum
from pathlib import Path


class Language(Enum):
    """The kinds of file that have a linter."""

    PYTHON = "Python"
    JAVASCRIPT = "JavaScript or TypeScript"
    SHELL = "shell"
    WORKFLOW = "workflow"


BY_SUFFIX = {
    ".py": Language.PYTHON,
    ".sh": Language.SHELL,
    **dict.fromkeys([".js", ".cjs", ".mjs", ".ts", ".cts", ".mts", ".tsx"], Language.JAVASCRIPT),
}
BY_INTERPRETER = {b"python3": Language.PYTHON, b"bash": Language.SHELL, b"sh": Language.SHELL}


def find_language(file: Path, first_line: bytes) -> Language | None:
    """Returns the language by the file's name or, for a script, by its interpreter."""
    if file.parent == Path(".github/workflows"):
        return Language.WORKFLOW
    if file.suffix in BY_SUFFIX:
        return BY_SUFFIX[file.suffix]
    interpreter = re.match(rb"#!\s*\S*/(?:env\s+)?(\w+)", first_line)
    return BY_INTERPRETER.get(interpreter[1]) if interpreter else None


def group_by_language(checkout: Path, files: list[Path]) -> dict[Language, list[Path]]:
    """Groups `files`, which are relative to `checkout`; files without a linter are left out."""
    groups: dict[Language, list[Path]] = {language: [] for language in Language}
    for file in files:
        with (checkout / file).open("rb") as contents:
            language = find_language(file, contents.readline(200))
        if language:
            groups[language].append(file)
    return groups


def is_test(file: Path) -> bool:
    """Returns whether `file` is a test, and so needs no type annotations."""
    return bool(re.search(r"(^|[/._])tests?[/._]", file.as_posix()))
