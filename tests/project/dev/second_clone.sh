#!/bin/bash
# second_clone.sh TREE: a second clone finds in the compiler cache what the first one compiled, although its precompiled header is another file.
set -euo pipefail
readonly tree=$1 object=common/CMakeFiles/conclave_base.dir/Unity/unity_0_cxx.cxx.o
scratch=$(mktemp -d)
readonly scratch
trap 'rm -rf "$scratch"' EXIT
export CCACHE_DIR=$scratch/cache

fail() { printf '%s\n' "$*" >&2; exit 1; }
quietly() { "$@" >"$scratch/log" 2>&1 || { tail -n 40 "$scratch/log" >&2; fail "failed: $*"; }; }
hits() { ccache --print-stats | awk '/^(direct|preprocessed)_cache_hit/ { sum += $2 } END { print sum }'; }

# clone NAME: with what is not committed yet.
clone() {
  mkdir "$scratch/$1"
  git -C "$tree" ls-files -z --cached --others --exclude-standard | tar -C "$tree" -c --ignore-failed-read --null -T - | tar -C "$scratch/$1" -x
  cd "$scratch/$1"
  quietly cmake --preset release
}

clone first
# As in a tree that has been worked in, the header is precompiled over an older result.
quietly ninja -C build conclave_precompiled_layers
touch build/CMakeFiles/conclave_precompiled_layers.dir/cmake_pch.hxx
quietly ninja -C build "$object"

clone second
quietly ninja -C build conclave_precompiled_layers
before=$(hits)
quietly ninja -C build "$object"
[ "$(hits)" = $((before + 1)) ] || fail "the second clone compiled $object again"
