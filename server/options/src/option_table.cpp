#include "option_table.hpp"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "conclave/base/address.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/command_line/quantity.hpp"
#include "conclave/net/cipher_suites.hpp"
#include "option_limits.hpp"
#include "conclave/options/kubernetes_names.hpp"

namespace conclave::options {

using command_line::bytes_text;
using command_line::parse_bytes;
using command_line::parse_number;
namespace bounds = option_limits;
namespace {

using Setter = std::function<Result<void>(Options&, std::string_view)>;

constexpr std::string_view address_allowed = "HOST:PORT with a port from 1 to 65535";

Result<void> wrong() { return fail(Errc::invalid_argument); }

Setter text_setter(std::string Options::*field) {
  return [field](Options& options, std::string_view value) -> Result<void> {
    if (value.empty()) return wrong();
    options.*field = std::string(value);
    return {};
  };
}

OptionSpec text(std::string name, std::string value_name, std::string help, std::string Options::*field) {
  return {std::move(name), std::move(value_name), std::move(help), Options{}.*field, "a value that is not empty", text_setter(field)};
}

OptionSpec checked_text(OptionSpec spec, bool (*is_valid)(std::string_view), std::string allowed) {
  spec.allowed = std::move(allowed);
  spec.set = [is_valid, set = std::move(spec.set)](Options& options, std::string_view value) {
    return is_valid(value) ? set(options, value) : wrong();
  };
  return spec;
}

OptionSpec address(std::string name, std::string help, std::string Options::*field, bool any_port = false) {
  const std::string allowed =
      any_port ? "HOST:PORT with a port from 0 (any free port) to 65535" : std::string(address_allowed);
  return {std::move(name), "HOST:PORT", std::move(help), Options{}.*field, allowed,
          [field, any_port](Options& options, std::string_view value) -> Result<void> {
            if (!parse_address(value, any_port).has_value()) return wrong();
            options.*field = std::string(value);
            return {};
          }};
}

OptionSpec file(std::string name, std::string help, TlsPaths Options::*side, std::string TlsPaths::*field) {
  return {std::move(name), "FILE", std::move(help), "", "the path of a PEM file",
          [side, field](Options& options, std::string_view value) -> Result<void> {
            if (value.empty()) return wrong();
            options.*side.*field = std::string(value);
            return {};
          }};
}

template <class Value, class Parsed>
Setter range_setter(Value Options::*field, Result<Parsed> (*parse)(std::string_view), Value low, Value high) {
  return [field, parse, low, high](Options& options, std::string_view value) -> Result<void> {
    const auto parsed = parse(value);
    if (!parsed.has_value() || *parsed < low || *parsed > high) return wrong();
    options.*field = *parsed;
    return {};
  };
}

OptionSpec duration(std::string name, const std::string& help, Duration Options::*field, Duration low, Duration high) {
  const std::string range = "from " + duration_text(low) + " to " + duration_text(high);
  return {std::move(name), "DURATION", help + ", " + range, duration_text(Options{}.*field), "a duration " + range,
          range_setter(field, parse_duration, low, high)};
}

OptionSpec bytes(std::string name, const std::string& help, std::uint64_t Options::*field, std::uint64_t low, std::uint64_t high) {
  const std::string range = "from " + bytes_text(low) + " to " + bytes_text(high);
  return {std::move(name), "SIZE", help + ", " + range, bytes_text(Options{}.*field),
          "a size " + range + ", in bytes or as a whole number of KiB, MiB, GiB or TiB",
          range_setter(field, parse_bytes, low, high)};
}

OptionSpec number(std::string name, const std::string& help, std::uint64_t Options::*field, std::uint64_t low, std::uint64_t high) {
  const std::string range = "from " + std::to_string(low) + " to " + std::to_string(high);
  return {std::move(name), "NUMBER", help + ", " + range, std::to_string(Options{}.*field), "a whole number " + range,
          range_setter(field, parse_number, low, high)};
}

/// For a default that is computed at the start.
OptionSpec with_default(OptionSpec spec, std::string described) {
  spec.default_text = std::move(described);
  return spec;
}

Result<void> set_name(Options& options, std::string_view value) {
  if (!is_member_name(value)) return wrong();
  options.name = std::string(value);
  options.name_given = true;
  return {};
}

Setter list_setter(std::vector<InitialMember> Options::*field) {
  return [field](Options& options, std::string_view value) -> Result<void> {
    auto members = parse_member_list(value);
    if (!members.has_value()) return wrong();
    options.*field = std::move(*members);
    return {};
  };
}

Result<void> set_recover_from(Options& options, std::string_view value) {
  const auto members = is_member_name(value) ? std::vector<InitialMember>{{std::string(value), {}}}
                                      : parse_member_list(value).value_or(std::vector<InitialMember>());
  if (members.size() != 1) return wrong();
  options.recover_from = members.front();
  return {};
}

OptionSpec flag(std::string name, std::string help, bool Options::*field) {
  return {std::move(name), "", std::move(help), "", "true or false", [field](Options& options, std::string_view value) -> Result<void> {
            if (value != "true" && value != "false") return wrong();
            options.*field = value == "true";
            return {};
          }};
}

/// A comma at the end is ignored.
std::vector<std::string> items_of(std::string_view list) {
  if (list.ends_with(',')) list.remove_suffix(1);
  return absl::StrSplit(std::string(list), ',');
}

bool are_addresses(const std::vector<std::string>& items) {
  return std::ranges::all_of(items, [](const std::string& item) { return parse_address(item).has_value(); });
}

OptionSpec listen_addresses(std::string name, std::string help, std::string Options::*first,
                            std::vector<std::string> Options::*more) {
  return {std::move(name), "HOST:PORT,...", std::move(help), Options{}.*first,
          "HOST:PORT with a port from 0 (any free port) to 65535, or several separated by commas",
          [first, more](Options& options, std::string_view value) -> Result<void> {
            const std::vector<std::string> items = items_of(value);
            if (!std::ranges::all_of(items, [](const std::string& item) { return parse_address(item, true).has_value(); }))
              return wrong();
            options.*first = items.front();
            options.*more = {items.begin() + 1, items.end()};
            return {};
          }};
}

OptionSpec tls_version(std::string name, const std::string& help, TlsVersion TlsRules::*field) {
  return {std::move(name), "VERSION", help + " for clients and members: TLS1.2 or TLS1.3",
          TlsRules{}.*field == TlsVersion::tls1_2 ? "TLS1.2" : "TLS1.3", "TLS1.2 or TLS1.3",
          [field](Options& options, std::string_view value) -> Result<void> {
            if (value != "TLS1.2" && value != "TLS1.3") return wrong();
            const TlsVersion version = value == "TLS1.2" ? TlsVersion::tls1_2 : TlsVersion::tls1_3;
            options.client_tls.rules.*field = options.peer_tls.rules.*field = version;
            return {};
          }};
}

Result<void> set_cipher_suites(Options& options, std::string_view value) {
  options.client_tls.rules.cipher_suites = options.peer_tls.rules.cipher_suites = items_of(value);
  return std::ranges::all_of(options.peer_tls.rules.cipher_suites, net::is_cipher_suite) ? Result<void>() : wrong();
}

OptionSpec revocation_list(std::string name, const std::string& whose, TlsPaths Options::*side) {
  return {std::move(name), "FILE", "Revocation lists (PEM or DER) for the certificates of " + whose, "", "the path of a file",
          [side](Options& options, std::string_view value) -> Result<void> {
            if (value.empty()) return wrong();
            (options.*side).rules.crl_file = std::string(value);
            return {};
          }};
}

OptionSpec allowed_names(std::string name, std::string help, TlsPaths Options::*side, std::vector<std::string> TlsRules::*field) {
  return {std::move(name), "NAME,...", std::move(help), "", "names that are not empty, separated by commas",
          [side, field](Options& options, std::string_view value) -> Result<void> {
            const auto& names = (options.*side).rules.*field = items_of(value);
            return std::ranges::find(names, "") == names.end() ? Result<void>() : wrong();
          }};
}

Result<void> set_discovery(Options& options, std::string_view value) {
  constexpr std::string_view scheme = "conclave://";
  options.discovery = std::string(value);
  if (!value.starts_with(scheme)) return wrong();
  value.remove_prefix(scheme.size());
  const auto slash = value.find('/');
  if (slash == std::string_view::npos || !is_name(value.substr(slash + 1))) return wrong();
  return are_addresses(items_of(value.substr(0, slash))) ? Result<void>() : wrong();
}

Result<void> set_join(Options& options, std::string_view value) {
  options.join_endpoints = value == "true" || value == "false" ? std::vector<std::string>() : items_of(value);
  return are_addresses(options.join_endpoints) ? Result<void>() : wrong();
}

Result<void> set_token(Options& options, std::string_view value) {
  if (!is_name(value)) return wrong();
  options.cluster_token = std::string(value);
  options.token_given = true;
  return {};
}

Result<void> set_log_level(Options& options, std::string_view value) {
  for (const LogLevel level : {LogLevel::debug, LogLevel::info, LogLevel::warning, LogLevel::error}) {
    if (value == name_of(level)) {
      options.log_level = level;
      return {};
    }
  }
  return wrong();
}

Result<void> set_log_format(Options& options, std::string_view value) {
  if (value != "text" && value != "json") return wrong();
  options.log_format = value == "json" ? LogFormat::json : LogFormat::text;
  return {};
}

Result<void> set_cors(Options& options, std::string_view value) {
  options.cors = items_of(value);
  for (const std::string& origin : options.cors) {
    const bool is_url = origin.starts_with("http://") || origin.starts_with("https://");
    if (origin != "*" && (!is_url || origin.ends_with('/') || origin.find(' ') != std::string_view::npos)) return wrong();
  }
  return {};
}

const std::string name_allowed = "1 to 64 letters, digits, '-', '_' or '.'";
const std::string cluster_allowed = "1 to 9 entries NAME=HOST:PORT, separated by commas, with no name twice and no address twice";

/// Enough for a first cluster.
std::vector<OptionSpec> basic_options() {
  return {
      {"name", "NAME", std::string("Name of this member: ") + member_name_rule, Options{}.name, member_name_rule, set_name},
      text("data-dir", "DIR", "Data directory; created if missing", &Options::data_dir),
      {"members", "NAME=HOST:PORT,...",
       "Names and peer addresses of all members (at most 9), the same on every member and at every start. A member without data "
       "joins the running cluster, or bootstraps a new one once all listed members are running and empty",
       "this member alone", cluster_allowed, list_setter(&Options::initial_cluster)},
      address("listen-client", "Address to listen on for clients of the native protocol", &Options::listen_client, true),
      listen_addresses("listen-peer", "Addresses to listen on for other members", &Options::listen_peer, &Options::more_peer),
      with_default(listen_addresses("listen-http",
                                    "Addresses to listen on for etcd's API (gRPC, v3 JSON, v2 keys), health checks, metrics and the "
                                    "dashboard at /ui; also serves the native protocol, and uses the TLS settings of the client port",
                                    &Options::listen_http, &Options::more_http),
                   "no HTTP or gRPC"),
      with_default(address("advertise-client", "Client address to advertise; required if --listen-client is 0.0.0.0 or [::]",
                           &Options::advertise_client),
                   "the listen address"),
      with_default(text("backup-to", "LOCATION",
                        "Back up every write within a second to a directory that all members share, or to s3://BUCKET/PREFIX; use the "
                        "same location on every member",
                        &Options::backup_to),
                   "no backup"),
      text("root-password-file", "FILE",
           "Give a new, restored or imported cluster that has no users the user root with the password in this file, and serve no "
           "client until access control is on. Also the default login for joining",
           &Options::root_password_file),
  };
}

std::vector<OptionSpec> member_options() {
  return {
      with_default(listen_addresses("listen-metrics",
                                    "Addresses to listen on for /metrics, /health, /livez and /readyz only, without TLS or authentication",
                                    &Options::listen_metrics, &Options::more_metrics),
                   "none"),
      with_default(address("advertise-peer", "Peer address to advertise to other members", &Options::advertise_peer),
                   "this member's address in --members, else the listen address"),
      with_default(address("advertise-http", "HTTP and gRPC address to advertise; required if --listen-http is 0.0.0.0 or [::]",
                           &Options::advertise_http),
                   "the listen address"),
      {"cors", "ORIGIN,...", "Origins allowed to make cross-origin HTTP requests (CORS), or * for all", "",
       "* or http(s)://HOST[:PORT], separated by commas", set_cors},
      checked_text(text("zone", "NAME", "Zone (failure domain) that this member runs in", &Options::zone), is_zone_name,
                   "1 to 63 letters, digits, '-', '_' or '.', with a letter or digit at both ends"),
      checked_text(text("kubernetes-node", "NODE",
                        "Without --zone, take the zone from the label `topology.kubernetes.io/zone` of this Kubernetes Node; the "
                        "member also starts if the Node cannot be read",
                        &Options::kubernetes_node),
                   is_node_name, "the name of a Node: at most 253 lowercase letters, digits, '-' or '.'"),
      text("kubernetes-account-dir", "DIR", "Directory with the service account's `token` and `ca.crt`, for --kubernetes-node",
           &Options::kubernetes_account_dir),
      flag("never-lead", "Vote, but lead only while no other voter can", &Options::never_lead),
  };
}

std::vector<OptionSpec> cluster_options() {
  return {
      {"standby-members", "NAME=HOST:PORT,...",
       "Names and peer addresses of spares and replicas (at most 9). No new cluster is bootstrapped while one of them responds that "
       "it has data",
       "", cluster_allowed, list_setter(&Options::standby_members)},
      {"cluster-token", "TOKEN", "Name that distinguishes this cluster from others with the same member names",
       Options{}.cluster_token, name_allowed, set_token},
      {"join", "[ENDPOINT,...]",
       "Join the running cluster at these client endpoints. Without endpoints, first run `conclavectl member add`, and set "
       "--initial-cluster to the cluster's original members",
       "", "HOST:PORT endpoints separated by commas, true or false", set_join},
      flag("standby", "Join as a spare: a learner that is promoted to replace a failed voter; requires --members or --join ENDPOINT",
           &Options::standby),
      flag("replica", "Join as a read replica: a learner that is never promoted; requires --members or --join ENDPOINT",
           &Options::replica),
      text("join-user", "NAME", "User to join the cluster as if authentication is enabled; needs the root role", &Options::join_user),
      text("join-password-file", "FILE", "File with the password of --join-user", &Options::join_password_file),
  };
}

std::vector<OptionSpec> tls_options() {
  return {
      with_default(file("cert-file", "Certificate chain (PEM) presented to clients", &Options::client_tls, &TlsPaths::cert_file),
                   "no TLS for clients"),
      file("key-file", "Private key (PEM) for --cert-file", &Options::client_tls, &TlsPaths::key_file),
      file("trusted-ca-file",
           "CA certificates (PEM) that verify client certificates. A client then needs a certificate or a password, also while "
           "access control is off",
           &Options::client_tls, &TlsPaths::trusted_ca_file),
      flag("client-cert-auth", "Require clients to present a certificate signed by --trusted-ca-file", &Options::client_cert_auth),
      revocation_list("client-crl-file", "clients", &Options::client_tls),
      allowed_names("client-cert-allowed-cn", "Accept only clients whose certificate has one of these common names",
                    &Options::client_tls, &TlsRules::allowed_common_names),
      allowed_names("client-cert-allowed-hostname", "Accept only clients whose certificate is valid for one of these hosts",
                    &Options::client_tls, &TlsRules::allowed_hosts),
      with_default(file("peer-cert-file", "Certificate chain (PEM) presented to other members; must be valid for the host of --advertise-peer",
                        &Options::peer_tls, &TlsPaths::cert_file),
                   "no TLS between members"),
      file("peer-key-file", "Private key (PEM) for --peer-cert-file", &Options::peer_tls, &TlsPaths::key_file),
      file("peer-trusted-ca-file", "CA certificates (PEM) that verify the certificates of other members; required with --peer-cert-file",
           &Options::peer_tls, &TlsPaths::trusted_ca_file),
      revocation_list("peer-crl-file", "other members", &Options::peer_tls),
      allowed_names("peer-cert-allowed-cn", "Accept only members whose certificate has one of these common names", &Options::peer_tls,
                    &TlsRules::allowed_common_names),
      allowed_names("peer-cert-allowed-hostname", "Accept only members whose certificate is valid for one of these hosts",
                    &Options::peer_tls, &TlsRules::allowed_hosts),
      tls_version("tls-min-version", "Lowest TLS version", &TlsRules::version_min),
      tls_version("tls-max-version", "Highest TLS version", &TlsRules::version_max),
      {"cipher-suites", "NAME,...", "Cipher suites for clients and members, by their IANA names", "those of OpenSSL",
       "IANA names as in Go, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas", set_cipher_suites},
  };
}

std::vector<OptionSpec> backup_options() {
  return {
      with_default(text("backup-endpoint", "URL", "URL of the S3-compatible server, as http(s)://HOST[:PORT]", &Options::backup_endpoint),
                   "Amazon S3"),
      with_default(text("backup-key-file", "FILE",
                        "File with the backup's encryption key, the same on every member; create it with `openssl rand -hex 32`",
                        &Options::backup_key_file),
                   "no encryption"),
      duration("backup-copy-every", "Time between full snapshots in the backup", &Options::backup_copy_every, seconds(1),
               std::chrono::hours(24 * 365)),
      duration("backup-keep", "Retention period for point-in-time restores", &Options::backup_keep, seconds(1),
               std::chrono::hours(24 * 3650)),
      text("restore-from", "BACKUP",
           "Bootstrap the cluster from this snapshot file, backup directory or s3://BUCKET/PREFIX, or from etcd's snapshot file or "
           "data directory; requires --members, and is ignored once the cluster exists",
           &Options::restore_from),
      with_default(duration("recover-after",
                            "Recover the cluster from its newest copy without an operator, once most voters have been "
                            "back empty for this long",
                            &Options::recover_after, Duration::zero(), std::chrono::hours(24 * 365)),
                   "0s, which is off"),
  };
}

std::vector<OptionSpec> tuning_options() {
  return {
      duration("heartbeat-interval", "Time between the leader's heartbeats", &Options::heartbeat_interval, bounds::heartbeat_min,
               bounds::heartbeat_max),
      duration("election-timeout", "Time without a heartbeat before followers elect a new leader; at least three heartbeat intervals",
               &Options::election_timeout, bounds::election_min, bounds::election_max),
      number("snapshot-entries", "Log entries between checkpoints of the state to disk", &Options::snapshot_entries, bounds::snapshot_entries_min,
             bounds::snapshot_entries_max),
      bytes("max-request-bytes", "Maximum size of a client request", &Options::max_request_bytes, limits::request_bytes_min,
            limits::request_bytes_max),
      number("max-txn-ops", "Maximum operations in a transaction", &Options::max_txn_ops, limits::txn_ops_min, limits::txn_ops_max),
      duration("watch-progress-notify-interval", "Time between progress notifications to watches that ask for them",
               &Options::watch_progress_interval, bounds::progress_min, bounds::progress_max),
      number("max-concurrent-streams", "Maximum concurrent requests on one gRPC (HTTP/2) connection", &Options::max_concurrent_streams,
             1, bounds::streams_max),
      with_default(number("http-threads", "Threads that serve HTTP and gRPC connections", &Options::http_threads, 1, 16),
                   "half the processors, at most 8"),
      with_default(duration("history-retention", "Age at which old revisions are compacted", &Options::history_retention,
                            limits::retention_min, limits::retention_max),
                   "7d, or 1h if the cluster began with 0.5.0 or earlier"),
      duration("scrub-interval", "Time between the passes in which this member rereads its files (0s: none)", &Options::scrub_interval, Duration(0),
               std::chrono::days(365)),
      with_default(bytes("preallocate-bytes", "Size of each file of the Raft log, four times which is reserved on disk",
                         &Options::preallocate_bytes, 1ULL << 20, 64ULL << 20),
                   "64MiB, or less on a volume below 3GiB"),
      with_default(bytes("history-bytes", "Size of the history above which the oldest revisions are compacted", &Options::history_bytes,
                         limits::data_bytes_min, limits::data_bytes_max),
                   "an eighth of the volume, at most 2GiB"),
      bytes("quota-bytes", "Size of current keys and values above which writes are rejected", &Options::quota_bytes,
            limits::data_bytes_min, limits::data_bytes_max),
      with_default(bytes("memory-max", "Memory limit of this process, near which writes that add data are rejected", &Options::memory_max,
                         64ULL << 20, 1ULL << 50),
                   "the cgroup's limit, else the machine's memory"),
      flag("realtime",
           "Run the Raft loop and the log writer at real-time priority, for machines that are busy with other work; needs "
           "CAP_SYS_NICE or an rtprio limit of 1",
           &Options::realtime),
  };
}

std::vector<OptionSpec> logging_options() {
  return {
      {"log-level", "LEVEL", "Lowest level to log to standard error: debug, info, warning or error", "info",
       "one of debug, info, warning, error", set_log_level},
      {"log-format", "FORMAT", "Log format: text or json", "text", "one of text, json", set_log_format},
      with_default(text("audit-log", "FILE|journald",
                        "Write a line of JSON for each change and each rejected request on this member, to the systemd journal or to a "
                        "file that is rotated at 100 MiB (nine old files are kept)",
                        &Options::audit_log),
                   "no audit log"),
      text("audit-leave-out", "OPERATION,...", "Operations to audit only when they are rejected, such as put,delete,transaction",
           &Options::audit_leave_out),
  };
}

std::vector<OptionSpec> other_options() {
  return {
      flag("check", "Verify the checksums, log and state in the --data-dir of a stopped member, and exit; exit status 1 on failure",
           &Options::check),
      flag("doctor", "Describe the copies of the state as JSON and exit; `conclavectl doctor --config` runs this", &Options::doctor),
      flag("formats", "Print the data directory format, wire protocol and machine version that this program supports, and exit",
           &Options::formats),
  };
}

/// The ways to start that --members replaces.
std::vector<OptionSpec> older_start_options() {
  return {
      {"initial-cluster", "NAME=HOST:PORT,...",
       "Like --members, but does not wait for the other members, so a majority that has lost its data bootstraps a new, empty "
       "cluster; prefer --members",
       "", cluster_allowed, list_setter(&Options::initial_cluster)},
      {"discovery", "URL", "Bootstrap a new cluster by finding its members through this URL from `conclavectl discovery new`", "",
       "conclave://HOST:PORT,.../TOKEN", set_discovery},
      text("discovery-srv", "DOMAIN",
           "Bootstrap a new cluster from the DNS SRV records of `_conclave-peer._tcp.DOMAIN`; members are named after their hosts",
           &Options::discovery_srv),
      {"recover-from", "NAME[=HOST:PORT]",
       "After the loss of a majority, restart the cluster from the data of this member, once for each --recovery-id; requires "
       "the peer address of another member that --members does not list; prefer `conclavectl recover`",
       "", "the name of a member, or NAME=HOST:PORT", set_recover_from},
      checked_text(text("recovery-id", "NAME", "Names one recovery, so that --recover-from may stay set", &Options::recovery_id), is_name,
                   "1 to 64 letters, digits, '-', '_' or '.'"),
  };
}

}  // namespace

const std::vector<OptionSpec>& option_table() {
  static const std::vector<OptionSpec> table = [] {
    std::vector<OptionSpec> all;
    const auto add = [&all](const char* group, std::vector<OptionSpec> specs) {
      for (OptionSpec& spec : specs) all.emplace_back(std::move(spec)).group = group;
    };
    add(basic_group, basic_options());
    add("Member", member_options());
    add("Cluster", cluster_options());
    add("TLS", tls_options());
    add("Backup", backup_options());
    add("Tuning", tuning_options());
    add("Logging", logging_options());
    add(general_group, other_options());
    add("Older start", older_start_options());
    return all;
  }();
  return table;
}

Unexpected invalid_value(const std::string& name, std::string_view value, const std::string& allowed) {
  return fail(Errc::invalid_argument, "--" + name + ": '" + std::string(value) + "' is invalid; expected " + allowed);
}

}  // namespace conclave::options
