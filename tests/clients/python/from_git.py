#!/usr/bin/env python3
"""from_git.py BIN_DIR: pip builds the package from a Git URL, without build isolation and without the server's dependencies."""
import shutil

from harness import unit
from harness.checks import require_modules
from installed import PROJECT, Environment, run

TREE = PROJECT.parent.parent
BUILD_SECONDS = 3000  # beside other tests, and perhaps without a compiler cache
# With -Werror the commands equal those of the main build, so that ccache has every object already.
CMAKE_ARGS = ["-DCONCLAVE_WERROR=ON", *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("CLI11", "CURL", "Protobuf", "absl"))]


class FromGit(unit.TestCase):
    def repository(self):
        """Has what is not committed yet, and only the folders that the library needs."""
        copy = self.folder / "repository"
        listed = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "CMakeLists.txt", "cmake", "common", "clients",
                     "recipes", "deploy/debian", cwd=TREE).stdout
        for name in listed.split("\0"):
            if (TREE / name).is_file():
                (copy / name).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(TREE / name, copy / name)
        for words in (["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-m", "test"]):
            run("git", *words, cwd=copy, variables={"GIT_CONFIG_GLOBAL": "/dev/null"})
        return copy

    def test_the_example_runs(self):
        environment = Environment(self.folder / "venv")
        environment.install("--no-build-isolation", f"git+{self.repository().as_uri()}#subdirectory=clients/python",
                            variables={"CMAKE_ARGS": " ".join(CMAKE_ARGS)}, timeout=BUILD_SECONDS)
        environment.check_example(self.programs)


if __name__ == "__main__":
    require_modules(pip="python3-pip")
    unit.main()
