"""Compiles the release's Rust programs against today's libraries, as Cargo has built them.

Cargo would compile every dependency again for a project of its own.
"""

import re
import tomllib
from collections.abc import Iterable
from pathlib import Path

from suite import CHECKOUT, Result, Setup

EDITION = "--edition=2024"
# The crates that the pages tell their readers to add.
PAGE_CRATES = ("weft_client", "weft_contract", "serde_json", "tokio", "tokio_stream")


def test_page(setup: Setup, page: Path, _scratch: Path) -> list[Result]:
    """Runs the Rust code of a page as doc tests."""
    command = ["rustdoc", "--test", str(page), EDITION, *_externs(setup, PAGE_CRATES)]
    return [Result.of("", setup.succeeds(command, CHECKOUT))]


def test_package(setup: Setup, package: Path, scratch: Path) -> list[Result]:
    """Builds a package's library and program, and runs its integration tests."""
    manifest = tomllib.loads((package / "Cargo.toml").read_text(encoding="utf-8"))
    name = manifest["package"]["name"]
    crate = name.replace("-", "_")
    externs = _externs(setup, [*manifest["dependencies"], *manifest.get("dev-dependencies", [])])
    variables = {"CARGO_PKG_NAME": name, "CARGO_MANIFEST_DIR": str(package)}

    def compiles(file: Path, output: Path, *options: str) -> bool:
        command = ["rustc", str(file), EDITION, f"-o{output}", *options, *externs]
        # The checkout chooses the toolchain that built the libraries.
        return setup.succeeds(command, CHECKOUT, variables)

    library = scratch / f"lib{crate}.rlib"
    if not compiles(package / "src/lib.rs", library, "--crate-type=lib", f"--crate-name={crate}"):
        return [Result.of("src/lib.rs", False)]
    own = f"--extern={crate}={library}"
    program = scratch / "program"
    results = [Result.of("src/main.rs", compiles(package / "src/main.rs", program, own))]
    listed = [package / test["path"] for test in manifest.get("test", [])]
    for file in listed or sorted(package.glob("tests/*.rs")):
        has_passed = compiles(file, program, own, "--test") and setup.succeeds([program], package)
        results.append(Result.of(str(file.relative_to(package)), has_passed))
    return results


def has_code(page: Path) -> bool:
    return re.search("^```rust", page.read_text(encoding="utf-8"), re.MULTILINE) is not None


def _externs(setup: Setup, crates: Iterable[str]) -> list[str]:
    names = {crate.replace("-", "_") for crate in crates}
    externs = [f"--extern={name}={setup.build.linkable(name)}" for name in sorted(names)]
    return [*externs, *setup.build.search_paths()]
