#!/bin/bash
# find_mutants.sh PROGRAM SEEDS [BUG...]: runs the simulator with each planted bug until a seed finds it, and without a bug over that
# seed. Fails if a bug stays unfound, or if the seed fails without it.
set -uo pipefail
readonly PROGRAM=$1 SEEDS=$2 BOUND_SECONDS=1800
PAGE=$(dirname "${BASH_SOURCE[0]}")/../../docs/internals/simulation.md
readonly PAGE
bugs=("${@:3}")
[ ${#bugs[@]} -gt 0 ] || mapfile -t bugs < <(CONCLAVE_PLANT=list "$PROGRAM" --seeds 0 | sed -n 's/^bug //p')
[ ${#bugs[@]} -gt 0 ] || { echo "$PROGRAM has no planted bugs" >&2; exit 1; }
missed=0
miss() { printf '%-26s %s\n' "$name" "$1"; missed=$((missed + 1)); }
for name in "${bugs[@]}"; do
  # The table of the page names the world that finds each bug.
  world=$(awk -F ' *[|] *' -v bug="\`$name\`" '$2 ~ /^[a-z]+$/ && index($3, bug) { print $2 }' "$PAGE")
  [ -n "$world" ] || { miss "IS NOT IN THE TABLE OF docs/internals/simulation.md"; continue; }
  output=$(CONCLAVE_PLANT=$name timeout "$BOUND_SECONDS" "$PROGRAM" --world "$world" --seeds "$SEEDS" --until-failure 2>&1)
  status=$?
  [ "$status" != 0 ] || { miss "NOT FOUND in $SEEDS seeds"; continue; }
  [ "$status" = 1 ] || { miss "THE SIMULATOR CRASHED OR TIMED OUT (exit status $status)"; continue; }
  printf '%-26s found: %s\n' "$name" "$(grep -m 1 -oE 'seed [0-9]+ fails.*|an assertion fails.*' <<<"$output" | cut -c 1-150)"
  read -ra repeat <<<"$(grep -m 1 -oE 'repeat: .*' <<<"$output")"
  "$PROGRAM" "${repeat[@]:2}" >/dev/null || miss "BUT THAT SEED FAILS WITHOUT THE BUG, TOO"
done
[ "$missed" -eq 0 ]
