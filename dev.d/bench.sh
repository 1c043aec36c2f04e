# ./dev bench: installs and builds what a benchmark needs, and starts it. help.txt lists the benchmarks.

readonly PEER_PACKAGES=(etcd-server golang-go golang-etcd-server-dev zookeeper libzookeeper-java default-jdk-headless)

verb_bench() {
  export PYTHONPATH=$PWD/tests/support:$PWD/tests PYTHONDONTWRITEBYTECODE=1
  case ${1:-} in
    run)
      build_quietly conclave-bench
      exec build/bin/conclave-bench "${@:2}" ;;
    micro)
      install_packages "${BUILD_PACKAGES[@]}" libbenchmark-dev
      prepare_build
      cmake --preset release >/dev/null
      build_quietly conclave-micro
      exec build/bin/conclave-micro "${@:2}" ;;
    http)
      build_quietly conclaved conclavectl conclave-bench
      exec python3 -m bench.http "${@:2}" ;;
    grpc)
      install_packages etcd-server golang-go golang-etcd-server-dev
      build_quietly conclaved conclavectl
      exec python3 -m bench.grpc "${@:2}" ;;
    served)
      install_packages etcd-server golang-go golang-etcd-server-dev
      build_quietly conclaved conclavectl
      exec python3 -m bench.served "${@:2}" ;;
    kubernetes)
      install_packages etcd-server golang-go golang-etcd-server-dev
      build_quietly conclaved conclavectl
      exec python3 -m bench.kubernetes "${@:2}" ;;
    recovery)
      install_packages etcd-server etcd-client golang-go golang-etcd-server-dev
      build_quietly conclaved conclavectl conclave-restore
      exec python3 -m bench.recovery "${@:2}" ;;
    failures | cloud)
      install_packages etcd-server golang-go golang-etcd-server-dev nftables iproute2 procps
      build_quietly conclaved conclavectl conclave_shared conclave-bench conclave-handover-bench conclave-slow-disk
      export CONCLAVE_LIBRARY=${CONCLAVE_LIBRARY:-$PWD/build/lib/libconclave.so}
      PYTHONPATH=$PWD/clients/python/src:$PYTHONPATH exec python3 -m "bench.$1" "${@:2}" ;;
    idle)
      install_packages etcd-server e2fsprogs
      build_quietly conclaved conclavectl conclave_shared
      PYTHONPATH=$PWD/clients/python/src:$PYTHONPATH exec python3 -m bench.idle "${@:2}" ;;
    clients)
      install_packages golang-go nodejs
      build_quietly conclaved conclavectl conclave_shared
      PYTHONPATH=$PWD/clients/python/src:$PWD/tests/clients/scenarios:$PYTHONPATH CONCLAVE_LIBRARY=$PWD/build/lib/libconclave.so \
        exec python3 -m bench.clients "${@:2}" ;;
    access)
      build_quietly conclaved conclavectl conclave-bench
      exec python3 -m bench.access "${@:2}" ;;
    backup)
      build_quietly conclaved conclavectl conclave-restore conclave-bench
      exec python3 -m bench.backup "${@:2}" ;;
    queue)
      build_quietly conclaved conclave-queue-bench
      CONCLAVED=build/bin/conclaved exec build/bin/conclave-queue-bench ;;
    memory)
      build_quietly conclaved conclave-bench
      exec python3 -m bench.memory "${@:2}" ;;
    scheduler)
      build_quietly conclaved conclavectl conclave-scheduler-bench
      exec python3 -m bench.scheduler "${@:2}" ;;
    discovery)
      install_packages dnsmasq-base dnsperf bind9-dnsutils
      build_quietly conclaved conclavectl conclave-discovery
      exec python3 -m bench.discovery "${@:2}" ;;
    python)
      install_packages etcd-server python3-etcd3 zookeeper python3-kazoo
      build_quietly conclaved conclavectl conclave_shared
      # Debian's Python, because the other clients are modules of it.
      PYTHONPATH=$PWD/clients/python/src:$PYTHONPATH CONCLAVE_LIBRARY=$PWD/build/lib/libconclave.so exec /usr/bin/python3 -m bench.python "${@:2}" ;;
    *)
      install_packages "${PEER_PACKAGES[@]}"
      build_quietly conclaved conclavectl conclave-bench conclave-least-chain conclave-slow-disk
      exec python3 -m bench.compare "$@" ;;
  esac
}
