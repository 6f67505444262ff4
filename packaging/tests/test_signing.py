"""Signs stand-ins for a release with a key pair, and verifies them by the manual's commands."""

import base64
import contextlib
import json
import os
import re
import select
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from stand_ins import ARCH, CHARTS, IMAGES, make_bill, write_release
from support import ROOT, VERSION, Case, run, succeed

URL = "https://github.com/example/weft"
WORKFLOW, TAG = ".github/workflows/release.yml", f"refs/tags/v{VERSION}"
RUN = {
    "GITHUB_SERVER_URL": "https://github.com",
    "GITHUB_REPOSITORY": "example/weft",
    "GITHUB_REF": TAG,
    "GITHUB_SHA": "c0ffee" + "0" * 34,
    "GITHUB_WORKFLOW_REF": f"example/weft/{WORKFLOW}@{TAG}",
    "GITHUB_EVENT_NAME": "push",
    "GITHUB_RUN_ID": "71",
    "GITHUB_RUN_ATTEMPT": "2",
    "GITHUB_ACTOR_ID": "3",
    "GITHUB_REPOSITORY_ID": "4",
    "GITHUB_REPOSITORY_OWNER_ID": "5",
}
ARCHIVE = f"weft-{VERSION}-linux-{ARCH}.tar.gz"
SIGNATURE = "https://sigstore.dev/cosign/sign/v1"
UNSIGNED = "no signatures found|no matching (signatures|attestations)|no valid bundles"
BAD_SIGNATURE = "(?i)(invalid|failed to verify) signature|could not verify envelope"


def read_commands(page, heading):
    """Returns the commands under a heading, each with its continuation lines."""
    section = re.search(rf"(?ms)^#+ {heading}\n(.*?)^#+ ", (ROOT / page).read_text())[1]
    text = "".join(re.findall(r"(?s)```sh\n(.*?)```", section))
    return re.split(r"\n(?! )", text.strip().replace("amd64", ARCH))


SIGNER, FILES, IMAGE, CHART = read_commands("docs/start/install.md", "Verify a release")
FILE_PROVENANCE, FILE_BILL, IMAGE_PROVENANCE, IMAGE_BILL, CHART_PROVENANCE = read_commands(
    "docs/internals/releasing.md", "Verify the attestations"
)
shared = SimpleNamespace()


@contextlib.contextmanager
def serve_registry(directory):
    """Runs a registry on loopback, and yields its address."""
    unpacked = succeed("e2e/provide", "debian", "docker-registry").strip()
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = free.getsockname()
    host = f"127.0.0.1:{address[1]}"
    storage = {"filesystem": {"rootdirectory": str(directory / "registry")}}
    settings, log = directory / "registry.yaml", directory / "registry.log"
    settings.write_text(json.dumps({"version": "0.1", "storage": storage, "http": {"addr": host}}))
    command = [f"{unpacked}/usr/bin/docker-registry", "serve", settings]
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as server:
        try:
            deadline = time.monotonic() + 60
            while True:
                with contextlib.suppress(ConnectionRefusedError), socket.create_connection(address):
                    break
                if server.poll() is not None or time.monotonic() > deadline:
                    raise AssertionError(f"the registry did not start: {log.read_text()}")
                time.sleep(0.05)
            yield host
        finally:
            server.kill()


@contextlib.contextmanager
def confine(home):
    """Gives programs an empty home, and a proxy that forwards nothing and must stay unused."""
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        variables = {name: os.environ[name] for name in ("PATH", "HELM") if name in os.environ}
        variables |= {"HOME": str(home), "COSIGN_PASSWORD": "test", "PLAIN_HTTP": "1"}
        # Go's programs use it for every host but loopback.
        address = f"http://127.0.0.1:{proxy.getsockname()[1]}"
        variables |= {"HTTP_PROXY": address, "HTTPS_PROXY": address}
        with mock.patch.dict(os.environ, variables | RUN, clear=True):
            yield
        if select.select([proxy], [], [], 0)[0]:
            raise AssertionError(
                f"a program tried to leave loopback: {proxy.accept()[0].recv(200)}"
            )


def setUpModule():
    shared.top = top = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    shared.host = unittest.enterModuleContext(serve_registry(top))
    unittest.enterModuleContext(confine(top))
    for name in ("release", "other"):
        succeed("cosign", "generate-key-pair", "--output-key-prefix", name, cwd=top)
    shared.release, shared.registry = top / "dist", f"{shared.host}/weft"
    os.environ |= {"SIGNING_KEY": str(top / "release.key"), "REGISTRY": shared.registry}
    shared.platforms = write_release(shared.release)
    succeed("packaging/sign", shared.release)
    succeed("packaging/push", shared.release, env={"PUSHED": str(top / "pushed")})
    succeed("packaging/sign", shared.release, top / "pushed")


def read_statement(envelope):
    return json.loads(base64.b64decode(envelope["payload"]))


