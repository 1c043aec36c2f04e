# ./dev test: selects tests by the labels of cmake/tests.cmake, provides what tests/needs.txt lists for them, and runs them.
# shellcheck disable=SC2154  # build.sh sets build_dir

# The slow tests wait much of their time, and six of them keep two processors busy. The quick suite and the idle tests mostly compute.
readonly WAITING_JOBS=6 COMPUTING_JOBS=3 TEST_SECONDS=7200
readonly QUICK_LABELS='unit|smoke'
readonly NOT_SLOW="$QUICK_LABELS|release"

slowdown=1
results=()  # a JUnit file for each group of tests that was started
test_status=0
steps=() step_began=0
# ./dev release names a file that lists the tests which have passed. The tests of ./dev must not inherit it.
readonly PASSED_TESTS=${CONCLAVE_PASSED_TESTS:-}
unset CONCLAVE_PASSED_TESTS

# end_step NAME: notes for the summary how long it took since the step before.
end_step() {
  steps+=(--step "$((SECONDS - step_began))" "$1")
  step_began=$SECONDS
}

# list_tests [SELECTION...]: a selection consists of options of ctest.
list_tests() {
  build_quietly build.ninja >&2
  ctest --test-dir "$build_dir" --show-only "$@" | sed -nE 's/^ *Test +#[0-9]+: //p'
}

# prepare_tests DESCRIPTION SELECTION...: installs and builds what these tests need.
prepare_tests() {
  local names packages targets installer
  build_quietly build.ninja
  end_step "installing the compiler and libraries, and configuring"
  names=$(list_tests "${@:2}")
  [ -n "$names" ] || die "no test has a matching name, or the pattern is no valid regular expression; ./dev test --list prints the names"
  names=$(comm -23 <(sort <<<"$names") <(list_tests -L skipped | sort))
  packages=$(dev.d/needs.py packages "$build_dir" <<<"$names")
  targets=$(dev.d/needs.py targets "$build_dir" <<<"$names")
  # The build itself needs these, so they cannot be installed beside it.
  [[ ! $targets =~ static_(programs|wheel_library) ]] || install_packages "${STATIC_PACKAGES[@]}"
  [[ $targets != *archive_wiredtiger* ]] || install_packages dpkg-dev
  # shellcheck disable=SC2086  # lists of words
  if [ "$(id -u)" = 0 ]; then
    # apt uses one processor, so the build runs beside it. sudo could not ask for a password there.
    install_packages $packages &
    installer=$!
    (compile build.ninja $targets) || { wait "$installer"; exit 1; }
    end_step "building $1"
    wait "$installer"
    end_step "installing packages for $1, after the build"
  else
    install_packages $packages
    end_step "installing packages for $1"
    compile build.ninja $targets
    end_step "building $1"
  fi
}

# begin_group NAME JOBS: sets `ctest` to the command that runs a group of tests and records the results.
begin_group() {
  results+=("$PWD/$build_dir/$1-tests.xml")
  rm -f "${results[-1]}"
  # summary.py finds the reasons for skips in the output of the tests, of which ctest keeps 1 KiB by default.
  ctest=(ctest --test-dir "$build_dir" --parallel "$2" --timeout 600 --output-on-failure --no-tests=error --no-label-summary
    --test-output-size-passed 300000 --output-junit "${results[-1]}")
  [ -z "$PASSED_TESTS" ] || ctest=("${ctest[@]/#--no-tests=error/--no-tests=ignore}" --stop-on-failure --exclude-from-file "$PASSED_TESTS")
}

# run_group NAME JOBS SELECTION...
run_group() {
  begin_group "$1" "$2"
  timeout --foreground "$((TEST_SECONDS * slowdown))" "${ctest[@]}" "${@:3}" || test_status=$?
  end_step "the group of tests \"$1\""
}

# run_rest JOBS: the tests with the label idle use the time that the others spend waiting. They start no member and flush no
# file, so they may go on beside the tests with the label alone.
run_rest() {
  local log=$build_dir/idle-tests.log
  prepare_tests "the slow tests" -LE "$NOT_SLOW"
  say "== the slow tests"
  begin_group idle "$COMPUTING_JOBS"
  timeout "$((TEST_SECONDS * slowdown))" "${ctest[@]}" -L idle -LE release >"$log" 2>&1 &
  trap 'kill "$!" 2>/dev/null' EXIT
  run_group slow "$1" -LE "$NOT_SLOW|idle|alone"
  say "== the tests that run alone"
  run_group alone 1 -L alone -LE release
  say "== the idle tests, which ran beside these; waiting for their end"
  wait "$!" || test_status=$?
  trap - EXIT
  cat "$log"
  end_step "the rest of the group \"idle\""
}

# The smoke tests need only the product, so their results come minutes before the unit tests are compiled.
run_quick() {
  prepare_tests "the smoke tests" -L smoke
  say "== short tests on three real members"
  run_group smoke "$COMPUTING_JOBS" -L smoke
  prepare_tests "the unit tests" -L unit
  say "== unit tests and property tests"
  run_group unit "$COMPUTING_JOBS" -L unit
}

run_release_tests() {
  prepare_tests "the tests of a release" -L release
  run_group release "$WAITING_JOBS" -L release
}

run_matching() {
  prepare_tests "the tests" -R "$1"
  run_group matching "$COMPUTING_JOBS" -R "$1"
}

# summarize [LAST_LINE]: ends ./dev with the result of all groups.
summarize() {
  dev.d/summary.py --verb "${preset/release/test}" ${PASSED_TESTS:+--passed "$PASSED_TESTS"} "${steps[@]}" "${results[@]}" || test_status=$?
  [ $# = 0 ] || say "$1"
  exit "$test_status"
}

verb_test() {
  [ $# -le 1 ] || die "test takes one option or one pattern; to run several tests, join their names: ./dev test 'raft|mvcc'"
  case ${1:-} in
    '')
      run_quick
      summarize "./dev test --all adds $(list_tests -LE "$NOT_SLOW" | wc -l) slow tests (faults, the simulation, etcd's tools, a browser, lint): about half an hour and hundreds of packages" ;;
    --all) run_quick; run_rest "$WAITING_JOBS"; summarize ;;
    --rest) run_rest "$WAITING_JOBS"; summarize ;;
    --release) run_release_tests; summarize ;;
    --list) list_tests ;;
    -h | --help) grep '^  test ' dev.d/help.txt ;;
    -*) die "test has no option $1; it takes --all, --rest, --release, --list or a pattern" ;;
    *) run_matching "$1"; summarize ;;
  esac
}
