# ./dev sim: seeds of the simulated worlds, and the search for the planted bugs.

verb_sim() {
  if [ "${1:-}" = --mutants ]; then
    build_quietly conclave-sim-mutants
    exec tests/simulation/find_mutants.sh build/bin/conclave-sim-mutants 1000 "${@:2}"
  fi
  if [ "${1:-}" = --orders ]; then
    build_quietly conclave-sim-orders
    exec build/bin/conclave-sim-orders "${@:2}"
  fi
  build_quietly conclave-sim
  exec build/bin/conclave-sim "$@"
}
