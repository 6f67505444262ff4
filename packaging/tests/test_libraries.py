"""The archive's symbol versions and the static C++ runtime, on small programs."""

import shutil
import tarfile
from pathlib import Path

from support import ARCH, VERSION, Case, run, setting, succeed

# As in RocksDB: a wait needs GLIBCXX_3.4.30, and Debian's random_device needs GLIBC_2.36.
STORE = """
#include <condition_variable>
#include <mutex>
#include <random>
#include <stdexcept>
#include <thread>

extern "C" int store() {
    std::mutex mutex;
    std::condition_variable changed;
    bool done = false;
    std::jthread other([&] { std::lock_guard lock(mutex); done = true; changed.notify_one(); });
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return done; });
    // Without a name, the device prefers an instruction of the processor.
    std::random_device device(DEVICE);
    if (device() == device() && device() == device()) return 1;
    try { throw std::runtime_error("caught"); } catch (const std::exception&) { return 0; }
}
"""
NODE = """
#[link(name = "ssl")]
unsafe extern "C" { safe fn TLS_client_method() -> *const u8; }
#[link(name = "crypto")]
unsafe extern "C" { safe fn OpenSSL_version_num() -> u64; }
unsafe extern "C" { safe fn store() -> i32; }

fn main() {
    assert!(!TLS_client_method().is_null() && OpenSSL_version_num() > 0);
    std::process::exit(store());
}
"""
SYSTEM_CXX = "/usr/bin/g++"


class Versions(Case):
    """Each program links a library that is made for it, so the machine's versions do not matter."""

    def link(self, file, library, version):
        """Writes a file of the tree that needs the function `feature` of that version."""
        made, output = self.work / "made", self.work / "tree" / file
        made.mkdir(exist_ok=True)
        output.parent.mkdir(parents=True, exist_ok=True)
        (made / "library.c").write_text("void feature(void) {}")
        (made / "versions").write_text(f"{version} {{ global: feature; }};")
        (made / "user.c").write_text("void feature(void); void _start(void) { feature(); }")
        options = f"-Wl,-soname,{library},--version-script,versions"
        succeed("cc", "-nostdlib", "-shared", "library.c", options, "-o", "library", cwd=made)
        kind = "-pie" if file.startswith("bin/") else "-shared"
        succeed("cc", "-nostdlib", "-fPIC", kind, "user.c", "library", "-o", output, cwd=made)

    def check(self):
        return run("packaging/check-libraries", "--portable", self.work / "tree")

    def assert_accepted(self):
        done = self.check()
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_the_newest_version_passes_and_the_next_fails(self):
        for library, newest, newer in [
            ("libc.so.6", "GLIBC_2.34", "GLIBC_2.35"),
            ("libm.so.6", "GLIBC_2.4", "GLIBC_2.100"),
            ("libc.so.6", "GLIBC_2.2.5", "GLIBC_ABI_DT_RELR"),
            ("libgcc_s.so.1", "GCC_7.0.0", "GCC_12.0.0"),
            ("libstdc++.so.6", "GLIBCXX_3.4.29", "GLIBCXX_3.4.30"),
            ("libstdc++.so.6", "CXXABI_1.3.13", "CXXABI_1.3.14"),
            ("libcrypto.so.3", "OPENSSL_3.0.0", "OPENSSL_3.0.3"),
            ("libz.so.1", "ZLIB_1.2.9", "ZLIB_1.2.12"),
        ]:
            with self.subTest(newer):
                self.link("bin/program", library, newest)
                self.assert_accepted()
                self.link("bin/program", library, newer)
                self.assert_refused(self.check(), f"bin/program needs {newer} of .* for feature;")

    def test_another_library_fails(self):
        self.link("bin/program", "libsasl2.so.2", "SASL2")
        self.assert_refused(self.check(), "bin/program links libsasl2.so.2")

    def test_the_archives_libraries_are_checked_too(self):
        self.link("bin/program", "libc.so.6", "GLIBC_2.34")
        self.link("lib/weft/libcrypto.so.3", "libc.so.6", "GLIBC_2.38")
        self.assert_refused(self.check(), "lib/weft/libcrypto.so.3 needs GLIBC_2.38")

    def test_only_the_archives_openssl_may_rely_on_its_own_versions(self):
        self.link("lib/weft/libcrypto.so.3", "libc.so.6", "GLIBC_2.34")
        self.link("lib/weft/libssl.so.3", "libcrypto.so.3", "OPENSSL_3.0.3")
        self.link("bin/program", "libcrypto.so.3", "OPENSSL_3.0.0")
        self.assert_accepted()
        self.link("bin/program", "libcrypto.so.3", "OPENSSL_3.0.3")
        self.assert_refused(self.check(), "bin/program needs OPENSSL_3.0.3")

    def test_a_prebuilt_rocksdb_counts_only_if_the_archive_has_it(self):
        self.link("bin/program", "librocksdb.so", "ROCKSDB_1")
        self.assert_refused(self.check(), "bin/program links librocksdb.so")
        self.link("lib/weft/rocksdb/librocksdb.so", "libstdc++.so.6", "GLIBCXX_3.4.22")
        self.assert_accepted()

    def test_what_cannot_be_read_does_not_pass(self):
        self.assert_refused(self.check(), "failed to find a program")
        self.link("bin/program", "libc.so.6", "GLIBC_2.34")
        (self.work / "tree/bin/script").write_text("#!/bin/sh\n")
        self.assert_refused(self.check(), "failed to read .*bin/script")


