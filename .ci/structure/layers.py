"""The groups of crates that ARCHITECTURE.md declares, and what a pure crate may name."""

import re

# What names of other crates reach, by the start of their path.
OUTSIDE = {
    "std::fs": "the file system",
    "std::net::TcpListener": "a socket",
    "std::net::TcpStream": "a socket",
    "std::net::ToSocketAddrs": "a socket",
    "std::net::UdpSocket": "a socket",
    "std::os::unix::net": "a socket",
    "std::process": "a process",
    "std::env": "the environment",
    "std::thread": "a thread",
    "std::time::Instant::now": "a clock",
    "std::time::SystemTime::now": "a clock",
    "time::OffsetDateTime::now": "a clock",
    "kube::Api": "the API server",
    "kube::Client": "the API server",
    "kube::runtime": "the API server",
}
# Crates that do I/O, start threads or are a runtime. `tonic` and `kube` are types without their clients.
IMPURE = """async-std axum crossbeam futures-timer hyper hyper-util mio notify rayon redb reqwest rocksdb rustix
smol socket2 tempfile tokio tokio-rustls tokio-util tower walkdir""".split()


class Layers:
    """The block ```groups of a page, the top group first: `name  directory…`, then `pure: crate…`, `I/O: crate…`."""

    def __init__(self, page):
        block = re.search(r"^```groups\n(.*?)^```", page, re.MULTILINE | re.DOTALL)
        if not block:
            raise SystemExit("ARCHITECTURE.md has no block ```groups, which says what may import what")
        self.level, self.pure, self.directories = {}, set(), {}
        for level, group in enumerate(reversed(re.split(r"\n(?=\S)", block[1].strip()))):
            heading, *lines = group.splitlines()
            self.directories |= dict.fromkeys(re.split(r" {2,}", heading)[1].split(), level)
            for line in lines:
                label, *crates = line.split()
                self.level |= dict.fromkeys(crates, level)
                if label == "pure:":
                    self.pure |= set(crates)

    def problems(self, crates):
        """What is wrong between crates: `crates` has each one's dependencies by name."""
        page, wrong = "the block ```groups of ARCHITECTURE.md", []
        wrong += [f"{name}: in no group. Add it to {page}." for name in sorted(crates.keys() - self.level.keys())]
        wrong += [f"{name}: no such crate. Take it out of {page}." for name in sorted(self.level.keys() - crates.keys())]
        for name in crates.keys() & self.level.keys():
            for other in sorted(crates[name]):
                if self.level.get(other, -1) > self.level[name]:
                    wrong.append(f"{name} → {other}: an import that runs up. Move what {name} needs to a group below both.")
                elif name in self.pure and (other in IMPURE or other in self.level.keys() - self.pure):
                    wrong.append(f"{name} → {other}: a pure crate must not do I/O. Take a value or a trait instead.")
        return wrong

    def misplaced(self, folders):
        """The crates that lie outside their group: `folders` has each one's directory by name."""
        wrong = []
        for name, folder in sorted(folders.items()):
            above = [directory for directory in self.directories if f"{folder}/".startswith(f"{directory}/")]
            nearest = max(above, key=len, default=None)
            # A program's directory may contain its crates, but no stray crate beside the groups.
            stray = nearest == "node" and folder != "node"
            if name in self.level and (stray or self.directories.get(nearest) != self.level[name]):
                wrong.append(f"{name}: {folder} is not a directory of its group in ARCHITECTURE.md.")
        return wrong


def outside(root):
    """What code of a pure crate names that it may not: (file, kind of thing) → paths."""
    found = {}
    for module in root.tree():
        for file, path in module.uses():
            for start, what in OUTSIDE.items():
                if not file and path and re.match(rf"{start}(::|_|$)", path):
                    found.setdefault((module.file, what), set()).add(path)
    return found
