#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "conclave/base/log_sink.hpp"
#include "conclave/base/prng.hpp"
#include "conclave/engine/config.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/engine/status.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/raft/core.hpp"
#include "health/health_monitor.hpp"
#include "health/peer_table.hpp"
#include "requests/client_table.hpp"
#include "requests/memory_account.hpp"

namespace conclave::engine {

/// The user that the requests of a connection run as.
struct Identity {
  enum class Proof : std::uint8_t { other, token };

  std::string user;
  std::uint64_t credential = mvcc::credential_of_certificate;  ///< as in mvcc::Caller
  ClusterTime until = ClusterTime::max();                      ///< a login by token ends with the token; may lag behind renewals
  ClusterTime signed_until{};                                  ///< as the token states it
  Proof proof = Proof::other;

  [[nodiscard]] mvcc::Caller caller() const { return {user, credential}; }
  /// Commands that this member makes by itself.
  [[nodiscard]] static Identity of_member() { return {{}, mvcc::credential_of_member}; }
};

/// How many watches a quota lets this member have under its prefix.
struct WatchQuota {
  std::uint64_t limit = 0;
  std::uint64_t used = 0;
};

/// What the parts of one engine share. The engine owns it; the parts hold references. Everything runs on the engine's thread.
struct Context {
  Context(const Config& config_in, raft::Recovered recovered, std::unique_ptr<mvcc::Machine> machine_in, const Ports& ports_in,
          LogSink& log_in, Prng prng_in, Instant start)
      : config(config_in),
        ports(ports_in),
        log(log_in),
        prng(prng_in),
        core(config_in.raft_config(), std::move(recovered), prng.split(1)),
        machine(std::move(machine_in)),
        now(start) {}

  const Config config;
  const Ports ports;
  LogSink& log;
  Prng prng;
  raft::Core core;
  std::unique_ptr<mvcc::Machine> machine;
  Instant now;
  std::map<ConnectionId, Identity> clients{};
  std::map<std::string, WatchQuota> watch_quotas{};  ///< by prefix: those that limit watches
  mutable ClientTable usage{log, now};
  Counters counters;
  MemoryAccount memory;
  MemoryAccount::Share link_memory{memory};  ///< the buffers of the links before this pass
  std::uint64_t reserved_for_links = 0;
  std::optional<Instant> starved_at{};  ///< when a client last had to wait for memory
  HealthMonitor health{*this};
  PeerTable peers{config, core};
  std::optional<Instant> backup_complete{};  ///< writes before this moment are in the backup that this member keeps
  std::optional<Index> backup_shipped{};  ///< the log behind it is kept as for a slow follower
  std::shared_ptr<const BackupStatus> backup_status{};
  raft::Timeline timeline{};  ///< as applied
  std::uint64_t db_size = 0;
  std::optional<Error> finished;

  /// Keeps an id that is known: a stored log may have later memberships without it, which a leader of 0.1.0 wrote.
  void take_timeline(const raft::Membership& applied) {
    if (timeline.id.is_zero() || !applied.timeline.id.is_zero()) timeline = applied.timeline;
  }
  /// The state is restored or imported, and the entry that gives the cluster its timeline and its first revision is not applied yet.
  [[nodiscard]] bool awaits_revision() const { return machine->meta().gap.is_open(); }
  [[nodiscard]] std::optional<MemberId> other_leader() const {
    const auto leader = core.leader();
    return leader && *leader != config.self ? leader : std::nullopt;
  }
  // What the cluster's settings say, else what is set for this member.
  [[nodiscard]] std::uint64_t quota_bytes() const {
    const std::uint64_t wanted = core.membership().settings.quota_bytes;
    return wanted == 0 ? config.quota_bytes : wanted;
  }
  [[nodiscard]] std::optional<Duration> given_retention() const {
    const std::uint64_t wanted = core.membership().settings.history_retention_millis;
    if (wanted == 0) return config.history_retention;
    return milliseconds(static_cast<std::int64_t>(wanted));
  }
  [[nodiscard]] std::uint64_t history_bytes_max() const {
    const std::uint64_t wanted = core.membership().settings.history_bytes;
    return wanted == 0 ? config.history_bytes_max : wanted;
  }
  /// The rules for an entry that is proposed now. Below the minimum, the leader's first entry raises the version.
  [[nodiscard]] MachineVersion machine_version() const { return std::max(machine->meta().machine_version, config.machine_version_min); }
  /// Why a request that needs this machine version cannot be taken; nothing: it can.
  [[nodiscard]] std::optional<std::string> too_new(MachineVersion needed) const {
    const MachineVersion in_force = machine_version();
    if (needed <= in_force) return std::nullopt;
    return "the request needs machine version " + to_string(needed) + ", but the cluster is at version " + to_string(in_force) +
           "; upgrade all members first";
  }
  /// etcd's clients give up a watch when they hear this, so the members of a new cluster do not say it while they wait for each other.
  [[nodiscard]] bool is_leaderless() const { return health.is_leaderless() && !awaits_revision(); }
  [[nodiscard]] ReplyHeader header() const {
    return {config.self, core.leader().value_or(MemberId{}), core.term(), machine->revision(), is_leaderless() && !core.leader(),
            health.clocks().median()};
  }
  void reply(ConnectionId connection, RequestId request, const ReplyBody& body) const {
    usage.on_reply(connection, body);
    ports.clients.reply(connection, request, header(), body);
  }
  void refuse(ConnectionId connection, RequestId request, Errc code, std::string text = {}) const {
    reply(connection, request, mvcc::Refused{code, std::move(text), machine->compacted()});
  }
};

}  // namespace conclave::engine
