# ./dev demo: a rolling update of three pretend machines. dev.d/demo has the code.

verb_demo() {
  # Checked here too, so that a typo does not cost a build.
  [[ $# -eq 0 || $* == --keep ]] || { say "usage: ./dev demo [--keep]" >&2; exit 2; }
  build_quietly conclaved conclavectl locksmithd locksmithctl conclave-discovery conclave-scheduler
  PYTHONPATH=dev.d exec /usr/bin/python3 -B -m demo build/bin "$@"
}
