# ./dev chaos: the random test of the whole product, on real processes.

verb_chaos() {
  local commit
  commit=$(last_release)
  local release=$PWD/build/releases/$commit
  # The archive's WiredTiger, which the slow tests load, saves a second at each start of a member. OLDPWD is where ./dev was called.
  local chaos=(env -C "$OLDPWD" "PYTHONPATH=$PWD/clients/python/src:$PWD/tests/support:$PWD/tests/clients/scenarios:$PWD/tests" PYTHONDONTWRITEBYTECODE=1
    "CONCLAVE_LIBRARY=$PWD/build/lib/libconclave.so" "LD_LIBRARY_PATH=$PWD/build/test-libraries/wiredtiger/shared"
    /usr/bin/python3 "$PWD/tests/chaos/main.py" --build "$PWD/build" --release "$release/bin" "$@")
  install_packages python3
  [[ ! " $* " =~ \ (-h|--help|--print)\  ]] || exec "${chaos[@]}"
  "${chaos[@]}" --check-options  # before a build that can take long
  prepare_tests "the chaos test" -R '^chaos_' -FA '.*'
  [ -x "$release/bin/conclaved" ] || say "providing the last release; the first time, that takes as long as ./dev up" >&2
  provide_release "$commit" conclaved
  exec "${chaos[@]}"
}
