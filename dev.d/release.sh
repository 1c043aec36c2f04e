# ./dev release: one pass through release_steps.txt. It stops at the first failure, and the next call goes on from there with the same seed.

# An unfinished pass has the file `seed` here. STEP.done marks a step that has passed, and STEP.passed lists the tests of a step that have.
readonly RELEASE_PASS=build/release-pass

# A simulation that runs for a fixed time may not get as far as the seed that failed last time.
repeat_failed_seeds() { sed -n 's/^ *repeat: conclave-sim //p' "$RELEASE_PASS/seeds.log" | sort -u | xargs -r -L 1 ./dev sim; }

# run_step NAME COMMAND
run_step() {
  local began=$SECONDS step=$RELEASE_PASS/$1
  say "$1: running; the output is in $step.log"
  touch "$step.passed"
  # With CI=true, the tests that need a real MinIO or Kubernetes fail where they would be skipped.
  if ! (export CI=true CONCLAVE_PASSED_TESTS=$PWD/$step.passed; eval "$2") </dev/null >>"$step.log" 2>&1; then
    tail -n 30 "$step.log" >&2
    die "the step $1 failed with the seed $CONCLAVE_SEED; commit a fix, and run ./dev release again to go on from here"
  fi
  touch "$step.done"
  say "$1: passed in $(((SECONDS - began) / 60)) min $(((SECONDS - began) % 60)) s"
}

# skips_in LOG...: the lists of summary.py, and the lines of tests that ran outside ctest.
skips_in() { awk '/^Skipped, wholly/ { listed = 1; next } !/^  / { listed = 0 } listed; /^[.sFE]*skipped[:,] / { print "  " $0 }' "$@" | sort -u; }

verb_release() {
  local name command skips
  [[ $# = 0 || $* = --anew ]] || die "usage: ./dev release [--anew]"
  [ -z "$(git status --porcelain)" ] || die "the tree has uncommitted changes, which the tests that clone it would miss; commit them first"
  if [ $# = 0 ] && [ -s "$RELEASE_PASS/seed" ]; then
    say "going on with the pass that began on $(date -r "$RELEASE_PASS/seed" '+%F at %R'); ./dev release --anew begins another"
  else
    rm -rf "$RELEASE_PASS"
    mkdir -p "$RELEASE_PASS"
    shuf -i 1-999999999 -n 1 >"$RELEASE_PASS/seed"
  fi
  CONCLAVE_SEED=$(<"$RELEASE_PASS/seed")
  export CONCLAVE_SEED
  while read -r name command; do
    [ -e "$RELEASE_PASS/$name.done" ] || run_step "$name" "$command"
  done < <(grep '^[^#]' dev.d/release_steps.txt)
  rm "$RELEASE_PASS/seed"
  skips=$(skips_in "$RELEASE_PASS"/*.log)
  [ -z "$skips" ] || say "Skipped, wholly or in part:"$'\n'"$skips"
  say "All steps have passed, the last one for commit $(git rev-parse --short HEAD)."
}
