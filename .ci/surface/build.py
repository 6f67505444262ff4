"""The libraries that Cargo has built, for tools that use them without compiling them again.

`e2e/last-release` links to this file.
"""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from command import CheckError, run

# The packages and targets of the Makefile's ALL. Any other choice would compile dependencies again.
CARGO_BUILD = ["cargo", "build", "--locked", "--workspace", "--bins", "--tests"]
PACKAGE_KEYS = ("name", "version", "description", "license", "repository", "rust_version")
NOT_LIBRARIES = ("bin", "custom-build")


@dataclass(frozen=True)
class Target:
    """A library or a program of the workspace, as rustdoc needs it."""

    name: str
    is_program: bool
    arguments: list[str]
    variables: dict[str, str]


class Build:
    """What Cargo has built. Crates have their names in Rust, such as `weft_client`."""

    def __init__(self, checkout: Path) -> None:
        host = run(["rustc", "-vV"], checkout).split("host: ")[1].split()[0]
        query = ["cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={host}"]
        metadata = json.loads(run(query, checkout))
        self._nodes = {node["id"]: node for node in metadata["resolve"]["nodes"]}
        members = metadata["workspace_members"]
        self._packages = [package for package in metadata["packages"] if package["id"] in members]
        build = [*CARGO_BUILD, "--message-format=json-render-diagnostics"]
        self._messages = list(map(json.loads, run(build, checkout, timeout=None).splitlines()))

    def targets(self) -> Iterator[Target]:
        """The workspace's libraries and programs."""
        for package in self._packages:
            for target in package["targets"]:
                if target["kind"] in (["lib"], ["bin"]):
                    name = target["name"].replace("-", "_")
                    arguments = self._arguments(package, target)
                    variables = self._variables(package, name)
                    yield Target(name, target["kind"] == ["bin"], arguments, variables)

    def linkable(self, crate: str) -> Path:
        """The library of that name in the workspace, or among its direct dependencies."""
        for package in self._packages:
            for dependency in self._nodes[package["id"]]["deps"]:
                if dependency["name"] == crate:
                    return Path(self._files(dependency["pkg"])[0])
        raise CheckError(f"no crate of the workspace depends on {crate}")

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
            files = self._files(package_id)
            library = Path(next((file for file in files if file.endswith(".rmeta")), files[0]))
            arguments.append(f"--extern={name}={library}")
        return arguments + self.search_paths()

    def search_paths(self) -> list[str]:
        """The options that find the dependencies' dependencies: each has its own directory."""
        directories = {
            Path(file).parent for message in self._libraries() for file in message["filenames"]
        }
        return [f"-Ldependency={directory}" for directory in sorted(directories)]

    def _variables(self, package: Any, crate: str) -> dict[str, str]:
        """The variables of Cargo that `env!` may name."""
        env = {f"CARGO_PKG_{key.upper()}": package[key] or "" for key in PACKAGE_KEYS}
        env["CARGO_CRATE_NAME"] = crate
        env["CARGO_MANIFEST_DIR"] = str(Path(package["manifest_path"]).parent)
        for message in self._messages:
            if message.get("package_id") == package["id"] and "out_dir" in message:
                env.update(message["env"], OUT_DIR=message["out_dir"])
        return env

    def _files(self, package_id: str) -> list[str]:
        """The files of a package's library; the first can be linked."""
        libraries = [one for one in self._libraries() if one["package_id"] == package_id]
        if not libraries:
            raise CheckError(f"Cargo reports no built library for {package_id}")
        # Build scripts may use a second copy with fewer features.
        return list(max(libraries, key=lambda library: len(library["features"]))["filenames"])

    def _libraries(self) -> list[Any]:
        """Cargo's messages about the libraries that it has built."""
        return [
            message
            for message in self._messages
            if message["reason"] == "compiler-artifact"
            and not message["profile"]["test"]
            and message["target"]["kind"][0] not in NOT_LIBRARIES
        ]
