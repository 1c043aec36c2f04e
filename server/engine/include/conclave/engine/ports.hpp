#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "conclave/engine/types.hpp"
#include "conclave/mvcc/overlay.hpp"
#include "conclave/mvcc/state_row.hpp"
#include "conclave/raft/ready.hpp"

/// Everything the engine touches. A port only enqueues: it never calls back into the engine; what it has to tell comes later as an
/// Event through Engine::deliver. Time is not a port: whoever drives the engine passes `now`
/// (docs/decisions/0002-time-is-an-argument.md).
namespace conclave::engine {

/// The raft log. Writes are executed in order. A crash keeps every write that was reported durable, any prefix of the rest, and
/// perhaps a torn last one, which recovery removes. A failed write or flush is not retried: StorageFailed is delivered and the
/// process ends.
class LogStore {
 public:
  virtual ~LogStore() = default;
  /// Answered by LogDurable with this or a later id.
  virtual void submit(raft::Write write) = 0;
  /// Entries from `from` on, at least one unless they were cut, up to `bytes_max`. Answered by LogEntries.
  virtual void read(MemberId peer, Index from, std::size_t bytes_max) = 0;
  /// Entries up to and including `to` may be removed; they are in a durable checkpoint. Lazy.
  virtual void cut(raft::EntryId to) = 0;
};

struct HistoryLimits {
  std::size_t bytes_max = 0;
  std::size_t revision_bytes_max = SIZE_MAX;  ///< a larger revision may come in pieces of about this size
  EventPosition start{};                      ///< in the first revision: a HistoryRead::rest
};

/// What the stores wait for while they purge, that is, remove compacted values from their files (docs/decisions/0330).
struct PurgeNeeds {
  bool checkpoint = false;  ///< a purge begins or ends with the next one
  Index log_until{};        ///< the log's files hold such values until it is cut up to here
};

/// The durable form of the state machine: rows, and the applied index they belong to, in one transaction. A crash returns to some
/// earlier consistent point that is not before the last checkpoint reported. It never holds anything beyond the index given to
/// set_durable.
class StateStore {
 public:
  virtual ~StateStore() = default;
  /// Hands over what one applied entry changed, in order, without gaps in meta.applied (a membership or empty entry has a delta
  /// too).
  virtual void apply(mvcc::StateDelta delta) = 0;
  /// Deltas up to this index may go to disk.
  virtual void set_durable(Index durable) = 0;
  /// Starts a checkpoint of everything handed over and allowed so far. Answered by CheckpointDone, when the work that comes with it
  /// is done as well. `data_bytes` is what current keys and values take: what the store holds beyond that is old.
  virtual void checkpoint(std::uint64_t data_bytes) = 0;
  /// Event batches with revisions in [from, to], ascending, up to `bytes_max` but at least one. Answered by HistoryRead. What was
  /// handed over by apply() counts, on disk or not. Events and values that `wanted` has no use for may be left out.
  virtual void read_history(std::uint64_t token, const mvcc::WatchSpec& wanted, Revision from, Revision to, HistoryLimits limits) = 0;
  /// Answered by OverlayRead.
  virtual void read_overlay(std::uint64_t token, mvcc::OverlayQuery query) = 0;
  /// The memory of history that was handed over and is not written yet, about. It does not wait.
  [[nodiscard]] virtual std::size_t backlog_bytes() const { return 0; }
  /// The disk space that the log may take before the last checkpoint, and again after it. It does not wait.
  [[nodiscard]] virtual std::uint64_t log_room_bytes() const { return UINT64_MAX; }
  /// It does not wait.
  [[nodiscard]] virtual PurgeNeeds purge_needs() const { return {}; }
  /// Answered by HistoryMeasured, if the store knows sizes and times.
  virtual void measure_history() {}
  /// When revisions came, about one note a second while they do, from the last one at or before `from` on. They are notes of this
  /// machine's clock, not part of the state, and may be lost in a crash. Answered by TimesRead.
  virtual void read_times(std::uint64_t token, Revision from) = 0;
};

enum class SnapshotContent : std::uint8_t {
  without_keys,  ///< and without history
  current,       ///< no history, which a restore drops anyway
  history,       ///< for a member, with each large value once
};

/// When the keys of a received snapshot come into memory.
enum class LoadKeys : std::uint8_t {
  from_stream,    ///< as they arrive, beside the old state
  after_install,  ///< from the disk, in load_installed()
};

/// Snapshots: images of the state at an applied index, read in chunks. Sending reads from a pinned checkpoint; receiving writes a
/// second set of tables that becomes the state only by a log write with install_snapshot.
class SnapshotStore {
 public:
  virtual ~SnapshotStore() = default;
  /// Answers with SnapshotChunkRead. The first read of a transfer (no meta) pins the newest checkpoint at or past at_least for this
  /// peer, or makes one. `membership` is the committed membership that goes with applied indexes from `membership_index` on.
  virtual void read(const raft::SnapshotRead& request, SnapshotContent content) = 0;
  virtual void release(MemberId peer) = 0;
  /// Stores a received chunk. Answered by SnapshotStored. The last chunk verifies the whole and makes it durable.
  /// `keys` counts for the first chunk only.
  virtual void store(raft::SnapshotReceived chunk, LoadKeys keys) = 0;
  /// After a write with install_snapshot is durable: builds the machine from the installed rows. Answered by MachineLoaded.
  virtual void load_installed(const raft::SnapshotMeta& meta) = 0;
  /// The membership in force at and after an applied index; checkpoints record it so that snapshots can name theirs.
  virtual void set_membership(Index from, const raft::Membership& membership) = 0;
};

struct StateInMemory {
  Index applied;                             ///< of the last delta that the state store was given
  std::vector<mvcc::KeyValuePtr> keys;       ///< all, in their order
  std::vector<mvcc::EventBatchPtr> history;  ///< the newest revisions, ascending
};

/// Rereads the stored files and mends them. It reports ScrubNews.
class Scrub {
 public:
  virtual ~Scrub() = default;
  /// Begins a pass at full speed, unless one runs so, or one with at least this number has ended.
  virtual void begin(std::uint64_t pass) = 0;
  virtual void take_memory(StateInMemory state) = 0;
  /// Nothing: no peer is left to ask.
  virtual void take_copies(std::uint64_t token, std::optional<Bytes> answer) = 0;
  /// For a peer. Answered by CopiesRead.
  virtual void read_copies(MemberId peer, std::uint64_t token, Bytes request) = 0;
};

/// Links to peers: lossy, unordered across reconnects. Frames to a peer without a link are dropped (PeerUnreachable). A message
/// that is not raft's arrives at most once, and not after its link was closed; raft bears repeats and late messages.
class PeerLinks {
 public:
  virtual ~PeerLinks() = default;
  virtual void send(MemberId to, PeerMessage message) = 0;
  /// Who there is, with addresses and incarnations: links to others are refused or closed.
  virtual void set_members(const raft::Membership& membership) = 0;
};

/// Links to clients. Everything is queued; a connection that is gone swallows it.
class ClientLinks {
 public:
  virtual ~ClientLinks() = default;
  virtual void reply(ConnectionId connection, RequestId request, const ReplyHeader& header, const ReplyBody& body) = 0;
  /// One frame of events for all these watches of one group. `events` comes from EventEncoder and is shared between connections.
  /// `more`: further frames of the same revision follow. Returns the bytes queued, which ClientWritten later gives back.
  virtual std::size_t push_events(ConnectionId connection, std::span<const WatchId> watches, Revision revision, const Bytes& events,
                                  bool more) = 0;
  virtual std::size_t push_bookmark(ConnectionId connection, std::span<const WatchId> watches, Revision revision) = 0;
  virtual void push_watch_ended(ConnectionId connection, WatchId watch, const WatchEnded& why) = 0;
  virtual void push_turn(ConnectionId connection, WatchId watch, const mvcc::TurnFired& turn) = 0;
  /// This member has had no leader for an election timeout (or has one again): the client should move its watches and renewals.
  virtual void push_leader_news(ConnectionId connection, bool has_leader, MemberId leader) = 0;
  virtual void close(ConnectionId connection, const Error& why) = 0;
  /// What was said so far leaves now, where it would otherwise leave when the pass of the engine ends. Costs a system call for each
  /// connection that was told something. Nothing to do for who hands everything on at once.
  virtual void flush() {}
};

/// A command waiting to be put into a log entry.
struct PendingCommand {
  MemberId origin;
  Incarnation incarnation;
  std::uint64_t request = 0;
  std::string identity;
  std::uint64_t auth_revision = 0;
  Bytes command;  ///< verified request bytes
  std::uint64_t visited_keys = 0;  ///< the leader's estimate; not part of the entry
};

/// What a leader decides for a log entry, so that all members apply it alike.
struct BatchHead {
  MachineVersion version;
  ClusterTime stamp{};
  std::uint64_t quota_bytes = UINT64_MAX;  ///< as in mvcc::Batch
};

/// Between the bytes of a log entry and the values the state machine applies. Implemented by server/codec; pure.
class BatchCodec {
 public:
  virtual ~BatchCodec() = default;
  [[nodiscard]] virtual Bytes encode(const BatchHead& head, std::span<const PendingCommand> commands) const = 0;
  /// Views into `payload` and `arena`. A command that does not decode becomes mvcc::Undecodable; a batch whose frame does not is
  /// Errc::corruption (it was committed by a bug: the member stops).
  [[nodiscard]] virtual Result<mvcc::Batch> decode(const Bytes& payload, Arena& arena) const = 0;
  /// The same for the request bytes of one command.
  [[nodiscard]] virtual mvcc::CommandBody decode_body(const Bytes& command, Arena& arena) const = 0;
  /// Request bytes of commands that only a leader makes.
  [[nodiscard]] virtual Bytes expire_leases(std::span<const LeaseId> ids) const = 0;
  [[nodiscard]] virtual Bytes renew_leases(std::span<const LeaseId> ids) const = 0;
  [[nodiscard]] virtual Bytes compact(Revision revision) const = 0;
  [[nodiscard]] virtual Bytes write(const mvcc::Op& op) const = 0;
  [[nodiscard]] virtual Bytes set_machine_version(MachineVersion version) const = 0;
  [[nodiscard]] virtual Bytes access_change(const mvcc::AccessChange& change) const = 0;
};

/// Encodes events once per watch group. Pure.
class EventEncoder {
 public:
  virtual ~EventEncoder() = default;
  /// `user` made the revision that the events belong to; it may be empty.
  [[nodiscard]] virtual Bytes encode(std::span<const mvcc::Event> events, ByteView user, bool want_previous, bool keys_only) const = 0;
};

/// A login by password. User and address let checks be scheduled so that failing logins do not delay others.
struct PasswordCheck {
  std::string user;
  std::string address;   ///< of the client, with or without a port
  std::string verifier;  ///< empty: there is no such user, or the user has no password
  std::string password;
};

/// What takes long on purpose, one after the other and not on the engine's thread. Both are answered by PasswordDone with the
/// token.
class Passwords {
 public:
  virtual ~Passwords() = default;
  /// Whether the verifier was made of this password.
  virtual void check(std::uint64_t token, PasswordCheck login) = 0;
  virtual void make(std::uint64_t token, std::string password) = 0;
  /// What only those can say of the text who know the key. At once, and always the same.
  [[nodiscard]] virtual std::string sign(ByteView key, ByteView text) const = 0;
};

/// Runs long work on another thread. The engine gives it one piece at a time.
class Worker {
 public:
  virtual ~Worker() = default;
  /// Answered by WorkDone. `work` owns all that it uses.
  virtual void run(std::function<void()> work) = 0;
};

/// The ports of one engine; all outlive it.
struct Ports {
  LogStore& log;
  StateStore& state;
  SnapshotStore& snapshots;
  PeerLinks& peers;
  ClientLinks& clients;
  const BatchCodec& batches;
  const EventEncoder& events;
  Passwords& passwords;
  Worker* worker = nullptr;  ///< null: all entries are applied on the engine's thread
  Scrub* scrub = nullptr;    ///< null: the stores have none
  /// Reads the time of day, in milliseconds since 1970. Empty: clocks are not compared, and raise no revision.
  std::function<std::int64_t()> wall_clock{};
};

}  // namespace conclave::engine
