#!/usr/bin/env python3
"""oldest_compilers.py BIN_DIR [Quick|Libraries]: the client libraries work with the oldest compilers that docs/start/build.md names.

CI runs only Quick, which takes seconds. Libraries compiles everything once for each compiler, and is a run of ./dev release.
"""
import os
import pathlib
import platform
import re
import shlex
import shutil
import subprocess

from harness import Cluster, TestCase, main, require, skip

TREE = pathlib.Path(__file__).resolve().parents[3]
COMPILERS = ("g++-11", "clang++-14")
LAYERS = ("common/base", "common/posix", "common/protocol", "clients/cpp/core", "clients/cpp", "clients/testing", "recipes/core", "recipes")
# clang 14 cannot compile libstdc++'s views, nor the algorithms that return a subrange.
NEEDS_SUBRANGE = re.compile(r"\bviews::|\branges::(subrange|\w+_view|(stable_)?partition|remove(_if)?|unique|rotate|equal_range|search(_n)?|find_end)\b")
# The examples of 0.5.0 use every recipe, end by themselves, and must keep working.
RELEASE = "c11ee97a"


def run(*command: str | pathlib.Path, **variables: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=3600, env=os.environ | variables)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout[-5000:]}{done.stderr[-5000:]}"
    return done.stdout


class Quick(TestCase):
    def test_the_headers_compile(self) -> None:
        """Those of the inner layers too, because they have the templates on which the sources build."""
        folders = [TREE / layer / "include" for layer in LAYERS]
        headers = sorted(header.relative_to(folder) for folder in folders for header in folder.rglob("*.hpp"))
        self.assertIn(pathlib.Path("conclave/base/bytes.hpp"), headers)
        source = self.folder / "headers.cpp"
        source.write_text("".join(f"#include <{header}>\n" for header in headers))
        for compiler in COMPILERS:
            with self.subTest(compiler):
                run(compiler, "-std=c++20", "-fsyntax-only", *(f"-I{folder}" for folder in (*folders, self.programs.parent / "generated")), source)

    def test_the_sources_use_no_views(self) -> None:
        folders = (*LAYERS, "common/net", "clients/c", "recipes/reboot/core", "recipes/reboot/fleet")
        sources = {folder: [*(TREE / folder).glob("src/**/*.?pp"), *(TREE / folder).glob("include/**/*.hpp")] for folder in folders}
        self.assertTrue(all(sources.values()), sources)
        self.assertEqual([f"{source}: {found[0]}" for files in sources.values() for source in files for found in NEEDS_SUBRANGE.finditer(source.read_text())], [])


class Libraries(TestCase):
    def install(self, compiler: str, folder: pathlib.Path) -> None:
        run("cmake", "-S", TREE, "-B", folder / "build", "-G", "Ninja", "-DCONCLAVE_PROGRAMS=OFF", f"-DCMAKE_CXX_COMPILER={compiler}",
            "-DCMAKE_INSTALL_LIBDIR=lib")
        run("cmake", "--build", folder / "build")
        run("cmake", "--install", folder / "build", "--prefix", folder)

    def run_examples(self, compiler: str, folder: pathlib.Path) -> None:
        run("git", "-C", TREE, "archive", "-o", folder / "examples.tar", RELEASE, "clients/c/examples", "recipes/examples")
        run("tar", "-C", folder, "-xf", folder / "examples.tar")
        examples = [(["cc"], "conclave-c", source) for source in sorted(folder.glob("clients/c/examples/*.c"))]
        self.assertGreater(len(examples), 10)
        examples += [([compiler, "-std=c++20"], "conclave", folder / f"recipes/examples/{name}.cpp") for name in ("mutex", "work_queue")]
        for command, package, source in examples:
            flags = run("pkg-config", "--cflags", "--libs", package, PKG_CONFIG_PATH=str(folder / "lib/pkgconfig"))
            run(*command, source, *shlex.split(flags), "-o", folder / "example")
            with self.subTest(compiler=compiler, example=source.name), Cluster(self.programs, 1) as cluster:
                self.assertTrue(run("timeout", "120", folder / "example", cluster.endpoints(),
                                    LD_LIBRARY_PATH=str(folder / "lib"), CONCLAVED=str(self.programs / "conclaved")))

    def test_they_build_install_and_run_the_examples(self) -> None:
        for compiler in COMPILERS:
            with self.subTest(compiler):
                self.install(compiler, self.folder / compiler)
                self.run_examples(compiler, self.folder / compiler)


if __name__ == "__main__":
    if not all(map(shutil.which, COMPILERS)) and platform.freedesktop_os_release().get("VERSION_CODENAME") != "bookworm":
        skip(f"only Debian 12 has {' and '.join(COMPILERS)}")
    require(*COMPILERS)
    main()
