#!/bin/bash
# build_release.sh TREE COMMIT DIR PROGRAM...: puts these programs of a released COMMIT into DIR/bin. libconclave.so counts as one.
# They are built once for all clones, into the user's cache, and again when a shared library that they load has changed.
set -euo pipefail
readonly tree=$1 release=$2 dir=$3 programs=("${@:4}")

fail() { printf 'build_release: %s\n' "$*" >&2; exit 1; }

commit=$(git -C "$tree" rev-parse --verify --quiet "$release^{commit}") ||
  fail "the history of $tree does not reach back to the release $release, which the upgrade tests run; fetch all of it (git fetch --unshallow)"
readonly commit cache=${XDG_CACHE_HOME:-$HOME/.cache}/conclave/releases/$commit
readonly cached=("${programs[@]/#/$cache/}") log=$cache/build.log

build() {
  source=$(mktemp -d)
  trap 'rm -rf "$source"' EXIT
  git -C "$tree" archive "$commit" | tar -C "$source" -x
  # With the release's own preset and layout, so that ccache finds what was compiled for it in any other tree.
  # Optimisation would take most of the time, and a compiler that is newer than the release has further warnings.
  local options=(-DCMAKE_BUILD_TYPE=None -DCMAKE_CXX_FLAGS="-Og -DNDEBUG" -DCONCLAVE_WERROR=OFF)
  (cd "$source" && cmake --preset release "${options[@]}" && cmake --build build --target "$@") >"$log" 2>&1 9>&- ||
    { tail -n 40 "$log" >&2; fail "$release does not build; the whole output is in $log"; }
  for program; do
    [[ $program = *.so ]] && folder=lib || folder=bin
    cp --remove-destination "$source/build/$folder/$program" "$cache"
    # The checksums cover the program too, so that an interrupted build does not count.
    ldd "$cache/$program" | awk '$2 == "=>" { print $3 }' | xargs sha256sum "$cache/$program" >"$cache/$program.sha256"
  done
}

mkdir -p "$cache" "$dir/bin"
exec 9>"$cache/lock"
flock 9  # another clone may be building the same release
missing=()
for program in "${programs[@]}"; do
  sha256sum --check --status "$cache/$program.sha256" 2>/dev/null || missing+=("$program")
done
[ "${#missing[@]}" = 0 ] || build "${missing[@]}"
cp --remove-destination "${cached[@]}" "$dir/bin"
