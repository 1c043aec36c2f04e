# ./dev asan and ./dev tsan: the tests in a build with sanitizers.

# test_sanitized PRESET [PATTERN]
# Reports go to files, because a test does not see those of a process that it kills or expects to fail.
test_sanitized() {
  build_quietly conclave_shared  # without a sanitizer, for the tests that load it into Python
  end_step "building the client library for Python"
  # shellcheck disable=SC2034  # for build.sh and test.sh
  preset=$1 build_dir=build/$1 slowdown=4
  local reports
  reports=$(mktemp -d)
  chmod 1777 "$reports"  # some tests run programs as other users
  # Some tests preload a library, which then comes before the sanitizer's.
  export ASAN_OPTIONS="detect_stack_use_after_return=1 verify_asan_link_order=0 log_path=$reports/asan"
  export UBSAN_OPTIONS="print_stacktrace=1 log_path=$reports/ubsan"
  export LSAN_OPTIONS=print_suppressions=0  # or the list of those that were used would count as a report
  export TSAN_OPTIONS="halt_on_error=1 suppressions=$PWD/cmake/tsan.supp log_path=$reports/tsan"
  if [ $# -gt 1 ]; then run_matching "$2"; else run_quick; run_rest "$COMPUTING_JOBS"; fi
  rmdir "$reports" 2>/dev/null || { grep -rhE 'SUMMARY|runtime error' "$reports" | sort | uniq -c >&2; die "the sanitizer's reports are in $reports"; }
  summarize
}

verb_asan() { test_sanitized asan "$@"; }
verb_tsan() { test_sanitized tsan "$@"; }
