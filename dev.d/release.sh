# ./dev release: makes the runs of release_runs.txt that have not passed with their present inputs, so that a release can be resumed,
# and so that a commit repeats only the runs that it can affect.

# The results are in the repository, so that a release can go on in another clone, and its tag shows what it has passed.
readonly RELEASE_LOGS=build/release-runs RELEASE_RESULTS=dev.d/release_results
# The files that a run with these inputs does not read. They are given as exceptions, so that a new folder counts for every run.
declare -grA RELEASE_IGNORES=(
  [all]=""
  [programs]="*.md docs tests/*_test.py tests/arm64 tests/bench tests/chaos tests/fuzz tests/kubernetes tests/machines tests/project tests/simulation"
  [simulation]="*.md docs clients/go clients/js clients/python deploy tests/*.py"
)

release_runs() { grep '^[^#]' dev.d/release_runs.txt; }

# A result counts only for exactly what a commit has.
is_checked_out() { [ "$(git rev-parse HEAD)" = "$1" ] && [ -z "$(git status --porcelain -- . ":!$RELEASE_RESULTS")" ]; }

# key_of INPUTS COMMAND: a digest of the command, the committed files that it reads, and the versions of the compiler and libraries.
# The inputs are KIND[+FOLDER...], with the folders that the run reads although its kind ignores them.
key_of() {
  local ignored inputs
  IFS=+ read -ra inputs <<<"$1"
  read -ra ignored <<<"dev.d/release_runs.txt $RELEASE_RESULTS ${RELEASE_IGNORES[${inputs[0]}]}"
  {
    say "$2"
    git ls-files --stage -- . "${ignored[@]/#/:!}"
    [ ${#inputs[@]} = 1 ] || git ls-files --stage --error-unmatch -- "${inputs[@]:1}"
    dpkg-query --show "${BUILD_PACKAGES[@]}" 2>/dev/null || true
    "${CXX:-c++}" -dumpfullversion 2>/dev/null || true
  } | sha256sum | cut -d' ' -f1
}

# has_passed NAME INPUTS COMMAND
has_passed() { [[ $(cat "$RELEASE_RESULTS/$1.txt" 2>/dev/null) = "passed $(key_of "$2" "$3") "* ]]; }

# make_run NAME INPUTS COMMAND: records the outcome, the key, the commit and the seconds, and below them what the run skipped.
make_run() {
  local outcome=passed began=$SECONDS commit
  commit=$(git rev-parse HEAD)
  is_checked_out "$commit" || die "the tree has uncommitted changes; commit them first"
  say "running $1: $3 (its output is in $RELEASE_LOGS/$1.log)"
  say "interrupted - $commit 0" >"$RELEASE_RESULTS/$1.txt"
  # With CI=true, the tests that need a real MinIO or Kubernetes fail where they would be skipped.
  CI=true bash -ec "$3" </dev/null >"$RELEASE_LOGS/$1.log" 2>&1 || outcome=failed
  is_checked_out "$commit" || die "the tree has changed during $1, so its result does not count"
  # The run may have installed packages, so the key is taken after it.
  say "$outcome $(key_of "$2" "$3") $commit $((SECONDS - began))" >"$RELEASE_RESULTS/$1.txt"
  skips_in "$RELEASE_LOGS/$1.log" >>"$RELEASE_RESULTS/$1.txt"
}

# skips_in LOG: the list of summary.py, and the lines of tests that ran outside ctest.
skips_in() { awk '/^Skipped, wholly/ { listed = 1; next } !/^  / { listed = 0 } listed; /^[.sFE]*skipped[:,] / { print "  " $0 }' "$1" | sort -u; }

duration_of() { printf '%d min %02d s' "$(($1 / 60))" "$(($1 % 60))"; }

print_release_status() {
  local name inputs command outcome commit seconds missing=0 total=0
  while read -r name inputs command; do
    has_passed "$name" "$inputs" "$command" || missing=$((missing + 1))
    [ -f "$RELEASE_RESULTS/$name.txt" ] || { printf '%-14s not run\n' "$name"; continue; }
    read -r outcome _ commit seconds <"$RELEASE_RESULTS/$name.txt"
    [ "$outcome" != passed ] || has_passed "$name" "$inputs" "$command" || outcome=outdated
    printf '%-14s %-11s %12s  on %.8s\n' "$name" "$outcome" "$(duration_of "$seconds")" "$commit"
    tail -n +2 "$RELEASE_RESULTS/$name.txt"
    total=$((total + seconds))
  done < <(release_runs)
  say "These runs took $(duration_of "$total"). The indented lines, if any, are what they skipped."
  is_checked_out "$(git rev-parse HEAD)" || die "the tree has uncommitted changes, which no run has seen"
  [ "$missing" = 0 ] || die "$missing of the runs have not passed with their present inputs"
  say "All runs have passed for $(git rev-parse HEAD)."
}

verb_release() {
  local name inputs command
  for name; do
    [ "$*" = --status ] || grep -qxF -e "$name" <(release_runs | cut -d' ' -f1) || die "there is no run $name; ./dev release --status lists the runs"
  done
  mkdir -p "$RELEASE_LOGS" "$RELEASE_RESULTS"
  while read -r name inputs command; do
    [ -v "RELEASE_IGNORES[${inputs%%+*}]" ] || die "dev.d/release_runs.txt gives $name the inputs '$inputs'; there are: ${!RELEASE_IGNORES[*]}"
    if [[ " $* " = *" $name "* ]] || { [ $# = 0 ] && ! has_passed "$name" "$inputs" "$command"; }; then make_run "$name" "$inputs" "$command"; fi
  done < <(release_runs)
  print_release_status
}
