#include "settings.hpp"

#include <absl/strings/str_split.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "conclave/base/address.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/limits.hpp"
#include "conclave/http/unix_socket.hpp"
#include "conclave/storage/volume.hpp"
#include "memory_guard.hpp"
#include "scheduling.hpp"

namespace conclave::app {
namespace {

// The state machine's limits change only with its version, so the ranges of the options must stay within them.
static_assert(limits::txn_ops_min <= mvcc::default_txn_operations && limits::txn_ops_max <= mvcc::Limits{}.txn_operations_max);
static_assert(limits::request_bytes_max <= mvcc::Limits{}.value_bytes_max);

// Memory of a member beside its data: entries for followers that lag (older ones are read from disk) and WiredTiger's cache, which
// holds only what is on its way to the disk, because reads are answered from memory.
constexpr std::size_t memory_log_bytes = 8 << 20;
constexpr std::size_t cache_bytes = 16 << 20;

/// The usual size of a cache or queue suits a member with 1 GiB. One that has less `room` gets a smaller one in proportion, but at
/// least a quarter, which still holds the largest request. A `room` of zero is unknown.
std::size_t scaled_to(std::uint64_t room, std::size_t usual_bytes) {
  return room == 0 ? usual_bytes : usual_bytes / 1024 * std::clamp<std::uint64_t>(room >> 20U, 256, 1024);
}

void fit_to_machine(engine::Config& config, const Options& options) {
  const std::uint64_t memory = config.memory_max = memory_of(options);
  const std::uint64_t volume = storage::volume_bytes(options.data_dir);
  config.raft.memory_log_bytes_max = scaled_to(memory, memory_log_bytes);
  config.state_backlog_bytes = scaled_to(memory, config.state_backlog_bytes);
  config.unflushed_bytes_max = scaled_to(memory, config.unflushed_bytes_max);
  config.watches_max = std::min(config.watches_max, scaled_to(memory, 200 * 1024));
  // Queued writes still enter the log after the disk has become low.
  config.pending_bytes_max = std::min(scaled_to(memory, config.pending_bytes_max), scaled_to(volume, config.pending_bytes_max));
  config.history_bytes_max = options.history_bytes != 0 ? options.history_bytes : std::min(config.history_bytes_max, volume / 8);
  // Only a checkpoint frees the log and the compacted history.
  config.checkpoint_log_bytes = std::min(config.checkpoint_log_bytes, volume / 32);
  config.log_keep_bytes = std::min(config.log_keep_bytes, volume / 64);
}

/// Errors name the directory so that it is found without knowing where the member was started.
std::string full_path(const std::string& path) {
  std::error_code failed;
  const auto full = std::filesystem::absolute(path, failed);
  return failed ? path : full.lexically_normal().string();
}

std::string random_secret() {
  std::string secret(32, '\0');
  const int drawn = ::getentropy(secret.data(), secret.size());
  CONCLAVE_ASSERT(drawn == 0);
  return secret;
}

}  // namespace

std::uint64_t memory_of(const Options& options) { return options.memory_max == 0 ? memory_limit() : options.memory_max; }

std::size_t reserve_connections(const Options& options, std::size_t descriptors) {
  return std::min(scaled_to(memory_of(options), 1024) / 4, descriptors / 8);
}

std::vector<http::ListenAddress> http_addresses(const std::vector<std::string>& addresses, bool plain) {
  std::vector<http::ListenAddress> parsed;
  for (const std::string& text : addresses) {
    const auto address = parse_address(text, true);
    CONCLAVE_ASSERT(address.has_value() || text.starts_with(http::unix_prefix));
    parsed.push_back(address ? http::ListenAddress{address->host, address->port, plain} : http::ListenAddress{text, 0, plain});
  }
  return parsed;
}

engine::Config engine_settings(const Options& options, const lifecycle::Identity& self, const std::string& version) {
  engine::Config config;
  config.name = self.name;
  config.version = version;
  config.self = self.id();
  config.incarnation = self.incarnation;
  config.cluster = self.cluster;
  config.cluster_token = self.token;
  config.login_secret = random_secret();
  config.heartbeat_interval = options.heartbeat_interval;
  config.election_timeout = options.election_timeout;
  config.raft.snapshot_chunk_doublings = 3;  // up to 2 MiB
  config.raft.snapshot_window = 3;           // within what the transport's queue holds
  config.quota_bytes = options.quota_bytes;
  config.client_address = options.advertise_client;
  config.http_address = options.advertise_http;
  config.certificates_replace_passwords = options.client_cert_auth;
  config.never_lead = options.never_lead;
  config.snapshot_entries = options.snapshot_entries;
  config.bookmark_interval = options.watch_progress_interval;
  if (options.history_retention != Duration()) config.history_retention = options.history_retention;
  config.had_default_retention = !options.as_etcd;
  fit_to_machine(config, options);
  return config;
}

storage::Options storage_settings(const Options& options, const lifecycle::Identity& self, raft::Membership bootstrap) {
  storage::Options settings;
  settings.directory = full_path(options.data_dir);
  settings.owner = {self.id(), self.name, self.cluster,
                    self.token};
  settings.bootstrap = std::move(bootstrap);
  settings.scrub_interval = options.scrub_interval;
  const std::uint64_t memory = memory_of(options);
  settings.cache_bytes = scaled_to(2 * memory, cache_bytes);  // it must hold several transactions of the state thread
  settings.keep_log_bytes = scaled_to(memory, memory_log_bytes);
  settings.chunk_bytes = scaled_to(4 * memory, settings.chunk_bytes);
  settings.dirty_bytes_max = scaled_to(memory, settings.dirty_bytes_max);
  settings.machine.history_window_bytes = scaled_to(memory, settings.machine.history_window_bytes);
  settings.log_file_bytes =
      options.preallocate_bytes != 0 ? options.preallocate_bytes : storage::file_bytes_for(storage::volume_bytes(options.data_dir));
  settings.disk.hard_bytes = 2 * settings.log_file_bytes;
  return settings;
}

gateway::Config http_settings(const Options& options, const std::string& version, const Descriptors& descriptors) {
  gateway::Config config;
  if (!options.listen_http.empty()) {
    const http::ListenAddress first = http_addresses({options.listen_http}, false).front();
    config.http.host = first.host;
    config.http.port = first.port;
  }
  config.http.more = http_addresses(options.more_http, false);
  for (http::ListenAddress& address : http_addresses(options.plain_http, true)) config.http.more.push_back(std::move(address));
  config.http.tls = {options.client_tls.cert_file, options.client_tls.key_file, options.client_tls.trusted_ca_file,
                     options.client_cert_auth, options.client_tls.rules};
  config.http.tls.rules.strict_as_etcd = options.as_etcd;
  config.version = version;
  config.peer_tls = !options.peer_tls.cert_file.empty();
  config.cors = options.cors;
  config.http.hosts = {{options.advertise_http, options.advertise_client, options.advertise_peer}, "add the page's origin to --cors"};
  config.http.hosts.names.append_range(options.cors);
  config.election_timeout = options.election_timeout;
  // The other processors are for the loop, the disk's threads and the kernel's network work.
  config.threads = options.http_threads != 0 ? options.http_threads : std::clamp<std::size_t>(usable_processors() / 2, 1, 8);
  config.requests = {options.max_request_bytes, options.max_txn_ops};
  config.http.limits.http2.streams_max = static_cast<std::uint32_t>(options.max_concurrent_streams);
  config.http.limits.turned_away_max = std::min(config.http.limits.turned_away_max, descriptors.http / 4);
  config.http.limits.reserve_max = reserve_connections(options, descriptors.http);
  config.http.limits.connections_max = descriptors.http - config.http.limits.turned_away_max - config.http.limits.reserve_max;
  return config;
}

AuditLog::Options audit_settings(const Options& options) {
  AuditLog::Options audit;
  audit.file = options.audit_log;
  audit.left_out = absl::StrSplit(options.audit_leave_out, ',', absl::SkipEmpty());
  return audit;
}

}  // namespace conclave::app
