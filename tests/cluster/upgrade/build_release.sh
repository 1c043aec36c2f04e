#!/bin/bash
# build_release.sh TREE COMMIT DIR PROGRAM...: builds these programs of a released COMMIT into DIR/bin, unless they are there.
set -euo pipefail
readonly tree=$1 commit=$2 dir=$3
readonly programs=("${@:4}") source=$dir/source log=$dir/build.log

fail() { printf 'build_release: %s\n' "$*" >&2; exit 1; }

mkdir -p "$dir"
# ./dev test starts this twice: early at idle priority, and again before the tests that need the programs.
exec 9>"$dir/lock"
flock 9
if (cd "$dir/bin" && ls "${programs[@]}") >/dev/null 2>&1; then exit 0; fi

git -C "$tree" cat-file -e "$commit^{commit}" 2>/dev/null ||
  fail "the history of $tree does not reach back to the release $commit, which the upgrade tests run; fetch all of it (git fetch --unshallow)"

rm -rf "$source" "$dir/new"
mkdir "$source" "$dir/new"
git -C "$tree" archive "$commit" | tar -C "$source" -x
# With the release's own preset and layout, so that ccache finds what was compiled for it in any other tree.
(cd "$source" && cmake --preset release && cmake --build build --target "${programs[@]}") >"$log" 2>&1 9>&- ||
  { tail -n 40 "$log" >&2; fail "$commit does not build; the whole output is in $log"; }
for program in "${programs[@]}"; do mv "$source/build/bin/$program" "$dir/new/"; done
rm -rf "${dir:?}/bin"
mv "$dir/new" "$dir/bin"
rm -rf "$source"
