#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/log_sink.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/base/tls_rules.hpp"
#include "conclave/lifecycle_core/start_mode.hpp"
#include "conclave/mvcc/limits.hpp"

namespace conclave::options {

using lifecycle::StartMode;

enum class LogFormat : std::uint8_t { text, json };

/// One member of --members or --initial-cluster.
using InitialMember = ListedMember;

/// Files of one side of TLS; empty means without.
struct TlsPaths {
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;
  TlsRules rules{};
  std::string client_cert_file{};  ///< presented to other members when connecting; empty: `cert_file`
  std::string client_key_file{};
  std::vector<std::string> self_signed_for{};  ///< not empty: the member makes the files, for these hosts
  bool operator==(const TlsPaths&) const = default;
};

/// What conclaved was asked to do, complete and checked: addresses that were left out are filled in. Once port 0 is replaced
/// by a free port it does not change; what a member learns later is its lifecycle::Identity.
struct Options {
  std::string name = "default";
  std::string data_dir = "conclave.data";
  std::string listen_client = "127.0.0.1:7400";  ///< empty: only the HTTP addresses serve the native protocol
  std::string listen_peer = "127.0.0.1:7401";
  std::string listen_http;                     ///< empty: no HTTP
  std::string listen_metrics;                  ///< empty: no separate port for metrics and probes
  std::string advertise_client;                ///< HOST:PORT, or unix://PATH; after parsing: never empty
  std::string advertise_peer;                  ///< after parsing: never empty
  std::string advertise_http;                  ///< after parsing: empty only without HTTP
  std::vector<std::string> more_peer;          ///< further addresses like `listen_peer`
  std::vector<std::string> more_http;          ///< further addresses like `listen_http`
  std::vector<std::string> plain_http;         ///< further addresses that serve HTTP without `client_tls`
  std::vector<std::string> more_metrics;       ///< further addresses like `listen_metrics`
  std::vector<std::string> cors;               ///< origins whose pages may ask; "*": all
  StartMode mode = StartMode::alone;
  std::vector<InitialMember> initial_cluster;  ///< the list of `mode`, sorted by name; contains `name` unless this member joins
  std::string restore_from;                    ///< with --members: the backup that a new cluster begins with; empty: none
  std::vector<InitialMember> standby_members;  ///< spares and replicas, whose data prevents a new cluster
  InitialMember recover_from;                  ///< the survivor of a lost majority, with its peer address; no name: none
  std::string recovery_id;                     ///< a recovery happens once for each id
  Duration recover_after{};                    ///< how long most voters are empty before a recovery without an operator; zero: never
  bool force_new_cluster = false;              ///< etcd's flag: recover the cluster from this member's data
  bool realtime = false;                       ///< the threads that replicate have a real-time priority
  std::vector<std::string> join_endpoints;     ///< of --join: where the clients of the running cluster connect
  bool as_etcd = false;                        ///< the options came as etcd's
  bool standby = false;                        ///< it joins as a spare
  bool replica = false;                        ///< it joins as a read replica
  bool never_lead = false;
  std::string zone;                            ///< empty: unknown
  std::string join_user;                       ///< who asks at join_endpoints; empty: nobody, or the certificate's name
  std::string join_password_file;
  std::string root_password_file;  ///< a new timeline without users gets the user root with this password, and access control; empty: neither
  std::string kubernetes_node;     ///< its label gives `zone`, if that is empty
  std::string kubernetes_account_dir = "/var/run/secrets/kubernetes.io/serviceaccount";
  std::string cluster_token = "conclave";
  bool token_given = false;
  bool name_given = false;
  bool peer_address_given = false;
  bool random_peer_port = false;  ///< the system chose the port of `advertise_peer`
  std::string discovery;      ///< URL of a meeting place; empty: none
  std::string discovery_srv;  ///< domain whose SRV records name the members; empty: none
  bool formats = false;       ///< only print which formats and versions this program knows
  bool check = false;         ///< only verify the data directory
  bool doctor = false;        ///< only describe the copies of the state
  TlsPaths client_tls;
  bool client_cert_auth = false;
  TlsPaths peer_tls;
  Duration heartbeat_interval = milliseconds(100);
  Duration election_timeout = seconds(1);
  std::uint64_t snapshot_entries = 100'000;
  std::uint64_t max_request_bytes = mvcc::default_value_bytes;
  std::uint64_t max_txn_ops = mvcc::default_txn_operations;
  Duration watch_progress_interval = seconds(10);
  std::uint64_t max_concurrent_streams = 2'000;  ///< of one HTTP/2 connection
  std::uint64_t http_threads = 0;                ///< zero: by the number of processors
  Duration history_retention{};  ///< zero: the cluster's default
  Duration scrub_interval = std::chrono::days(1);  ///< zero: only on request, and after damage
  std::uint64_t history_bytes = 0;  ///< zero: by the size of the volume
  std::uint64_t preallocate_bytes = 0;  ///< likewise
  std::uint64_t quota_bytes = 2ULL << 30;
  std::uint64_t memory_max = 0;  ///< zero: what the system lets the process have
  std::string backup_to;        ///< a directory or s3://BUCKET/PREFIX; empty: no continuous backup
  std::string backup_endpoint;  ///< URL of an S3-compatible server; empty: AWS
  std::string backup_key_file;  ///< empty: it is not encrypted
  Duration backup_copy_every = std::chrono::hours(24);
  Duration backup_keep = std::chrono::hours(24 * 7);
  std::string audit_log;        ///< a file, or journald; empty: none
  std::string audit_leave_out;  ///< operations, separated by commas
  LogLevel log_level = LogLevel::info;
  LogFormat log_format = LogFormat::text;
};

/// What came of the command line: options to run with, or a text to print and the code to exit with.
struct Parsed {
  std::optional<Options> options;
  std::string output;
  int exit_code = 0;
  std::vector<std::string> warnings{};  ///< about options and variables that are not used as they were given
};

inline constexpr int exit_usage = 2;

/// True unless `data_dir` belongs to a member already.
[[nodiscard]] bool is_first_start(const std::string& data_dir);

/// Whether the native protocol has TLS at the address that this member advertises.
[[nodiscard]] bool advertises_tls(const Options& options);

/// Whether clients may connect without a certificate, but must then log in with a password, also while access control is off.
[[nodiscard]] bool demands_certificate_or_password(const Options& options);

/// Reads flags (without the program's name), the CONCLAVED_* variables among the NAME=VALUE entries of `environment`, and the file
/// named by --config, in this order of precedence. A wrong value names the flag, its origin, the value and what is allowed, with
/// exit code 2. With --as-etcd it also reads etcd's flags and the ETCD_* variables.
[[nodiscard]] Parsed parse_options(std::span<const std::string> arguments, const std::string& version,
                                   std::span<const std::string> environment = {});

}  // namespace conclave::options
