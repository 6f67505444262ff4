"""The built workspace: its crates, its test programs, and rustdoc on its libraries."""

import json
import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from record import SurfaceError

# The packages and targets of the Makefile's ALL. Any other choice would compile dependencies again.
CARGO_BUILD = ["cargo", "build", "--locked", "--workspace", "--bins", "--tests"]
COMMAND_TIMEOUT_SECONDS = 600
PACKAGE_KEYS = ("name", "version", "description", "license", "repository", "rust_version")
NOT_LIBRARIES = ("bin", "custom-build")
# Each contains a whole program and exports almost nothing, so its private items are documented.
PROGRAM_LIBRARIES = ("weft_kubectl", "weft_node", "weft_operator")


def run(
    command: Sequence[str | Path],
    cwd: Path | None = None,
    env: Mapping[str, str] | None = None,
    timeout: int | None = COMMAND_TIMEOUT_SECONDS,
) -> str:
    """Runs a command, and returns its standard output."""
    shown = " ".join(map(str, command[:8]))
    try:
        done = subprocess.run(
            command,
            cwd=cwd,
            env=env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            timeout=timeout,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise SurfaceError(f"failed to run {shown}: {error}") from error
    if done.returncode != 0:
        raise SurfaceError(f"{shown} exited with {done.returncode}:\n{done.stderr[-4000:]}")
    return done.stdout


def _rustdoc(name: str, arguments: Sequence[str], env: Mapping[str, str]) -> None:
    # JSON and `--check` are unstable. Only rustdoc gets this variable: it would make Cargo rebuild.
    env = {**os.environ, **env, "RUSTC_BOOTSTRAP": name}
    program = env.get("RUSTDOC", "rustdoc")
    run([program, f"--crate-name={name}", "-Zunstable-options", *arguments], env=env)


def rustdoc_json(name: str, arguments: Sequence[str], out: Path, env: Mapping[str, str]) -> Any:
    """Documents one crate as JSON."""
    _rustdoc(name, ["--output-format=json", "--cap-lints=allow", f"-o{out}", *arguments], env)
    return json.loads((out / f"{name}.json").read_bytes())


def rustdoc_lints(name: str, arguments: Sequence[str], env: Mapping[str, str]) -> None:
    """Fails on any warning of rustdoc. It writes no pages, which would take most of the time."""
    _rustdoc(name, ["--check", "-Dwarnings", *arguments], env)


class Build:
    """What Cargo has built. Crates have their names in Rust, such as `weft_client`."""

    def __init__(self, checkout: Path) -> None:
        self.checkout = checkout
        host = run(["rustc", "-vV"], checkout).split("host: ")[1].split()[0]
        query = ["cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={host}"]
        metadata = json.loads(run(query, checkout))
        self._nodes = {node["id"]: node for node in metadata["resolve"]["nodes"]}
        self._packages = {
            package["name"].replace("-", "_"): package
            for package in metadata["packages"]
            if package["id"] in metadata["workspace_members"]
        }
        build = [*CARGO_BUILD, "--message-format=json-render-diagnostics"]
        self._messages = list(map(json.loads, run(build, checkout, timeout=None).splitlines()))

    def crates(self, directory: str = "") -> list[str]:
        """The workspace's crates in a directory, without those that are only tests."""
        return [
            name
            for name, package in self._packages.items()
            if Path(package["manifest_path"]).is_relative_to(self.checkout / directory)
            and _documented_targets(package)
        ]

    def described(self, crate: str) -> dict[str, Any]:
        """What the tests in the module `surface` of a program print; see describe.rs."""
        artifacts = self._artifacts(self._packages[crate]["id"], is_test=True)
        found = {}
        for artifact in artifacts:
            if artifact["target"]["kind"] not in (["lib"], ["bin"]):
                continue
            output = run([artifact["executable"], "surface::", "--nocapture", "--test-threads=1"])
            for line in output.splitlines():
                if line.startswith("surface "):
                    found.update(json.loads(line.removeprefix("surface ")))
        if not found:
            raise SurfaceError(f"the program of {crate} has no tests in a module `surface`")
        return found

    def document(self, crate: str, scratch: Path, private: bool) -> Any:
        """The JSON of a crate's library, or of its program if it has none."""
        package = self._packages[crate]
        arguments = self._arguments(package, _documented_targets(package)[0])
        arguments += ["--document-private-items"] if private else []
        out = scratch / ("private" if private else "public")
        return rustdoc_json(crate, arguments, out, self._variables(package, crate))

    def lint_docs(self, crate: str) -> None:
        """Checks the documentation of a crate's library and programs."""
        package = self._packages[crate]
        for target in _documented_targets(package):
            name = target["name"].replace("-", "_")
            arguments = self._arguments(package, target)
            if target["kind"] == ["bin"] or crate in PROGRAM_LIBRARIES:
                arguments += ["--document-private-items", "-Arustdoc::private-intra-doc-links"]
            rustdoc_lints(name, arguments, self._variables(package, name))

    def _arguments(self, package: Any, target: Any) -> list[str]:
        """Points rustdoc at the built libraries; `cargo doc` would compile them again."""
        node = self._nodes[package["id"]]
        arguments = [target["src_path"], f"--edition={target['edition']}"]
        arguments += [f"--crate-type={target['kind'][0]}"]
        arguments += [f'--cfg=feature="{feature}"' for feature in node["features"]]
        dependencies = {
            dependency["name"]: dependency["pkg"]
            for dependency in node["deps"]
            if any(use["kind"] is None for use in dependency["dep_kinds"])
        }
        for sibling in package["targets"]:
            if sibling["kind"] == ["lib"] and sibling is not target:
                dependencies[sibling["name"]] = package["id"]
        for name, package_id in dependencies.items():
            library = self._library(package_id)
            arguments += [f"--extern={name}={library}", f"-Ldependency={library.parent}"]
        return list(dict.fromkeys(arguments))

    def _variables(self, package: Any, crate: str) -> dict[str, str]:
        """The variables of Cargo that `env!` may name."""
        env = {f"CARGO_PKG_{key.upper()}": package[key] or "" for key in PACKAGE_KEYS}
        env["CARGO_CRATE_NAME"] = crate
        env["CARGO_MANIFEST_DIR"] = str(Path(package["manifest_path"]).parent)
        for message in self._messages:
            if message.get("package_id") == package["id"] and "out_dir" in message:
                env.update(message["env"], OUT_DIR=message["out_dir"])
        return env

    def _artifacts(self, package_id: str, is_test: bool) -> list[Any]:
        return [
            message
            for message in self._messages
            if message["reason"] == "compiler-artifact"
            and message["package_id"] == package_id
            and message["profile"]["test"] == is_test
        ]

    def _library(self, package_id: str) -> Path:
        artifacts = self._artifacts(package_id, is_test=False)
        libraries = [one for one in artifacts if one["target"]["kind"][0] not in NOT_LIBRARIES]
        if not libraries:
            raise SurfaceError(f"Cargo reports no built library for {package_id}")
        # Build scripts may use a second copy with other features. Signatures need only the names.
        files = max(libraries, key=lambda library: len(library["features"]))["filenames"]
        return Path(next((file for file in files if file.endswith(".rmeta")), files[0]))


def _documented_targets(package: Any) -> list[Any]:
    """A package's library, then its programs."""
    kinds = (["lib"], ["bin"])
    return [target for kind in kinds for target in package["targets"] if target["kind"] == kind]
