"""Small files in the place of those that `make dist` builds."""

import hashlib
import io
import json
import tarfile

from support import ARCH, VERSION, setting, succeed

IMAGES, CHARTS = setting("IMAGES"), setting("CHARTS")
OTHER_ARCH = "arm64" if ARCH == "amd64" else "amd64"
# What each image links. Its first entry is the subject of its bill.
LINKS = {
    "weft-node": {"weft-node": ["tokio", "rust-std", "libc6", "libssl3"], "tokio": ["bytes"]},
    "weft-operator": {
        "weft-operator": ["kube", "only-operator", "rust-std", "libc6"],
        "weft-cli": ["tokio"],
        "weft-kubectl": ["kube", "weft-cli"],
        "tokio": ["mio"],
    },
    "asset-contract": {"asset-contract": ["rust-std", "libc6"]},
    "weft-dev": {"weft-cli": ["rust-std", "libc6"]},
}


def make_bill(image, arch):
    """Returns a bill of materials in the form of images/src/sbom.rs."""

    def purl(name):
        if name.startswith("lib"):
            return f"pkg:deb/debian/{name}@1?arch={arch}&distro=debian-12"
        return f"pkg:{'generic' if name == 'rust-std' else 'cargo'}/{name}@1"

    def component(name):
        return {"type": "library", "bom-ref": purl(name), "name": name, "purl": purl(name)}

    links = LINKS[image]
    root = next(iter(links))
    others = sorted({*links, *(name for below in links.values() for name in below)} - {root})
    return {
        "$schema": "http://cyclonedx.org/schema/bom-1.6.schema.json",
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "timestamp": "2026-01-01T00:00:00Z",
            "lifecycles": [{"phase": "build"}],
            "component": component(root),
        },
        "components": [component(name) for name in others],
        "dependencies": [
            {"ref": purl(name), "dependsOn": [purl(below) for below in links.get(name, [])]}
            for name in (root, *others)
            if purl(name).startswith("pkg:cargo/")
        ],
    }


def make_tar(files):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, contents in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(contents)
            archive.addfile(entry, io.BytesIO(contents))
    return packed.getvalue()


def write_image(file, arch):
    """Writes an OCI layout with one image, and returns the image's digest."""
    files = {"oci-layout": b'{"imageLayoutVersion":"1.0.0"}'}

    def add(kind, value):
        contents = value if isinstance(value, bytes) else json.dumps(value).encode()
        digest = hashlib.sha256(contents).hexdigest()
        files[f"blobs/sha256/{digest}"] = contents
        media_type = f"application/vnd.oci.image.{kind}"
        return {"mediaType": media_type, "digest": f"sha256:{digest}", "size": len(contents)}

    platform = {"architecture": arch, "os": "linux"}
    layer = add("layer.v1.tar", make_tar({"name": file.name.encode()}))
    root = {"type": "layers", "diff_ids": [layer["digest"]]}
    manifest = {
        "schemaVersion": 2,
        "mediaType": "application/vnd.oci.image.manifest.v1+json",
        "config": add("config.v1+json", platform | {"rootfs": root}),
        "layers": [layer],
    }
    entry = add("manifest.v1+json", manifest) | {"platform": platform}
    files["index.json"] = json.dumps({"schemaVersion": 2, "manifests": [entry]}).encode()
    file.write_bytes(make_tar(files))
    return entry["digest"]


def write_release(directory):
    """Writes a release with the real charts, and returns the node's digest for each platform."""
    directory.mkdir()
    digests = {}
    # Each signature takes time, so only the node has two platforms.
    for image, arch in [*((image, ARCH) for image in IMAGES), ("weft-node", OTHER_ARCH)]:
        name = f"{image}-{VERSION}-linux-{arch}"
        digests[image, arch] = write_image(directory / f"{name}.oci.tar", arch)
        (directory / f"{name}.cdx.json").write_text(json.dumps(make_bill(image, arch)))
    for name in (
        f"weft-{VERSION}-linux-{ARCH}.tar.gz",
        f"weft_{VERSION}_{ARCH}.deb",
        f"weft-crds-{VERSION}.yaml",
    ):
        (directory / name).write_text(name)
    for chart in CHARTS:
        succeed("packaging/chart", f"charts/{chart}", directory)
    succeed("packaging/bill", directory)
    succeed("packaging/index", directory)
    return {arch: digests["weft-node", arch] for arch in (ARCH, OTHER_ARCH)}
