#!/bin/bash
# one_build.sh TREE: ./dev test waits for apt and for the build that runs beside it, and a failure of either ends ./dev.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

printf '%s\n' '[packages]' 'server: *' '[targets]' 'program: *' >tests/needs.txt
# Only the first build fails, which ./dev can know only if it has waited for it.
fake ninja 'case "$*" in *program) echo build >>builds; [ "$(wc -l <builds)" -gt 1 ] ;; esac'

if dev_test; then fail "the failed build went unnoticed"; fi
grep -q '^dev: the build failed' said || fail "the cause is not named"
[ "$(wc -l <builds)" = 1 ] || fail "a second build began"
[ ! -e ran ] || fail "tests ran although the build failed"
dev_test || fail "it fails though the builds pass"

fake ../dev.d/install.sh '[ "$*" != server ]'
if dev_test; then fail "the failed installation went unnoticed"; fi
grep -q '^dev: the packages could not be installed' said || fail "the cause is not named"
