#!/usr/bin/env python3
"""oldest_compilers.py BIN_DIR: the client libraries work with the oldest compilers that docs/start/build.md names."""
import os
import pathlib
import shlex
import subprocess

from harness import Cluster, TestCase, main, require

TREE = pathlib.Path(__file__).resolve().parents[3]
CLANG = "clang++-22"


def run(*command: str | pathlib.Path, **variables: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3600, env=os.environ | variables)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout[-5000:]}{done.stderr[-5000:]}"
    return done.stdout


def clang() -> list[str]:
    """With the standard library of the default compiler, which need not be where clang looks."""
    return [CLANG, f"--gcc-install-dir={pathlib.Path(run('c++', '-print-libgcc-file-name').strip()).parent}"]


class Quick(TestCase):
    def test_the_installed_headers_are_valid_cpp23(self) -> None:
        run("cmake", "--install", self.programs.parent, "--prefix", self.folder, "--component", "development")
        include = self.folder / "include"
        headers = sorted(header.relative_to(include) for header in include.rglob("*.hpp"))
        self.assertIn(pathlib.Path("conclave/client.hpp"), headers)
        source = self.folder / "headers.cpp"
        source.write_text("".join(f"#include <{header}>\n" for header in headers))
        for compiler in (["c++"], clang()):
            with self.subTest(compiler[0]):
                run(*compiler, "-std=c++23", "-pedantic-errors", "-fsyntax-only", f"-I{include}", source)

    def test_an_older_compiler_is_refused_and_the_oldest_is_not(self) -> None:
        for name, version, refused in (("GNU", "15.3", True), ("GNU", "16.1", False), ("Clang", "21.1", True), ("Clang", "22.1", False)):
            with self.subTest(compiler=name, version=version):
                done = subprocess.run(["cmake", f"-DCMAKE_CXX_COMPILER_ID={name}", f"-DCMAKE_CXX_COMPILER_VERSION={version}", "-P",
                                       TREE / "cmake/compiler.cmake"], capture_output=True, text=True, timeout=600)
                self.assertEqual((done.returncode != 0, "needs GCC 16 or clang 22" in done.stderr), (refused, refused), done.stderr)


class Libraries(TestCase):
    def install(self, compiler: list[str], folder: pathlib.Path) -> None:
        run("cmake", "-S", TREE, "-B", folder / "build", "-G", "Ninja", "-DCONCLAVE_PROGRAMS=OFF", "-DCMAKE_INSTALL_LIBDIR=lib",
            CXX=shlex.join(compiler))
        run("cmake", "--build", folder / "build")
        run("cmake", "--install", folder / "build", "--prefix", folder)

    def run_examples(self, compiler: list[str], folder: pathlib.Path) -> None:
        examples = [(["cc"], "conclave-c", source) for source in sorted(TREE.glob("clients/c/examples/*.c"))
                    if source.name != "printer.c"]  # a service, which does not end
        self.assertGreater(len(examples), 10)
        examples += [([*compiler, "-std=c++23"], "conclave", TREE / f"recipes/examples/{name}.cpp") for name in ("mutex", "batches")]
        for command, package, source in examples:
            flags = run("pkg-config", "--cflags", "--libs", package, PKG_CONFIG_PATH=str(folder / "lib/pkgconfig"))
            run(*command, source, *shlex.split(flags), "-o", folder / "example")
            with self.subTest(example=source.name), Cluster(self.programs, 1) as cluster:
                self.assertTrue(run("timeout", "120", folder / "example", cluster.endpoints(),
                                    LD_LIBRARY_PATH=str(folder / "lib"), CONCLAVED=str(self.programs / "conclaved")))

    def test_they_build_install_and_run_the_examples(self) -> None:
        self.install(clang(), self.folder)
        self.run_examples(clang(), self.folder)


if __name__ == "__main__":
    require(CLANG)
    main()
