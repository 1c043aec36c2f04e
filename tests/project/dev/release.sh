#!/bin/bash
# release.sh TREE: ./dev release stops at the first failure, and then repeats only the failed test, with the same seed.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

fake git '[ "$1" != status ] || ! test -e uncommitted || echo " M dev"'
printf '%s\n' 'first echo first >>ran; echo "$CONCLAVE_SEED" >>seeds; echo "..skipped: no root"' \
  'tests echo "$CONCLAVE_SEED" >>seeds; ./dev test --release' 'last echo last >>ran; ! test -e last.fails' >dev.d/release_steps.txt

# expect STATUS RAN [OPTION]
expect() {
  local status=0
  : >ran
  PATH=$PWD/bin:$PATH ./dev release "${@:3}" >said 2>&1 || status=$?
  [ "$status / $(xargs <ran)" = "$1 / $2" ] || fail "expected $1 / $2, but saw $status / $(xargs <ran)"
}

touch release.fails
expect 1 'first release'
grep -q "^dev: the step tests failed with the seed $(head -n 1 seeds);" said || fail "it does not name the step and the seed"
mv release.fails long.fails
expect 1 'release long'
mv long.fails last.fails
expect 1 'long last'
rm last.fails
expect 0 last
grep -q 'skipped: no root' said || fail "it does not list what was skipped"
[ "$(sort -u seeds | wc -l)" = 1 ] || fail "the seed changed during a pass"

# A finished pass counts for nothing in the next one, and neither does one that --anew gives up.
touch last.fails
expect 1 'first release long last'
expect 1 'first release long last' --anew
[ "$(sort -u seeds | wc -l)" = 3 ] || fail "a new pass has no new seed"

expect 1 '' --status
touch uncommitted
expect 1 ''
grep -q 'uncommitted changes' said || fail "it does not say why it refuses"
rm uncommitted

# The simulation's failed seed runs first, and keeps the step from passing until it is mended.
mkdir build/bin
fake ../build/bin/conclave-sim 'echo "$1" >>ran; [ "$1" = --for ] || exec test -e mended; test -e mended || ! echo "  repeat: conclave-sim --world raft"'
grep '^seeds ' "$1/dev.d/release_steps.txt" >dev.d/release_steps.txt
expect 1 --for --anew
expect 1 --world
touch mended
expect 0 '--world --for'
