# ./dev test-kubernetes, test-machines and test-upgrade: the tests with a real control plane, with emulated machines, and with old programs.

readonly MACHINE_PACKAGES=(qemu-system-x86 qemu-utils mmdebstrap e2fsprogs iproute2 systemd haproxy prometheus)

# test-kubernetes [NUMBER|WORD...]   all of tests/kubernetes, or those tests of the chart
# test-kubernetes --up [MINUTES]     a stand-in cluster to try the chart in
# The scripts install Kubernetes, Helm and MinIO themselves (tests/kubernetes/standin/programs.py).
verb_test_kubernetes() {
  local script status scripts=(tests/kubernetes/*_test.py) failed=() skipped=()
  prepare_tests "the tests" -R '^kubernetes(_templates)?$'
  export PYTHONPATH=$PWD/tests/support:$PWD/tests PYTHONDONTWRITEBYTECODE=1
  [ "${1:-}" != --walk ] || exec /usr/bin/python3 tests/kubernetes/walk_test.py build/bin "${@:2}"
  [ "${1:-}" != --up ] || exec /usr/bin/python3 tests/kubernetes/up.py build/bin "${@:2}"
  [ $# = 0 ] || scripts=(tests/kubernetes/chart_test.py)
  for script in "${scripts[@]}"; do
    say "running $script"
    status=0
    timeout --foreground "$TEST_SECONDS" /usr/bin/python3 "$script" build/bin "$@" || status=$?
    case $status in
      0) ;;
      77) skipped+=("$script") ;;
      *) failed+=("$script") ;;
    esac
  done
  [ ${#skipped[@]} = 0 ] || say "skipped, for the reasons above: ${skipped[*]}"
  [ ${#failed[@]} = 0 ] || die "failed: ${failed[*]}"
  [ ${#skipped[@]} -lt ${#scripts[@]} ] || die "no test could run"
}

# test-machines [WORD...]: all of tests/machines, or the tests with one of these words in their names.
verb_test_machines() {
  [ "$(id -u)" = 0 ] || die "test-machines needs root, for the image and the network of its guests"
  install_packages "${MACHINE_PACKAGES[@]}"
  verb_package >/dev/null
  export PYTHONPATH=$PWD/tests/support PYTHONDONTWRITEBYTECODE=1
  exec /usr/bin/python3 tests/machines/run.py build "$@"
}

last_release() { sed -nE 's/^set\(latest_commit ([0-9a-f]+)\)$/\1/p' tests/cluster/upgrade/CMakeLists.txt; }

# provide_release COMMIT PROGRAM...: puts the last release's programs into build/releases/COMMIT/bin.
provide_release() {
  # shellcheck disable=SC2046  # a list of words
  install_packages $(dev.d/needs.py packages build <<<upgrade_latest_programs)
  tests/cluster/upgrade/build_release.sh . "$1" "$PWD/build/releases/$1" "${@:2}"
}

verb_test_upgrade() {
  local commit programs=(conclaved conclavectl locksmithd locksmithctl conclave-discovery conclave-scheduler libconclave.so)
  commit=$(last_release)
  [[ $# = 0 || $* = "$commit" ]] || die "test-upgrade tests only the upgrade from the last release, $commit"
  install_packages golang-go node
  build_quietly "${programs[@]}" cpp_driver
  export PYTHONPATH=$PWD/tests/support:$PWD/tests/clients/scenarios:$PWD/dev.d PYTHONDONTWRITEBYTECODE=1
  provide_release "$commit" "${programs[@]}"
  /usr/bin/python3 tests/cluster/upgrade/whole_fleet.py "$commit" "build/releases/$commit/bin" build/bin
}
