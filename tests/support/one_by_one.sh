#!/bin/bash
# one_by_one.sh [EMULATOR...] PROGRAM: each test of a Catch2 program in a process of its own; fails if one does, or if there are none.
set -euo pipefail
mapfile -t names < <("$@" --list-test-names-only || true)
ran=0
for name in "${names[@]}"; do
  [ -n "$name" ] || continue
  pattern=${name//,/\\,}
  "$@" "${pattern//[/\\[}" || { printf 'failed: %s\n' "$name" >&2; exit 1; }
  ran=$((ran + 1))
done
[ "$ran" -gt 0 ] || { printf '%s has no tests\n' "$*" >&2; exit 1; }
