#!/usr/bin/env python3
"""wheel_test.py BIN_DIR: the wheel that ./dev package makes, installed in a new virtual environment, and its pytest fixtures."""
import base64
import csv
import hashlib
import importlib
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest.mock
import zipfile

from harness import Cluster, unit
from harness.certificates import Certificates
from harness.checks import require_modules
from installed import PROJECT, Environment, readme_block, run

BACKEND = PROJECT / "tools/build_backend.py"
BUILD_WHEEL = PROJECT.parents[1] / "deploy/archive/build_wheel.py"
LIBRARY = os.environ["CONCLAVE_LIBRARY"]
USES_FIXTURES = """
import os
import pathlib
import pytest

def test_one(conclave_cluster, conclave_client):
    assert "," not in conclave_cluster.endpoints
    conclave_client.put("greeting", "hello")

@pytest.fixture(autouse=True)
def elsewhere(monkeypatch):
    monkeypatch.chdir("/")

def test_the_next_cluster_is_new(conclave_client):
    assert conclave_client.get("greeting") is None
    assert len(list(pathlib.Path(os.environ["TMPDIR"]).glob("conclave-test-*"))) == 1
"""
USES_TLS = """
import os, sys
os.environ["SSL_CERT_FILE"] = sys.argv[1]

def with_python():
    import ssl, urllib.request
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_default_certs()
    print(urllib.request.urlopen(sys.argv[2] + "/version", timeout=60, context=context).status)

def with_conclave():
    import conclave
    with conclave.Client(sys.argv[3]) as client:
        client.put("greeting", "hello")
        print(client.get("greeting").value.decode())
"""


class Wheel(unit.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="conclave-")))
        cls.wheel = pathlib.Path(run(BUILD_WHEEL, cls.programs.parent, folder / "wheels").stdout.strip())
        cls.environment = Environment(folder / "venv")
        cls.environment.install(cls.wheel)

    def pytest(self, source, *arguments, code=0, **variables):
        """Debian's pytest, which finds the installed package on its path."""
        (self.folder / "test_user.py").write_text(source)
        variables = {"PYTHONPATH": self.environment.site_packages, "TMPDIR": self.folder, **variables}
        return run(sys.executable, "-m", "pytest", "-q", "--strict-markers", *arguments, cwd=self.folder, code=code, variables=variables).stdout

    def test_the_example_runs_with_the_library_of_the_wheel(self):
        self.environment.check_example(self.programs)

    def test_name_and_metadata_are_true(self):
        version = run(self.programs / "conclaved", "--version").stdout.split()[-1]
        symbols = run("objdump", "-T", self.environment.site_packages / "conclave/libconclave.so").stdout
        needed = max(int(minor) for minor in re.findall(r"GLIBC_2\.(\d+)", symbols))
        # Since 2.38, glibc's headers replace strtol and its relatives with new functions.
        self.assertLessEqual(needed, 38 if "__isoc23_" in symbols else 34)
        tag = f"py3-none-manylinux_2_{needed}_{os.uname().machine}"
        self.assertEqual(self.wheel.name, f"conclave_client-{version}-{tag}.whl")
        self.assertIn(f"Tag: {tag}\n", next(self.environment.site_packages.glob("*.dist-info/WHEEL")).read_text())
        shown = self.environment.python("import conclave, importlib.metadata as m\n"
                                        "print(conclave.__version__, m.version('conclave-client'), m.requires('conclave-client'))")
        self.assertEqual(shown, f"{version} {version} None\n")

    def test_it_has_the_whole_package_and_a_stripped_library(self):
        with zipfile.ZipFile(self.wheel) as archive:
            files = {name: archive.read(name) for name in archive.namelist()}
        sources = {path.relative_to(PROJECT / "src").as_posix() for path in (PROJECT / "src").rglob("*") if path.is_file() and path.suffix != ".pyc"}
        self.assertIn("conclave/py.typed", sources)
        self.assertEqual({name for name in files if ".dist-info/" not in name}, sources | {"conclave/libconclave.so"})
        record = next(name for name in files if name.endswith("/RECORD"))
        rows = {name: (digest, size) for name, digest, size in csv.reader(files.pop(record).decode().splitlines())}
        self.assertEqual(rows.pop(record), ("", ""))
        self.assertEqual(rows, {name: ("sha256=" + base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("="), str(len(data)))
                                for name, data in files.items()})
        elf = run("readelf", "--sections", "--dynamic", self.environment.site_packages / "conclave/libconclave.so").stdout
        self.assertIn(".dynsym", elf)
        self.assertNotRegex(elf, r"\.symtab|RPATH|RUNPATH")

    def test_it_exports_only_the_c_api(self):
        exported = [run("nm", "--dynamic", "--defined-only", "--just-symbols", library).stdout
                    for library in (LIBRARY, self.environment.site_packages / "conclave/libconclave.so")]
        self.assertEqual(*exported)

    def test_it_has_the_licences_of_what_it_contains(self):
        info, = self.environment.site_packages.glob("*.dist-info")
        listed = dict(line.split() for line in (info / "libraries.txt").read_text().splitlines()[1:])
        self.assertLessEqual({"asio", "flatbuffers", "gcc", "nlohmann-json3", "openssl"}, {re.sub(r"-\d+$", "", name) for name in listed})
        library = (self.environment.site_packages / "conclave/libconclave.so").read_bytes()
        self.assertTrue(listed["openssl"].split("-")[0].encode() in library, listed)
        for name in (*listed, "common-licenses/Apache-2.0"):
            self.assertIn("copyright", (info / "licenses" / name).read_text().lower())

    def test_tls_works_beside_the_openssl_of_the_machine(self):
        files = Certificates(self.folder, "member")
        cluster = self.own(Cluster(self.programs, 1, [f"--cert-file={files.certificate('member')}", f"--key-file={files.key('member')}"]))
        cluster.tls = files.client_context()
        cluster.start()

        def output(steps, **variables):
            return run(self.environment.interpreter, "-IBc", USES_TLS + steps, files.ca, cluster[0].url, "https://" + cluster.endpoints(),
                       variables=variables).stdout.split()

        # With RTLD_GLOBAL, the machine's OpenSSL would replace each function that the wheel's library does not keep to itself.
        self.assertEqual(output("sys.setdlopenflags(os.RTLD_NOW | os.RTLD_GLOBAL); with_python(); with_conclave(); with_python()"), ["200", "hello", "200"])
        self.assertEqual(output("with_conclave(); assert '_ssl' not in sys.modules; with_python(); with_conclave()"), ["hello", "200", "hello"])
        (self.folder / "openssl.cnf").write_text("openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n")
        self.assertEqual(output("with_conclave()", OPENSSL_CONF=self.folder / "openssl.cnf"), ["hello"])

    def test_pytest_gives_each_test_a_new_cluster(self):
        (self.folder / "server").symlink_to(self.programs / "conclaved")
        # The developer's variables, which are for another cluster, must not reach the fixtures.
        output = self.pytest(readme_block(1) + USES_FIXTURES, "--conclaved=./server", CONCLAVED="/missing", CONCLAVE_USER="someone",
                             CONCLAVE_CONNECTION="/missing", CONCLAVE_CACERT="/missing")
        self.assertIn("3 passed", output)
        self.assertEqual(list(self.folder.glob("conclave-test-*")), [])

    def test_pytest_fails_only_the_tests_that_need_a_missing_server(self):
        output = self.pytest("def test_a(conclave_client): pass\ndef test_b(): pass\n", code=1, PATH=self.folder)
        self.assertRegex(output, "'conclaved' is not in PATH; install .*conclave-server.*CONCLAVED.*--conclaved")
        self.assertIn("1 passed, 1 error", output)