class Signed(Case):
    """A test with its own copy of the signed files."""

    def setUp(self):
        super().setUp()
        self.files = shutil.copytree(shared.release, self.work / "dist")

    def verify(self, command, key="release", registry=None):
        """Runs a command of the manual, with a public key for the workflow's identity."""
        signer = f"signer=(--key {shared.top}/{key}.pub --insecure-ignore-tlog)"
        variables = {"REGISTRY": registry or shared.registry}
        return run("bash", "-c", f"{signer}\n{command}", cwd=self.files, env=variables)

    def assert_verified(self, command, **options):
        done = self.verify(command, **options)
        self.assertEqual(done.returncode, 0, f"{command}: {done.stderr}")
        return done.stdout

    def read_bundle(self, name):
        return read_statement(json.loads((self.files / name).read_text())["dsseEnvelope"])

    def read_predicates(self, command):
        lines = self.assert_verified(command).splitlines()
        return [read_statement(json.loads(line))["predicate"] for line in lines]


class Files(Signed):
    def test_the_commands_accept_a_download_of_some_files(self):
        for file in self.files.glob("*.oci.tar"):
            file.unlink()
        self.assertIn(f"{ARCHIVE}: OK", self.assert_verified(FILES))
        self.assert_verified(FILE_PROVENANCE)
        self.assert_verified(FILE_BILL)

    def test_a_changed_file_is_refused_also_with_new_checksums(self):
        (self.files / ARCHIVE).write_text("changed")
        self.assert_refused(self.verify(FILES), f"{ARCHIVE}: FAILED")
        for command in (FILE_PROVENANCE, FILE_BILL):
            self.assert_refused(self.verify(command), "digest")
        succeed("packaging/index", self.files)
        self.assert_refused(self.verify(FILES), BAD_SIGNATURE)

    def test_another_key_is_refused(self):
        for command in (FILES, FILE_PROVENANCE, FILE_BILL):
            self.assert_refused(self.verify(command, key="other"), BAD_SIGNATURE)

    def test_a_missing_attestation_and_that_of_another_file_are_refused(self):
        bundle = self.files / f"weft-{VERSION}-linux-{ARCH}.cdx.sigstore.json"
        bundle.unlink()
        self.assert_refused(self.verify(FILE_BILL), "no such file")
        shutil.copy(self.files / f"weft-node-{VERSION}-linux-{ARCH}.cdx.sigstore.json", bundle)
        self.assert_refused(self.verify(FILE_BILL), "digest")

    def test_the_provenance_names_every_file_the_run_and_the_manuals_signer(self):
        statement = self.read_bundle("provenance.sigstore.json")
        unsigned = {name for name in os.listdir(self.files) if not re.search("SUMS|sigstore", name)}
        self.assertEqual({subject["name"] for subject in statement["subject"]}, unsigned)
        self.assertEqual(statement["predicateType"], "https://slsa.dev/provenance/v1")
        build, details = (statement["predicate"][key] for key in ("buildDefinition", "runDetails"))
        workflow = {"repository": URL, "ref": TAG, "path": WORKFLOW}
        parameters = {"workflow": workflow, "vars": {"REGISTRY": shared.registry}}
        self.assertEqual(build["externalParameters"], parameters)
        source = {"uri": f"git+{URL}@{TAG}", "digest": {"gitCommit": RUN["GITHUB_SHA"]}}
        self.assertEqual(build["resolvedDependencies"], [source])
        self.assertEqual(details["metadata"], {"invocationId": f"{URL}/actions/runs/71/attempts/2"})
        flags = succeed("bash", "-c", SIGNER + '\necho "${signer[@]}"', env={"URL": URL}).split()
        self.assertEqual(flags[flags.index("--certificate-identity") + 1], details["builder"]["id"])
        self.assertIn("packaging/sign", (ROOT / WORKFLOW).read_text())

    def test_each_bill_is_attested_for_its_own_archive(self):
        for archive in (self.files / ARCHIVE, *self.files.glob("*.oci.tar")):
            name = archive.name.removesuffix(".tar.gz").removesuffix(".oci.tar")
            statement = self.read_bundle(f"{name}.cdx.sigstore.json")
            self.assertEqual([subject["name"] for subject in statement["subject"]], [archive.name])
            self.assertEqual(statement["predicateType"], "https://cyclonedx.org/bom")
            bill = json.loads((self.files / f"{name}.cdx.json").read_text())
            self.assertEqual(statement["predicate"], bill)

    def test_the_archives_bill_has_what_its_programs_link_and_no_more(self):
        bill = json.loads((self.files / f"weft-{VERSION}-linux-{ARCH}.cdx.json").read_text())
        self.assertCountEqual(
            [component["name"] for component in bill["components"]],
            ["weft-cli", "weft-kubectl", "weft-node", "asset-contract"]
            + ["tokio", "bytes", "mio", "kube", "rust-std", "libssl3"],
        )
        linked = {below for entry in bill["dependencies"] for below in entry["dependsOn"]}
        self.assertEqual(linked, {component["bom-ref"] for component in bill["components"]})

    def test_the_checksums_leave_out_signatures(self):
        succeed("packaging/index", self.files)
        self.assert_verified(FILES)


