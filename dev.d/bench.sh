# ./dev bench: installs and builds what a benchmark needs, and starts it. help.txt lists the benchmarks.

readonly ETCD_AND_LOAD="etcd-server golang-go golang-etcd-server-dev"
# For each benchmark: the targets to build, a colon, and the Debian packages to install.
declare -grA BENCHMARKS=(
  [backup]="conclaved conclavectl conclave-bench conclave-restore :"
  [clients]="conclaved conclavectl conclave_shared : golang-go node"
  [cloud]="conclaved conclavectl conclave_shared conclave-slow-disk conclave-bench conclave-handover-bench : $ETCD_AND_LOAD nftables iproute2 procps"
  [compare]="conclaved conclavectl conclave-bench conclave-least-chain conclave-slow-disk : $ETCD_AND_LOAD zookeeper libzookeeper-java default-jdk-headless"
  [discovery]="conclaved conclavectl conclave-discovery : dnsmasq-base dnsperf bind9-dnsutils"
  [failures]="conclaved conclavectl conclave_shared conclave-slow-disk : $ETCD_AND_LOAD nftables iproute2 procps"
  [grpc]="conclaved conclavectl : $ETCD_AND_LOAD"
  [http]="conclaved conclavectl conclave-bench :"
  [idle]="conclaved conclavectl conclave_shared : etcd-server e2fsprogs"
  [kubernetes]="conclaved conclavectl : $ETCD_AND_LOAD"
  [memory]="conclaved conclave-bench :"
  [micro]="conclave-micro : libbenchmark-dev"
  [operations]="conclaved conclavectl : etcd-server etcd-client python3-grpcio python3-protobuf time"
  [python]="conclaved conclavectl conclave_shared : etcd-server python3-etcd3 zookeeper python3-kazoo"
  [recovery]="conclaved conclavectl conclave-restore : $ETCD_AND_LOAD etcd-client"
  [restart]="conclaved conclavectl conclave_shared : $ETCD_AND_LOAD"
  [run]="conclave-bench :"
  [scheduler]="conclaved conclavectl conclave-scheduler-bench :"
)

verb_bench() {
  local name=compare targets packages
  if [ -n "${BENCHMARKS[${1:-none}]:-}" ]; then name=$1; shift; fi
  read -ra targets <<<"${BENCHMARKS[$name]%:*}"
  read -ra packages <<<"${BENCHMARKS[$name]#*:}"
  install_packages "${packages[@]}"
  if [ "$name" = micro ]; then  # The target exists only once CMake has found Google Benchmark.
    prepare_build
    cmake --preset release >/dev/null
  fi
  build_quietly "${targets[@]}"
  export PYTHONPATH=$PWD/clients/python/src:$PWD/tests/support:$PWD/tests PYTHONDONTWRITEBYTECODE=1
  export CONCLAVE_LIBRARY=${CONCLAVE_LIBRARY:-$PWD/build/lib/libconclave.so}
  case $name in
    run) exec build/bin/conclave-bench "$@" ;;
    micro) exec build/bin/conclave-micro "$@" ;;
    clients) PYTHONPATH=$PWD/tests/clients/scenarios:$PYTHONPATH exec python3 -m bench.clients "$@" ;;
    python | operations) exec /usr/bin/python3 -m "bench.$name" "$@" ;;  # Debian's Python, because the clients are modules of it.
    *) exec python3 -m "bench.$name" "$@" ;;
  esac
}