class Origins(Case):
    def test_the_distributions_libgcc_passes_beside_another_compilers(self):
        (self.work / "main.c").write_text("int main(void) {}")
        succeed("cc", "main.c", "-Wl,--no-as-needed", "-lgcc_s", "-o", "main", cwd=self.work)
        succeed("packaging/check-libraries", self.work / "main")

    def test_a_library_from_elsewhere_and_a_missing_one_fail(self):
        (self.work / "own.c").write_text("void own(void) {}")
        (self.work / "main.c").write_text("void own(void); int main(void) { own(); }")
        succeed("cc", "-shared", "own.c", "-o", "libown.so", cwd=self.work)
        options = ("-L.", "-lown", f"-Wl,-rpath,{self.work}")
        succeed("cc", "main.c", *options, "-o", "main", cwd=self.work)
        check = ("packaging/check-libraries", self.work / "main")
        self.assert_refused(run(*check), "libown.so, which is outside the system's")
        (self.work / "libown.so").unlink()
        self.assert_refused(run(*check), "libown.so, which this machine does not have")


class Archive(Case):
    """packaging/archive, with a node that links C++ and OpenSSL as the real one does."""

    def build(self, compiler, static):
        programs = self.work / "bin"
        programs.mkdir()
        (self.work / "store.cc").write_text(STORE)
        (self.work / "node.rs").write_text(NODE)
        (self.work / "other.c").write_text("int main(void) {}")
        runtime = succeed(compiler, "-print-file-name=libstdc++.a").strip()
        device = "arc4random" if b"arc4random" in Path(runtime).read_bytes() else "default"
        script = f"""
            source packaging/common.sh
            source packaging/cxx-runtime.sh
            {'link_cxx_statically "$1/runtime"' if static else "CXXSTDLIB=stdc++"}
            $CXX -std=c++23 -fPIC '-DDEVICE="{device}"' -c "$1/store.cc" -o "$1/store.o"
            ar rc "$1/libstore.a" "$1/store.o"
            rustc --edition 2024 "$1/node.rs" -L "$1" -l static=store -l "$CXXSTDLIB" \
                -o "$1/bin/weft-node"
            cc "$1/other.c" -o "$1/other"
        """
        succeed("bash", "-c", script, "-", self.work, env={"CXX": compiler})
        for name in set(setting("INSTALLED")) - {"weft-node"}:
            shutil.copy(self.work / "other", programs / name)
        self.archive = self.work / f"weft-{VERSION}-linux-{ARCH}.tar.gz"

    def pack(self, portable="1"):
        variables = {"SOURCE_DATE_EPOCH": "0", "PORTABLE": portable}
        return run("packaging/archive", self.work / "bin", self.work, env=variables)

    def assert_static_and_running(self, compiler):
        self.build(compiler, static=True)
        node = self.work / "bin/weft-node"
        self.assertNotRegex(succeed("nm", "--dynamic", node), "GLIBCXX|CXXABI|arc4random| _Z")
        succeed(node)

    def test_the_static_runtime_of_the_default_compiler_works(self):
        self.assert_static_and_running("c++")

    def test_a_node_with_the_static_runtime_is_packed(self):
        self.assert_static_and_running(SYSTEM_CXX)
        done = self.pack()
        # Only Debian 12 builds a portable archive. Elsewhere the C++ runtime must not be at fault.
        if succeed("getconf", "GNU_LIBC_VERSION").split()[1] != "2.36":
            self.assertNotRegex(done.stderr, "GLIBCXX|CXXABI|weft-node needs GLIBC_2.36")
            done = self.pack(portable="0")
        self.assertEqual(done.returncode, 0, done.stderr)
        with tarfile.open(self.archive) as archive:
            archive.extractall(self.work / "unpacked")
        [tree] = (self.work / "unpacked").iterdir()
        self.assertTrue((tree / "lib/weft/libcrypto.so.3").exists())
        succeed(tree / "bin/weft-node")

    def test_the_debian_package_depends_on_no_shared_runtime(self):
        self.build(SYSTEM_CXX, static=True)
        variables = {"SOURCE_DATE_EPOCH": "0", "MAINTAINER": "Test <test@example.com>"}
        succeed("packaging/deb", self.work / "bin", self.work, env=variables)
        [package] = self.work.glob("*.deb")
        depends = succeed("dpkg-deb", "--field", package, "Depends")
        self.assertIn("libgcc-s1", depends)
        self.assertNotIn("libstdc++", depends)

    def test_a_node_with_the_shared_runtime_is_not_packed(self):
        self.build(SYSTEM_CXX, static=False)
        self.assert_refused(
            self.pack(), "weft-node needs GLIBCXX_3.4.30 .*condition_variable::wait"
        )
        self.assertFalse(self.archive.exists())
        self.assertEqual(self.pack(portable="0").returncode, 0)
        self.assertTrue(self.archive.exists())
