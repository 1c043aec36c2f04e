#!/bin/bash
# unless_passed.sh PROGRAM ARGUMENT...: runs a deterministic test, or reports a skip if exactly this test has passed before.
# A simulation depends only on its program and arguments, its shared libraries and the time zones.
set -euo pipefail
readonly passed=${XDG_CACHE_HOME:-$HOME/.cache}/conclave/simulations

digest=$({
  printf '%s\n' "${@:2}" "${TZ:-}"
  ldd "$1" | awk '$2 == "=>" { print $3 }' | xargs cat "$1" /usr/share/zoneinfo/tzdata.zi
} | sha256sum)
readonly record=$passed/${digest%% *}

if [ -e "$record" ]; then
  echo "skipped: the same program has passed with the same seeds; to run it again, delete $passed"
  exit 77
fi
"$@"
mkdir -p "$passed"
touch "$record"
