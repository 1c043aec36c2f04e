#!/bin/bash
# release_cache.sh TREE: an old release is built once for all clones, and again if the cached programs will not do.
set -euo pipefail
readonly tree=$1
# shellcheck source=/dev/null
. "$tree/tests/project/dev/fakes.sh"
export XDG_CACHE_HOME=$PWD/cache LD_LIBRARY_PATH=$PWD/lib

mkdir lib
cp "$(ldd /bin/ls | awk '/libselinux/ { print $3 }')" lib
fake cmake "[ \$1 != --build ] || { echo >>$PWD/builds; mkdir -p build/bin; cp /bin/ls build/bin/one; cp /bin/ls build/bin/two; }"

# expect BUILDS_SO_FAR DIR PROGRAM...
expect() {
  PATH=$PWD/bin:$PATH "$tree/tests/cluster/upgrade/build_release.sh" "$tree" HEAD "${@:2}" >said 2>&1 || fail "$2: it failed"
  cmp /bin/ls "$2/bin/$3" || fail "$2: the program is wrong"
  [ "$(wc -l <builds)" = "$1" ] || fail "$2: $(wc -l <builds) builds instead of $1"
}

expect 1 first_clone one
expect 1 second_clone one
expect 2 another_program two one
echo >>lib/libselinux.so.1
expect 3 changed_library one
truncate --size 100 cache/conclave/releases/*/one
expect 4 damaged_program one
