# ./dev release: makes the runs of release_runs.txt that have not passed on this commit, so that an interrupted release can be resumed.

readonly RELEASE_DIR=build/release-runs

release_runs() { grep '^[^#]' dev.d/release_runs.txt; }

# A result counts only for exactly what a commit has.
is_checked_out() { [ "$(git rev-parse HEAD)" = "$1" ] && [ -z "$(git status --porcelain)" ]; }

result_of() { cat "$RELEASE_DIR/$1" 2>/dev/null || say "not run"; }

# make_run COMMIT NAME COMMAND
make_run() {
  local result=passed
  is_checked_out "$1" || die "the tree has uncommitted changes; commit them first"
  say "running $2: $3 (its output is in $RELEASE_DIR/$2.log)"
  say "interrupted on $1" >"$RELEASE_DIR/$2"
  # With CI=true, the tests that need a real MinIO or Kubernetes fail where they would be skipped.
  CI=true bash -ec "$3" </dev/null >"$RELEASE_DIR/$2.log" 2>&1 || result=failed
  is_checked_out "$1" || die "the tree has changed during $2, so its result does not count"
  say "$result on $1" >"$RELEASE_DIR/$2"
}

verb_release() {
  local commit name command missing=0
  commit=$(git rev-parse HEAD)
  for name; do
    [ "$*" = --status ] || grep -qxF -e "$name" <(release_runs | cut -d' ' -f1) || die "there is no run $name; ./dev release --status lists the runs"
  done
  mkdir -p "$RELEASE_DIR"
  while read -r name command; do
    if [[ " $* " = *" $name "* || ($# = 0 && $(result_of "$name") != "passed on $commit") ]]; then make_run "$commit" "$name" "$command"; fi
  done < <(release_runs)
  while read -r name command; do
    printf '%-14s %s\n' "$name" "$(result_of "$name")"
    [ "$(result_of "$name")" = "passed on $commit" ] || missing=$((missing + 1))
  done < <(release_runs)
  [ "$missing" = 0 ] || die "$missing of the runs have not passed on $commit"
  say "All runs have passed on $commit."
}