class Pushed(Signed):
    def assert_signed(self, command):
        # Before 3.1.6, cosign also takes an attestation for a signature.
        found = json.loads(self.assert_verified(command))
        self.assertIn(SIGNATURE, [entry["critical"]["type"] for entry in found])

    def copy_node(self, repository):
        """Copies the node's image without its signatures."""
        source, target = (f"docker://{name}:{VERSION}" for name in (self.node, repository))
        plain = ("--src-tls-verify=false", "--dest-tls-verify=false")
        succeed("skopeo", "copy", "--all", "--preserve-digests", *plain, source, target)

    @property
    def node(self):
        return f"{shared.registry}/weft-node"

    def test_every_image_and_chart_has_a_signature_and_the_provenance(self):
        source = self.read_bundle("provenance.sigstore.json")["predicate"]["buildDefinition"]
        for names, example, signature, provenance in [
            (IMAGES, "weft-node", IMAGE, IMAGE_PROVENANCE),
            (CHARTS, "weft-operator", CHART, CHART_PROVENANCE),
        ]:
            for name in names:
                self.assert_signed(signature.replace(example, name))
                [predicate] = self.read_predicates(provenance.replace(example, name))
                self.assertEqual(predicate["buildDefinition"], source)

    def test_each_platform_has_a_signature_and_its_own_bill(self):
        bills = {arch: make_bill("weft-node", arch) for arch in shared.platforms}
        self.assertCountEqual(self.read_predicates(IMAGE_BILL), bills.values())
        for arch, digest in shared.platforms.items():
            self.assert_signed(IMAGE.replace(f":{VERSION}", f"@{digest}"))
            found = self.read_predicates(IMAGE_BILL.replace(f":{VERSION}", f"@{digest}"))
            self.assertEqual(found, [bills[arch]])

    def test_another_key_is_refused(self):
        for command in (IMAGE, CHART, IMAGE_PROVENANCE, IMAGE_BILL, CHART_PROVENANCE):
            self.assert_refused(self.verify(command, key="other"), UNSIGNED)

    def test_a_missing_attestation_is_refused(self):
        command = CHART_PROVENANCE.replace("slsaprovenance1", "cyclonedx")
        self.assert_refused(self.verify(command), "none of the attestations matched")
        self.copy_node(f"{shared.host}/copy/weft-node")
        for command in (IMAGE, IMAGE_PROVENANCE, IMAGE_BILL):
            self.assert_refused(self.verify(command, registry=f"{shared.host}/copy"), UNSIGNED)

    def test_a_tag_that_moves_after_the_push_is_not_signed(self):
        registry, pushed = f"{shared.host}/moved", self.work / "pushed"
        succeed("packaging/push", self.files, env={"REGISTRY": registry, "PUSHED": str(pushed)})
        line = re.search("image .*/weft-dev@(.*)", pushed.read_text())
        pushed.write_text(line[0])
        self.copy_node(f"{registry}/weft-dev")
        succeed("packaging/sign", self.files, pushed)
        by_tag = IMAGE.replace("weft-node", "weft-dev")
        self.assert_refused(self.verify(by_tag, registry=registry), UNSIGNED)
        self.assert_verified(by_tag.replace(f":{VERSION}", f"@{line[1]}"), registry=registry)


class Refusing(Signed):
    def sign(self, *arguments, **variables):
        return run("packaging/sign", self.files, *arguments, env=variables)

    def test_a_file_that_differs_from_its_checksum(self):
        (self.files / ARCHIVE).write_text("changed")
        self.assert_refused(self.sign(), "do not match their SHA256SUMS")

    def test_an_archive_without_a_bill(self):
        (self.files / f"weft-{VERSION}-linux-{ARCH}.cdx.json").unlink()
        succeed("packaging/index", self.files)
        self.assert_refused(self.sign(), r"lacks weft-.*\.cdx\.json")

    def test_a_tag_or_an_empty_list(self):
        pushed = self.work / "pushed"
        pushed.write_text(f"image {shared.registry}/weft-node:{VERSION}\n")
        self.assert_refused(self.sign(pushed), "by its digest")
        pushed.write_text("")
        self.assert_refused(self.sign(pushed), "names no image and no chart")

    def test_no_signer_a_wrong_password_and_no_run(self):
        self.assert_refused(self.sign(SIGNING_KEY=""), "there is no signer")
        self.assert_refused(self.sign(COSIGN_PASSWORD="wrong"), "(?s)failed to run cosign.*decrypt")
        self.assert_refused(self.sign(GITHUB_SHA=""), "GITHUB_SHA is not set")
