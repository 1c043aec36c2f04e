#!/bin/bash
# one_build.sh TREE: the build that ./dev test runs beside apt has ended before another begins, and its failure ends ./dev.
set -euo pipefail
scratch=$(mktemp -d)
readonly scratch
trap 'rm -rf "$scratch"' EXIT

fail() { printf '%s\n' "$*" "--- it said" "$(cat "$scratch/said")" >&2; exit 1; }
# fake NAME SCRIPT
fake() { printf '#!/bin/sh\n%s\n' "$2" >"$scratch/bin/$1" && chmod +x "$scratch/bin/$1"; }

ln -s "$1/dev" "$scratch/dev"
mkdir "$scratch/bin" "$scratch/build"
for name in dpkg-query apt-get cmake ctest; do fake "$name" true; done
fake id 'echo 0'
# Only the first build fails, which ./dev can know only if it has waited for it.
fake ninja 'echo build >>builds; [ "$(wc -l <builds)" -gt 1 ]'

if PATH=$scratch/bin:$PATH "$scratch/dev" test >"$scratch/said" 2>&1; then fail "the failed build went unnoticed"; fi
grep -q '^dev: the build failed' "$scratch/said" || fail "the cause is not named"
[ "$(wc -l <"$scratch/builds")" = 1 ] || fail "a second build began"
PATH=$scratch/bin:$PATH "$scratch/dev" test >"$scratch/said" 2>&1 || fail "it fails though the builds pass"
