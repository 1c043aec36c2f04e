#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "conclave/base/result.hpp"
#include "conclave/base/time.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/raft/config.hpp"

namespace conclave::engine {

struct Config {
  std::string name;
  std::string version;  ///< of the program, for status
  MemberId self;
  Incarnation incarnation;
  ClusterId cluster;
  std::string cluster_token;   ///< with a name it gives a member's number
  std::string login_secret;    ///< random; becomes the cluster's if this member draws the timeline
  std::string root_password;   ///< not empty: a new cluster gets the user root and access control before this member serves it
  std::string client_address;  ///< HOST:PORT where clients reach this member; recorded in the membership
  std::string http_address;    ///< HOST:PORT where it serves HTTP, recorded likewise; empty: it does not
  std::string zone;            ///< recorded likewise; empty: unknown
  bool never_lead = false;     ///< it leads only while no other voter can
  bool certificates_replace_passwords = false;  ///< a certificate also logs in as a user who has a password
  // These two are lower only in tests, which stage the upgrade to a future version.
  MachineVersion machine_version_min = mvcc::machine_version_min;
  MachineVersion machine_version_max = mvcc::machine_version_max;

  Duration tick = milliseconds(10);
  Duration heartbeat_interval = milliseconds(100);
  Duration election_timeout = seconds(1);
  raft::Config raft;  ///< self, incarnation and the tick counts are filled in from the fields above by raft_config()
  mvcc::MachineConfig machine;

  std::size_t batch_bytes_max = 256 * 1024;  ///< a pending batch is cut at this
  std::size_t batch_commands_max = 4096;
  /// A key behind others that wait for their turn waits so long for a command to share a batch with, or for three flushes, which is
  /// about what the next release takes; the second is the most.
  Duration company_wait = milliseconds(1);
  Duration company_wait_max = milliseconds(20);
  /// What current data may take while this member leads: it goes with every entry, so members may differ.
  std::uint64_t quota_bytes = 2ULL << 30;
  std::size_t pending_bytes_max = 64 << 20;  ///< waiting commands; beyond: overloaded
  /// Of each kind of command (renewals, small writes, large ones), what may be on its way to a commit. Nothing can overtake that.
  std::size_t window_bytes = 2 << 20;
  std::uint64_t window_keys = 250'000;  ///< the same bound for the keys that these commands visit in ranges and leases
  std::size_t small_write_bytes_max = 16 << 10;
  std::size_t unflushed_bytes_max = 64 << 20;  ///< that a leader commits ahead of its own disk
  std::size_t watches_max = 100'000;
  std::size_t watch_queue_bytes_max = 1 << 20;  ///< pushed and not written, for each connection; more for one that reads fast
  std::size_t history_read_bytes = 1 << 20;
  std::size_t event_frame_bytes = 1 << 20;  ///< a revision with more events for a watch spans frames
  std::size_t reads_waiting_max = 65'536;
  std::size_t slice_keys = 4096;             ///< that a long read looks at in one step
  std::uint64_t memory_max = 0;              ///< of the process; zero: no limit
  std::uint64_t replaced_state_bytes_max = 64 << 20;  ///< a larger state leaves the memory before a snapshot is loaded
  std::uint64_t long_apply_keys = 50'000;    ///< an entry that may visit more keys is applied by Ports::worker
  /// While StateStore::backlog_bytes() exceeds this, entries are applied at `throttled_bytes_per_second`; beyond twice as much, not at all.
  std::size_t state_backlog_bytes = 128 << 20;
  std::size_t throttled_bytes_per_second = 4 << 20;

  Duration renew_coalescing = milliseconds(20);
  Duration renewal_interval_max = milliseconds(350);
  Duration time_entry_interval = seconds(5);    ///< while leases exist
  std::size_t expire_batch_max = 1000;          ///< leases in one expire command
  Duration expire_interval = milliseconds(50);  ///< between expire commands: mass expiry is paced
  Duration bookmark_interval = seconds(10);
  Duration hash_interval = seconds(60);
  Duration forward_patience = seconds(2);  ///< a forwarded request without an answer and without a session becomes unknown

  std::uint64_t checkpoint_log_bytes = 256ULL << 20;    ///< of log after which a checkpoint starts; twice the data if that is more,
  std::uint64_t checkpoint_log_bytes_max = 1ULL << 30;  ///< but at most so many
  Duration checkpoint_interval = seconds(60);
  std::uint64_t snapshot_entries = 100'000;  ///< applied entries after which a checkpoint starts, whatever their bytes
  std::uint64_t log_keep_entries = 10'000;   ///< kept for slow followers beyond the checkpoint
  std::uint64_t log_keep_bytes = 128 << 20;  ///< but no more than this: a start reads them

  std::optional<Duration> history_retention;  ///< nothing: the cluster's mvcc::DefaultRetention
  bool had_default_retention = true;          ///< false: with etcd's flags, under which not even an old cluster had the hour
  std::uint64_t history_bytes_max = 2ULL << 30;
  Duration compaction_interval = seconds(60);

  /// After so long without a commit that is due, cluster time stands, and renewals are answered without one.
  [[nodiscard]] Duration commit_patience() const { return election_timeout / 2; }
  /// The time between two entries that hold only renewals with time to spare. Their wait must not look like a stall.
  [[nodiscard]] Duration renewal_interval() const { return std::min(renewal_interval_max, commit_patience() * 7 / 10); }
  [[nodiscard]] Result<void> validate() const;
  [[nodiscard]] raft::Config raft_config() const;
};

}  // namespace conclave::engine