class Backend(unit.TestCase):
    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.object(sys, "path", [str(BACKEND.parent), *sys.path]))
        self.backend = importlib.import_module(BACKEND.stem)

    def refusal(self, **variables):
        with unittest.mock.patch.dict(os.environ, variables), unittest.mock.patch.object(self.backend, "TREE", self.folder), \
                self.assertRaises(SystemExit) as raised:
            self.backend.build_wheel(str(self.folder / "wheels"))
        return str(raised.exception)

    def test_it_names_the_missing_debian_packages_as_the_readme_does(self):
        shutil.copy(self.backend.TREE / "CMakeLists.txt", self.folder)
        self.assertIn("apt install g++ binutils cmake ninja-build flatbuffers-compiler\n", self.refusal(PATH=str(self.folder)))
        with unittest.mock.patch.object(self.backend, "INCLUDE_DIRECTORY", self.folder):
            named = set(self.refusal(PATH=str(self.folder)).split("apt install")[1].split())
        listed = set(re.search(r"apt install (.*\\\n.*)", (PROJECT / "README.md").read_text())[1].split())
        self.assertEqual(named - {"binutils"}, listed - {"git", "\\"})  # g++ brings binutils
        self.assertEqual([path.name for path in self.folder.iterdir()], ["CMakeLists.txt"])

    def test_it_refuses_a_copy_without_the_sources_of_the_library(self):
        self.assertIn("not inside a checkout of conclave", self.refusal())


class Refusals(unit.TestCase):
    def refusal(self, library):
        (self.folder / "static/lib").mkdir(parents=True)
        (self.folder / "static/lib/libconclave-wheel.so").symlink_to(library)
        error = run(BUILD_WHEEL, self.folder, self.folder / "wheels", code=1).stderr
        self.assertFalse((self.folder / "wheels").exists())
        return error

    def test_a_library_that_needs_the_openssl_of_the_machine(self):
        self.assertIn("needs libcrypto.so.3, libssl.so.3,", self.refusal(LIBRARY))

    def test_a_library_that_needs_one_particular_glibc(self):
        self.assertIn("GLIBC_PRIVATE", self.refusal(run("cc", "-print-file-name=libm.so.6").stdout.strip()))

    def test_a_file_that_is_no_library(self):
        self.assertIn("Not an ELF file", self.refusal(BACKEND))

    def test_a_missing_library(self):
        self.assertIn("build the target static_wheel_library", self.refusal("missing"))


if __name__ == "__main__":
    require_modules(pip="python3-pip", pytest="python3-pytest")
    unit.main()
