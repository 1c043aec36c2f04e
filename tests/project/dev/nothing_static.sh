#!/bin/bash
# nothing_static.sh BUILD_DIR: the targets of ./dev up, build and test need none of the archive's tools, which download and compile libraries.
set -euo pipefail
cd "$1"

needs_archive_tools() {
  local commands
  commands=$(ninja -t commands "$@") || exit 1
  grep -qE 'deploy/archive/\w+\.py|static_wheel_library' <<<"$commands"
}

needs_archive_tools static_programs || { echo "this test no longer recognises the static build" >&2; exit 1; }
# ./dev asks for programs by their names, which a static twin could take over.
programs=$(/usr/bin/python3 -c 'import json; print(*json.load(open("static/build.json"))["programs"].split(";"))')
for target in all conclave_shared $programs; do
  if needs_archive_tools "$target"; then echo "the target $target builds static programs or libraries" >&2; exit 1; fi
done
