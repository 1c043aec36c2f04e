# ./dev test: selects tests by the labels of cmake/tests.cmake, provides what tests/needs.txt lists for them, and runs them.
# shellcheck disable=SC2154  # build.sh sets build_dir

# Tests that bound time run alone (RUN_SERIAL). The others wait more than they compute, so three fit on two processors.
readonly TEST_JOBS=3 TEST_SECONDS=7200
readonly QUICK_LABELS='unit|smoke'

slowdown=1
results=()  # a JUnit file for each group of tests that was started
test_status=0

# list_tests [SELECTION...]: a selection consists of options of ctest.
list_tests() {
  build_quietly build.ninja >&2
  ctest --test-dir "$build_dir" --show-only "$@" | sed -nE 's/^ *Test +#[0-9]+: //p'
}

# prepare_tests SELECTION...: installs and builds what these tests need.
prepare_tests() {
  local names packages targets installer
  names=$(list_tests "$@")
  [ -n "$names" ] || die "no test has a matching name, or the pattern is no valid regular expression; ./dev test --list prints the names"
  packages=$(dev.d/needs.py packages "$build_dir" <<<"$names")
  targets=$(dev.d/needs.py targets "$build_dir" <<<"$names")
  # shellcheck disable=SC2086  # lists of words
  if [ "$(id -u)" = 0 ]; then
    # apt uses one processor, so the build runs beside it. sudo could not ask for a password there.
    install_packages $packages &
    installer=$!
    (compile build.ninja $targets) || { wait "$installer"; exit 1; }
    wait "$installer"
  else
    install_packages $packages
    compile build.ninja $targets
  fi
}

# begin_group NAME: sets `ctest` to the command that runs a group of tests and records the results.
begin_group() {
  results+=("$PWD/$build_dir/$1-tests.xml")
  rm -f "${results[-1]}"
  # summary.py finds the reasons for skips in the output of the tests, of which ctest keeps 1 KiB by default.
  ctest=(ctest --test-dir "$build_dir" --parallel "$TEST_JOBS" --timeout 600 --output-on-failure --no-tests=error --no-label-summary
    --test-output-size-passed 300000 --output-junit "${results[-1]}")
}

# run_group NAME SELECTION...
run_group() {
  begin_group "$1"
  timeout --foreground "$((TEST_SECONDS * slowdown))" "${ctest[@]}" "${@:2}" || test_status=$?
}

# run_all_except LABELS: the tests with the label idle use the time that the others spend waiting.
run_all_except() {
  local log=$build_dir/idle-tests.log
  begin_group idle
  timeout "$((TEST_SECONDS * slowdown))" "${ctest[@]}" -LE "$1" -L idle >"$log" 2>&1 &
  trap 'kill "$!" 2>/dev/null' EXIT
  run_group slow -LE "$1|idle"
  say "waiting for the tests that ran beside these"
  wait "$!" || test_status=$?
  trap - EXIT
  cat "$log"
}

run_quick() {
  prepare_tests -L "$QUICK_LABELS"
  say "== unit tests, property tests and the simulation"
  run_group unit -L unit
  say "== short tests on three real members"
  run_group smoke -L smoke
}

run_rest() {
  prepare_tests -LE "$QUICK_LABELS"
  say "== the slow tests"
  run_all_except "$QUICK_LABELS"
}

# summarize [LAST_LINE]: ends ./dev with the result of all groups.
summarize() {
  dev.d/summary.py "${results[@]}" || test_status=$?
  [ $# = 0 ] || say "$1"
  exit "$test_status"
}

verb_test() {
  [ $# -le 1 ] || die "test takes one option or one pattern; to run several tests, join their names: ./dev test 'raft|mvcc'"
  case ${1:-} in
    '')
      run_quick
      summarize "./dev test --all adds $(list_tests -LE "$QUICK_LABELS" | wc -l) slow tests (faults, etcd's tools, a browser, upgrades, lint): about an hour and 400 more packages" ;;
    --all) run_quick; run_rest; summarize ;;
    --rest) run_rest; summarize ;;
    --list) list_tests ;;
    -h | --help) grep '^  test ' dev.d/help.txt ;;
    -*) die "test has no option $1; it takes --all, --rest, --list or a pattern" ;;
    *) prepare_tests -R "$1"; run_group matching -R "$1"; summarize ;;
  esac
}
