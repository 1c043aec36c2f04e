#!/bin/bash
# simulation_cache.sh TREE: a simulation is skipped only if the same program has passed with the same arguments.
set -euo pipefail
readonly tree=$1
# shellcheck source=/dev/null
. "$tree/tests/project/dev/fakes.sh"
cp /bin/sh program

# expect STATUS SCRIPT
expect() {
  local status=0
  XDG_CACHE_HOME=$PWD/cache "$tree/tests/simulation/unless_passed.sh" ./program -c "$2" >said 2>&1 || status=$?
  [ "$status" = "$1" ] || fail "'$2' ended with $status instead of $1"
}

expect 0 true
expect 77 true
expect 1 false
expect 1 false
echo >>program
expect 0 true
