#!/usr/bin/python3 -B
"""link.py STATIC_DIR COMMAND...: runs CMake's link command with a static library in the place of each shared one.

CMake's imported targets name shared libraries, and a layer cannot have a second set of them without being compiled again.
STATIC_DIR/PROGRAM.inputs gets the libraries that the linker used, from which the list of libraries and licences is made.
"""
import os
import pathlib
import re
import subprocess
import sys

# Only a shared library knows what it needs itself. These are for libcurl, libsystemd and Debian 13's libcrypto.
INDIRECT = ["-lnghttp2", "-lssl", "-lcrypto", "-lcap", "-lz", "-lzstd"]
# glibc warns of each function that could load a module. runtime/start.cpp prevents that.
EXPECTED_WARNING = re.compile(r"(.*: in function .*\n)?.*warning: Using '\w+' in statically linked applications.*\n")


def main(static: pathlib.Path, compiler: str, *words: str) -> int:
    built = [f"-L{folder}" for folder in (static, *sorted(static.glob("libraries/*/lib")))]
    replaced = [re.sub(r"^[^-].*/lib([^/]+)\.so[.\d]*$", r"-l\1", word) for word in words]
    # Given twice, --trace also prints the members that are taken from each library, as "(LIBRARY)MEMBER".
    done = subprocess.run([compiler, *built, "-Wl,--trace,--trace,--start-group", *replaced, *INDIRECT, "-Wl,--end-group"],
                          capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"})
    sys.stderr.write(EXPECTED_WARNING.sub("", done.stderr))
    used = {os.path.realpath(library) for library in set(re.findall(r"^\((.*\.a)\)", done.stdout, re.MULTILINE))}
    program = pathlib.Path(words[words.index("-o") + 1]).name.removesuffix("_static")
    (static / f"{program}.inputs").write_text("".join(f"{library}\n" for library in sorted(used)))
    return done.returncode


if __name__ == "__main__":
    sys.exit(main(pathlib.Path(sys.argv[1]), *sys.argv[2:]))
