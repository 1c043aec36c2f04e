#!/bin/bash
# arm64.sh TREE: ./dev builds WiredTiger on arm64 and only there, and never without its memory barriers.
set -euo pipefail
# shellcheck source=/dev/null
. "$1/tests/project/dev/fakes.sh"

dev() { PATH=$PWD/bin:$PATH ./dev "$@" >said 2>&1; }
mkdir -p deploy/archive
fake ../deploy/archive/build_libraries.py 'echo "$*" >>built'

dev build || fail "the build failed on x86-64"
grep -q libwiredtiger-dev installed && [ ! -e built ] || fail "x86-64 must use Debian's WiredTiger"
if dev package riscv64; then fail "an unknown architecture was accepted"; fi
grep -q "cannot build for 'riscv64'" said || fail "the architecture is not named"

rm installed build/build.ninja
fake dpkg 'echo arm64'
fake cmake 'grep -q wiredtiger built'
dev build || fail "WiredTiger was not built before CMake looked for it"
if grep -q libwiredtiger-dev installed; then fail "Debian has no such package for arm64"; fi
fake ../deploy/archive/build_libraries.py false
if dev build; then fail "the failed build of WiredTiger went unnoticed"; fi

mkdir -p src/btree
touch src/btree/row_srch.c
if bash -eu "$1/deploy/archive/recipes/wiredtiger.sh" >said 2>&1; then fail "the recipe accepted an unknown source"; fi
grep -q 'cannot patch WiredTiger' said || fail "the cause is not named"
