#include "etcd_flags.hpp"

#include <algorithm>
#include <initializer_list>
#include <vector>

namespace conclave::options {
namespace {

using Treatment = EtcdFlag::Treatment;
using FlagNames = std::initializer_list<std::string_view>;

/// Builds the table. A name that ends in '!' is a switch.
class EtcdFlagTable {
 public:
  void copied(FlagNames names) {
    for (const std::string_view name : names) add({name, Treatment::copied, false, name});
  }
  void translated(std::string_view name, std::string_view counterpart, std::string_view reason = {}) {
    add({name, Treatment::translated, false, counterpart, reason});
  }
  void ignored(FlagNames names, std::string_view reason, std::string_view native = {}) {
    for (const std::string_view name : names) add({name, Treatment::ignored, false, {}, reason, native});
  }
  void refused(FlagNames names, std::string_view reason, std::string_view native = {}) {
    for (const std::string_view name : names) add({name, Treatment::refused, false, {}, reason, native});
  }

  std::vector<EtcdFlag> flags;

 private:
  void add(EtcdFlag flag) {
    flag.is_switch = flag.name.ends_with('!');
    if (flag.is_switch) flag.name.remove_suffix(1);
    flags.push_back(flag);
  }
};

void add_mapped_flags(EtcdFlagTable& table) {
  table.copied({"name", "data-dir", "tls-min-version", "tls-max-version", "cipher-suites", "cert-file", "key-file",
                "trusted-ca-file", "client-crl-file", "client-cert-allowed-hostname", "peer-cert-file", "peer-key-file",
                "peer-trusted-ca-file", "peer-crl-file", "peer-cert-allowed-cn", "peer-cert-allowed-hostname", "cors"});
  table.translated("listen-client-urls", "listen-http");
  table.translated("listen-client-http-urls", "listen-http");
  table.translated("advertise-client-urls", "advertise-http");
  table.translated("listen-peer-urls", "listen-peer");
  table.translated("initial-advertise-peer-urls", "advertise-peer");
  table.translated("listen-metrics-urls", "listen-metrics");
  table.translated("initial-cluster", "members");
  table.translated("initial-cluster-state", "join");
  table.translated("initial-cluster-token", "cluster-token");
  table.translated("heartbeat-interval", "heartbeat-interval");
  table.translated("election-timeout", "election-timeout");
  table.translated("snapshot-count", "snapshot-entries");
  table.translated("quota-backend-bytes", "quota-bytes");
  table.translated("max-request-bytes", "max-request-bytes");
  table.translated("max-txn-ops", "max-txn-ops");
  table.translated("max-concurrent-streams", "max-concurrent-streams");
  table.translated("auto-compaction-retention", "history-retention");
  table.translated("auto-compaction-mode", "history-retention");
  table.translated("watch-progress-notify-interval", "watch-progress-notify-interval");
  table.translated("log-level", "log-level");
  table.translated("debug!", "log-level");
  table.translated("log-format", "log-format");
  table.translated("logger", "log-format");
  table.translated("client-cert-auth!", "client-cert-auth");
  table.translated("peer-client-cert-auth!", "peer-trusted-ca-file");
  table.translated("config-file", "config");
  for (const std::string_view name : {"auto-tls!", "peer-auto-tls!", "peer-client-cert-file", "peer-client-key-file"})
    table.translated(name, {}, "it works only with --as-etcd");
  table.translated("force-new-cluster!", {}, "run `conclavectl recover`, or add --as-etcd to take etcd's options");
  table.translated("host-whitelist", {},
                   "conclave checks the Host header only for browsers of requests without TLS; use https URLs");
  table.translated("auth-token-ttl", {}, "a login token of conclave expires after about an hour without use");
  table.translated("bcrypt-cost", {}, "conclave hashes new passwords with scrypt, at a fixed cost");
}

void add_refused_flags(EtcdFlagTable& table) {
  table.refused({"proxy"}, "conclave has no proxy mode", "off");
  table.refused({"discovery", "discovery-srv", "discovery-endpoints", "discovery-token"},
                "conclave cannot use etcd's discovery; list the members in --initial-cluster");
  table.refused({"auth-token"}, "conclave issues only its own login tokens, which every member accepts and which last while used",
                "simple");
  table.refused({"enable-v2v3"}, "conclave does not serve v2 keys from a prefix of your choice");
}

void add_ignored_flags(EtcdFlagTable& table) {
  table.ignored({"wal-dir"}, "the log is kept in --data-dir");
  table.ignored({"max-snapshots", "max-wals", "snapshot-catchup-entries"}, "conclave decides itself how much of its log to keep");
  table.ignored({"backend-batch-interval", "backend-batch-limit", "backend-bbolt-freelist-type", "compaction-batch-limit",
                 "compaction-sleep-interval", "bootstrap-defrag-threshold-megabytes", "stop-grpc-service-on-defrag!",
                 "txn-mode-write-with-shared-buffer!", "memory-mlock!"},
                "it tunes etcd's storage, which conclave does not use");
  table.ignored({"unsafe-no-fsync!"}, "conclave always flushes writes to disk", "false");
  table.ignored({"initial-corrupt-check!", "corrupt-check-time", "compact-hash-check-enabled!", "compact-hash-check-time"},
                "members always verify their data at the start, and compare hashes once a minute");
  table.ignored({"enable-lease-checkpoint!", "enable-lease-checkpoint-persist!"}, "leases always keep their remaining time",
                "true");
  table.ignored({"pre-vote!"}, "pre-vote is always on", "true");
  table.ignored({"strict-reconfig-check!"}, "changes that would lose quorum are always rejected", "true");
  table.ignored({"initial-election-tick-advance!", "raft-read-timeout", "raft-write-timeout", "grpc-keepalive-min-time",
                 "grpc-keepalive-interval", "grpc-keepalive-timeout"},
                "this timing is fixed in conclave");
  table.ignored({"max-learners"}, "conclave limits only the number of members");
  table.ignored({"socket-reuse-address!"}, "SO_REUSEADDR is always set", "true");
  table.ignored({"socket-reuse-port!"}, "SO_REUSEPORT is never set", "false");
  table.ignored({"enable-v2!"}, "the v2 keys API is always served, under the same access control as v3", "true");
  table.ignored({"enable-grpc-gateway!"}, "the JSON API is always served, under the same access control as gRPC", "true");
  table.ignored({"client-cert-file", "client-key-file"}, "a member presents --cert-file as a client too");
  table.ignored({"peer-skip-client-san-verification!"}, "a member's certificate must always be valid for its advertised peer host",
                "false");
  table.ignored({"self-signed-cert-validity"}, "a generated certificate is valid for 100 years");
  table.ignored({"log-outputs", "log-output"}, "the log goes to standard error", "stderr");
  table.ignored({"enable-log-rotation!", "log-rotation-config-json"}, "the log goes to standard error", "false");
  table.ignored({"log-package-levels", "warning-apply-duration", "warning-unary-request-duration"},
                "only --log-level selects what is logged");
  table.ignored({"metrics"}, "conclave has one set of metrics");
  table.ignored({"enable-pprof!"}, "conclave has no profiler", "false");
  table.ignored({"enable-distributed-tracing!", "distributed-tracing-address", "distributed-tracing-service-name",
                 "distributed-tracing-instance-id", "distributed-tracing-sampling-rate"},
                "conclave has no tracing", "false");
  table.ignored({"feature-gates"}, "conclave has no feature gates");
  table.ignored({"v2-deprecation", "downgrade-check-time", "next-cluster-version-compatible!"},
                "it concerns upgrades between versions of etcd");
  table.ignored({"proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout", "proxy-write-timeout", "proxy-read-timeout"},
                "conclave has no proxy mode");
  table.ignored({"discovery-fallback", "discovery-proxy", "discovery-srv-name", "discovery-dial-timeout",
                 "discovery-request-timeout", "discovery-keepalive-time", "discovery-keepalive-timeout",
                 "discovery-insecure-transport!", "discovery-insecure-skip-tls-verify!", "discovery-cert", "discovery-key",
                 "discovery-cacert", "discovery-user", "discovery-password"},
                "conclave does not use etcd's discovery");
  table.ignored(
      {"cluster-active-size!", "cluster-remove-delay!", "cluster-sync-interval!", "force!", "max-result-buffer!",
       "max-retry-attempts!", "peer-heartbeat-interval!", "peer-election-timeout!", "retry-interval!", "snapshot!", "v!", "vv!"},
      "etcd ignores it too");
}

}  // namespace

std::span<const EtcdFlag> etcd_flags() {
  static const std::vector<EtcdFlag> flags = [] {
    EtcdFlagTable table;
    add_mapped_flags(table);
    add_refused_flags(table);
    add_ignored_flags(table);
    return table.flags;
  }();
  return flags;
}

const EtcdFlag* find_etcd_flag(std::string_view name) {
  constexpr std::string_view experimental = "experimental-";
  if (name.starts_with(experimental)) name.remove_prefix(experimental.size());
  const auto flags = etcd_flags();
  const auto found = std::ranges::find(flags, name, &EtcdFlag::name);
  return found == flags.end() ? nullptr : &*found;
}

}  // namespace conclave::options
