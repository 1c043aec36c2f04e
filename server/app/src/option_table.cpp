#include "option_table.hpp"

#include <algorithm>

#include "conclave/base/address.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/command_line/quantity.hpp"

namespace conclave::app {

using command_line::bytes_text;
using command_line::parse_bytes;
using command_line::parse_number;
namespace {

using Setter = std::function<Result<void>(Options&, std::string_view)>;

constexpr std::string_view address_allowed = "HOST:PORT with a port from 1 to 65535";

Result<void> wrong() { return fail(Errc::invalid_argument); }

template <class Field>
Setter text_setter(Field field) {
  return [field](Options& options, std::string_view value) -> Result<void> {
    if (value.empty()) return wrong();
    field(options) = std::string(value);
    return {};
  };
}

OptionSpec address(std::string name, std::string help, std::string Options::*field, bool any_port = false) {
  const std::string allowed =
      any_port ? "HOST:PORT with a port from 0 (the system chooses) to 65535" : std::string(address_allowed);
  return {std::move(name), "HOST:PORT", std::move(help), allowed,
          [field, any_port](Options& options, std::string_view value) -> Result<void> {
            if (!parse_address(value, any_port).has_value()) return wrong();
            options.*field = std::string(value);
            return {};
          }};
}

OptionSpec file(std::string name, std::string help, TlsPaths Options::*side, std::string TlsPaths::*field) {
  return {std::move(name), "FILE", std::move(help), "the path of a PEM file",
          text_setter([side, field](Options& options) -> std::string& { return options.*side.*field; })};
}

OptionSpec duration(std::string name, const std::string& help, Duration Options::*field, Duration low, Duration high) {
  const std::string allowed =
      "a duration such as 1h30m, from " + duration_text(low) + " to " + duration_text(high);
  return {std::move(name), "TIME", help + "; " + allowed + "; default " + duration_text(Options{}.*field), allowed,
          [field, low, high](Options& options, std::string_view value) -> Result<void> {
            const auto parsed = parse_duration(value);
            if (!parsed.has_value() || *parsed < low || *parsed > high) return wrong();
            options.*field = *parsed;
            return {};
          }};
}

OptionSpec bytes(std::string name, const std::string& help, std::uint64_t Options::*field, std::uint64_t low, std::uint64_t high) {
  const std::string allowed =
      "bytes, or a whole number with the unit KiB, MiB, GiB or TiB, from " + bytes_text(low) + " to " + bytes_text(high);
  return {std::move(name), "BYTES", help + "; " + allowed + "; default " + bytes_text(Options{}.*field), allowed,
          [field, low, high](Options& options, std::string_view value) -> Result<void> {
            const auto parsed = parse_bytes(value);
            if (!parsed.has_value() || *parsed < low || *parsed > high) return wrong();
            options.*field = *parsed;
            return {};
          }};
}

OptionSpec memory_max() {
  constexpr std::uint64_t low = 64ULL << 20;
  constexpr std::uint64_t high = 1ULL << 50;
  OptionSpec spec =
      bytes("memory-max", "memory of this process: near it, writes that add are refused", &Options::memory_max, low, high);
  spec.help = spec.help.substr(0, spec.help.rfind(';')) + "; default: the limit of its control group, or the machine's memory";
  return spec;
}

OptionSpec number(std::string name, const std::string& help, std::uint64_t Options::*field, std::uint64_t low, std::uint64_t high) {
  const std::string allowed = "a whole number from " + std::to_string(low) + " to " + std::to_string(high);
  return {std::move(name), "NUMBER", help + "; " + allowed + "; default " + std::to_string(Options{}.*field), allowed,
          [field, low, high](Options& options, std::string_view value) -> Result<void> {
            const auto parsed = parse_number(value);
            if (!parsed.has_value() || *parsed < low || *parsed > high) return wrong();
            options.*field = *parsed;
            return {};
          }};
}

Result<void> set_name(Options& options, std::string_view value) {
  if (!is_name(value)) return wrong();
  options.name = std::string(value);
  options.name_given = true;
  return {};
}

Setter list_setter(bool Options::*given) {
  return [given](Options& options, std::string_view value) -> Result<void> {
    auto members = parse_member_list(value);
    if (!members.has_value()) return wrong();
    options.initial_cluster = std::move(*members);
    options.*given = true;
    return {};
  };
}

Setter switch_setter(bool Options::*field) {
  return [field](Options& options, std::string_view value) -> Result<void> {
    if (value != "true" && value != "false") return wrong();
    options.*field = value == "true";
    return {};
  };
}

Result<void> set_discovery(Options& options, std::string_view value) {
  constexpr std::string_view scheme = "conclave://";
  options.discovery = std::string(value);
  if (!value.starts_with(scheme)) return wrong();
  value.remove_prefix(scheme.size());
  const auto slash = value.find('/');
  if (slash == std::string_view::npos || slash == 0 || !is_name(value.substr(slash + 1))) return wrong();
  for (value = value.substr(0, slash); !value.empty();) {
    const std::string_view endpoint = value.substr(0, value.find(','));
    if (!parse_address(endpoint).has_value()) return wrong();
    value.remove_prefix(std::min(value.size(), endpoint.size() + 1));
  }
  return {};
}

Result<void> set_join(Options& options, std::string_view value) {
  options.join = value != "false";
  options.join_endpoints.clear();
  if (value == "true" || value == "false") return {};
  do {
    const std::string_view endpoint = value.substr(0, value.find(','));
    if (!parse_address(endpoint).has_value()) return wrong();
    options.join_endpoints.emplace_back(endpoint);
    value.remove_prefix(std::min(value.size(), endpoint.size() + 1));
  } while (!value.empty());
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
  std::vector<std::string> origins;
  while (!value.empty()) {
    const std::string_view origin = value.substr(0, value.find(','));
    const bool is_url = origin.starts_with("http://") || origin.starts_with("https://");
    if (origin != "*" && (!is_url || origin.ends_with('/') || origin.find(' ') != std::string_view::npos)) return wrong();
    origins.emplace_back(origin);
    value.remove_prefix(std::min(value.size(), origin.size() + 1));
  }
  if (origins.empty()) return wrong();
  options.cors = std::move(origins);
  return {};
}

const std::string discovery_allowed = "conclave://HOST:PORT,.../TOKEN";
const std::string join_allowed = "true, false, or HOST:PORT of members, separated by commas";
const std::string cors_allowed = "* or http(s)://HOST[:PORT], separated by commas";
const std::string name_allowed = "1 to 64 letters, digits, '-', '_' or '.'";
const std::string cluster_allowed = "NAME=HOST:PORT, 1 to 9 of them separated by commas, no name twice, no address twice";
const std::string level_allowed = "debug, info, warning, error";

std::vector<OptionSpec> identity_options() {
  return {
      {"name", "NAME", "name of this member; " + name_allowed + "; default default", name_allowed, set_name},
      {"data-dir", "DIR", "directory of this member's data, made when missing; default conclave.data", "a path",
       text_setter([](Options& options) -> std::string& { return options.data_dir; })},
      {"formats", "", "print the directory format, wire protocol and machine version that this program knows, and exit",
       "true or false", switch_setter(&Options::formats)},
      {"check", "",
       "verify the data in --data-dir, whose member is stopped: each checksum, the chain of the log, and the state against the "
       "log; "
       "then exit, with 1 if something is damaged",
       "true or false", switch_setter(&Options::check)},
      address("listen-client", "where to listen for clients; default 127.0.0.1:7400", &Options::listen_client, true),
      address("listen-peer", "where to listen for the other members; default 127.0.0.1:7401", &Options::listen_peer, true),
      address("listen-http",
              "where to serve HTTP: the interfaces of etcd (v3 as JSON, v2 keys), health, metrics and the dashboard at /ui, "
              "with the certificates of the client port; default: no HTTP",
              &Options::listen_http, true),
      address("advertise-http", "where HTTP clients reach this member; default: where it listens", &Options::advertise_http),
      {"cors", "ORIGIN,...", "origins of web pages that may use HTTP, " + cors_allowed + "; default: none", cors_allowed, set_cors},
      number("max-concurrent-streams", "requests that one HTTP/2 connection (of a gRPC client) may have open at a time",
             &Options::max_concurrent_streams, 1, 1'000'000),
      address("advertise-client", "where clients reach this member; default: where it listens", &Options::advertise_client),
      address("advertise-peer",
              "where the other members reach this one; default: its address in the list of members, else where it listens",
              &Options::advertise_peer),
      {"members", "NAME=HOST:PORT,...",
       "all members with their peer addresses, the same on every machine and at every start. A member with data uses it; an empty "
       "one joins the running cluster, or founds one when every listed member is empty, or waits; default: this member alone",
       cluster_allowed, list_setter(&Options::members_given)},
      {"restore-from", "BACKUP",
       "with --members: found the cluster from this snapshot file or continuous backup instead of empty; ignored once a cluster exists",
       "a file, a directory, or s3://BUCKET/PREFIX", text_setter([](Options& options) -> std::string& { return options.restore_from; })},
      {"initial-cluster", "NAME=HOST:PORT,...",
       "like --members, but starts at once, so a majority that has lost its data founds a new, empty cluster; prefer --members",
       cluster_allowed, list_setter(&Options::cluster_given)},
      {"join", "[ENDPOINT,...]",
       "this member is new in a cluster that runs, and clients of that connect to ENDPOINT: it learns there what it needs, and "
       "adds "
       "itself. Without ENDPOINT --initial-cluster names the members the cluster was made with, and `conclavectl member add` makes "
       "this one known",
       join_allowed, set_join},
      {"standby", "",
       "with --join ENDPOINT or --members: this member joins as a spare, which holds the data and votes when it takes another's place; default "
       "false",
       "true or false", switch_setter(&Options::standby)},
      {"join-user", "NAME", "with --members or --join ENDPOINT: user that adds this member when access control is on; needs the role root", "a name",
       text_setter([](Options& options) -> std::string& { return options.join_user; })},
      {"join-password-file", "FILE", "holds the password of --join-user", "a path",
       text_setter([](Options& options) -> std::string& { return options.join_password_file; })},
      {"discovery", "URL",
       "a new cluster whose members find each other there, with their --name and --advertise-peer; from `conclavectl discovery "
       "new`",
       discovery_allowed, set_discovery},
      {"discovery-srv", "DOMAIN",
       "a new cluster whose members are those in the SRV records of _conclave-peer._tcp.DOMAIN, each called after its host",
       "a domain", text_setter([](Options& options) -> std::string& { return options.discovery_srv; })},
      {"cluster-token", "TOKEN", "keeps clusters with like members apart; " + name_allowed + "; default conclave", name_allowed,
       [](Options& options, std::string_view value) -> Result<void> {
         if (!is_name(value)) return wrong();
         options.cluster_token = std::string(value);
         options.token_given = true;
         return {};
       }},
  };
}

std::vector<OptionSpec> tls_options() {
  return {
      file("cert-file", "certificate chain shown to clients, PEM; default: no TLS for clients", &Options::client_tls,
           &TlsPaths::cert_file),
      file("key-file", "its private key, PEM", &Options::client_tls, &TlsPaths::key_file),
      file("trusted-ca-file", "authorities that sign clients' certificates, PEM", &Options::client_tls, &TlsPaths::trusted_ca_file),
      {"client-cert-auth", "", "refuse clients without a certificate signed by --trusted-ca-file; default false", "true or false",
       switch_setter(&Options::client_cert_auth)},
      file("peer-cert-file",
           "certificate chain shown to other members, PEM; its names include the host of --advertise-peer; default: no TLS",
           &Options::peer_tls, &TlsPaths::cert_file),
      file("peer-key-file", "its private key, PEM", &Options::peer_tls, &TlsPaths::key_file),
      file("peer-trusted-ca-file", "authorities that sign the members' certificates, PEM", &Options::peer_tls,
           &TlsPaths::trusted_ca_file),
  };
}

std::vector<OptionSpec> backup_options() {
  const std::string to_allowed = "a directory, or s3://BUCKET/PREFIX";
  const std::string endpoint_allowed = "http(s)://HOST[:PORT]";
  return {
      {"backup-to", "DIR|s3://BUCKET/PREFIX",
       "where the leader ships every write within a second, the same on each member: a directory that all of them see, or an "
       "S3-compatible bucket; default: no backup",
       to_allowed, text_setter([](Options& options) -> std::string& { return options.backup_to; })},
      {"backup-endpoint", "URL", "the server of the bucket, " + endpoint_allowed + "; default: that of AWS", endpoint_allowed,
       text_setter([](Options& options) -> std::string& { return options.backup_endpoint; })},
      {"backup-key-file", "FILE",
       "64 hexadecimal digits that encrypt the backup, the same on each member; `openssl rand -hex 32` makes them; default: it is "
       "not encrypted",
       "a file", text_setter([](Options& options) -> std::string& { return options.backup_key_file; })},
      duration("backup-copy-every", "how often the backup gets a copy of the whole state", &Options::backup_copy_every, seconds(1),
               std::chrono::hours(24 * 365)),
      duration("backup-keep", "how far back the backup can restore any moment", &Options::backup_keep, seconds(1),
               std::chrono::hours(24 * 3650)),
  };
}

std::vector<OptionSpec> audit_options() {
  return {
      {"audit-log", "FILE|journald",
       "one line of JSON for each change and refusal that clients of this member see: to a file, which is exchanged after 100 MiB, or to "
       "systemd's journal; default: none",
       "a file, or journald", text_setter([](Options& options) -> std::string& { return options.audit_log; })},
      {"audit-leave-out", "OPERATIONS", "operations that the audit log has only if they were refused, such as put,delete,transaction",
       "names, separated by commas", text_setter([](Options& options) -> std::string& { return options.audit_leave_out; })},
  };
}

std::vector<OptionSpec> tuning_options() {
  return {
      duration("heartbeat-interval", "time between a leader's heartbeats", &Options::heartbeat_interval, milliseconds(10),
               seconds(10)),
      duration("election-timeout", "silence of the leader after which the others elect one; at least three heartbeats",
               &Options::election_timeout, milliseconds(50), seconds(60)),
      number("snapshot-entries", "log entries between two checkpoints of the state", &Options::snapshot_entries, 100,
             1'000'000'000),
      bytes("max-request-bytes", "largest request", &Options::max_request_bytes, 4096, 1536 * 1024),
      duration("history-retention", "how long old revisions are kept", &Options::history_retention, seconds(1),
               std::chrono::hours(24 * 365)),
      bytes("history-bytes", "how much of old revisions is kept", &Options::history_bytes, 1ULL << 20, 1ULL << 40),
      bytes("quota-bytes", "what current data may take: a write that would pass it is refused", &Options::quota_bytes, 1ULL << 20,
            1ULL << 40),
      memory_max(),
      {"realtime", "",
       "the two threads that decide and flush run before everything else on the machine that has no real-time priority; for "
       "machines "
       "whose processors others use; needs CAP_SYS_NICE or an rtprio limit of 1; default false",
       "true or false", switch_setter(&Options::realtime)},
      {"log-level", "LEVEL", "what to log to standard error: " + level_allowed + "; default info", level_allowed, set_log_level},
      {"log-format", "FORMAT", "text or json; default text", "text, json", set_log_format},
  };
}

}  // namespace

const std::vector<OptionSpec>& option_table() {
  static const std::vector<OptionSpec> table = [] {
    std::vector<OptionSpec> all = identity_options();
    std::ranges::move(tls_options(), std::back_inserter(all));
    std::ranges::move(backup_options(), std::back_inserter(all));
    std::ranges::move(audit_options(), std::back_inserter(all));
    std::ranges::move(tuning_options(), std::back_inserter(all));
    return all;
  }();
  return table;
}

Result<void> set_option(Options& options, const OptionSpec& spec, std::string_view value) {
  if (spec.set(options, value).has_value()) return {};
  return fail(Errc::invalid_argument, "--" + spec.name + ": '" + std::string(value) + "' is not allowed; allowed: " + spec.allowed);
}

}  // namespace conclave::app
