#!/bin/bash
# first_run.sh TREE: only the first ./dev test leaves programs to the test `build`, and a failure in either group of tests ends ./dev.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

fake ninja 'echo "$*" | awk "{ print \$NF }" >target'
dev_test || fail "it fails though builds and tests pass"
[ "$(cat target)" = before_tests ] || fail "the first run built $(cat target)"
dev_test || fail "the second run fails"
[ "$(cat target)" = all ] || fail "the second run built $(cat target)"

for group in '-L idle' '-LE idle'; do
  fake ctest "case \"\$*\" in *'$group') exit 8 ;; esac"
  if dev_test; then fail "a failure of ctest $group went unnoticed"; fi
done
