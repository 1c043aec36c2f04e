#!/bin/bash
# one_build.sh TREE: the build that ./dev test runs beside apt has ended before another begins, and its failure ends ./dev.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

# Only the first build fails, which ./dev can know only if it has waited for it.
fake ninja 'echo build >>builds; [ "$(wc -l <builds)" -gt 1 ]'

if dev_test; then fail "the failed build went unnoticed"; fi
grep -q '^dev: the build failed' said || fail "the cause is not named"
[ "$(wc -l <builds)" = 1 ] || fail "a second build began"
dev_test || fail "it fails though the builds pass"
