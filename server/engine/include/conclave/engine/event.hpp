#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/engine/client_list.hpp"
#include "conclave/engine/scrub_status.hpp"
#include "conclave/engine/types.hpp"
#include "conclave/mvcc/machine.hpp"
#include "conclave/mvcc/overlay.hpp"
#include "conclave/raft/ready.hpp"

/// Everything that can happen to an engine, as one variant.
namespace conclave::engine {

/// Which failed requests a client sends again by itself, here or at another member.
enum class ClientRepeats : std::uint8_t {
  everything,  ///< also a write whose outcome is unknown, and a watch that has ended
  refusals,    ///< only requests that have had no effect
  nothing,
};

struct ClientConnected {
  ConnectionId connection;
  std::string identity;   ///< common name of the verified certificate, or empty
  std::string address{};  ///< of the other end, for people
  bool own = false;       ///< the member itself asks: nothing is asked back
  ClientProtocol protocol = ClientProtocol::native;
  std::uint16_t port = 0;  ///< if `address` has none, and the requests all come from one
  ClientRepeats repeats = ClientRepeats::everything;
  bool has_certificate = false;  ///< a verified one, perhaps without a common name
};
struct ClientClosed {
  ConnectionId connection;
};
struct ClientAsked {
  ConnectionId connection;
  RequestId request;
  ClientBody body;
  std::uint16_t port = 0;  ///< tells apart the sockets that share a connection
};
/// Bytes of pushed frames that left for the network.
struct ClientWritten {
  ConnectionId connection;
  std::size_t bytes = 0;
};

struct PeerConnected {
  MemberId peer;
  Incarnation incarnation;
};
struct PeerClosed {
  MemberId peer;
  bool by_other_side = false;  ///< closed or reset by the other side, not by silence or by us
};
struct PeerUnreachable {
  MemberId peer;  ///< a frame was dropped
};
struct PeerSaid {
  MemberId from;
  PeerMessage message;
};

struct LogDurable {
  raft::WriteId id;
  std::size_t bytes = 0;  ///< written since the last report; paces checkpoints
  Duration flush{};       ///< what the disk alone took for it; zero where nobody measures
};
struct LogEntries {
  MemberId peer;
  Index from;
  std::vector<raft::EntryPtr> entries;  ///< empty: cut
};
struct CheckpointDone {
  raft::EntryId applied;
  std::uint64_t db_size = 0;  ///< bytes on disk
  Duration flush{};           ///< what making the written state durable took; zero where nobody measures
};
struct HistoryRead {
  std::uint64_t token = 0;
  Revision from;
  std::vector<mvcc::EventBatchPtr> batches;
  bool compacted = false;  ///< `from` is gone
  Revision covered{};      ///< if not zero: the watch wants no other event up to here
  std::optional<EventPosition> rest{};  ///< the only batch lacks further events, which begin there
  bool damaged = false;
};
struct OverlayRead {
  std::uint64_t token = 0;
  mvcc::HistoryOverlay overlay;
  bool compacted = false;
  bool damaged = false;
};
struct HistoryMeasured {
  struct Span {
    Revision last;
    std::uint64_t bytes = 0;
    Duration age{};  ///< of `last`, at least
  };
  Index applied;            ///< of the state that was measured
  std::vector<Span> spans;  ///< ascending
  /// Since a program that has the default retention of seven days first opened the store.
  std::optional<Duration> since_upgrade{};
};
struct TimesRead {
  std::uint64_t token = 0;
  std::vector<RevisionTime> rows;
  bool more = false;
};
struct SnapshotChunkRead {
  MemberId peer;
  std::optional<raft::SnapshotChunk> chunk;
  bool damaged = false;  ///< that is why there is none
};
struct SnapshotStored {
  raft::EntryId last;
  std::uint64_t next_offset = 0;
  bool complete = false;
  bool ok = true;
};
struct MachineLoaded {
  raft::SnapshotMeta meta;
  std::unique_ptr<mvcc::Machine> machine;
  std::uint64_t db_size = 0;  ///< as CheckpointDone::db_size
};
/// Room on the disk passed a mark (architecture, section 4).
struct DiskSpace {
  bool low = false;        ///< below the soft mark: no growth
  bool full = false;       ///< below the hard mark: the log lives on its reserve
  bool exhausted = false;  ///< the reserve is used up too: no entries
};
/// This process is about to outgrow its memory, or is not any more.
struct MemorySpace {
  bool low = false;
};
/// How far the backup that this member keeps is behind, and up to where it has the log; nothing: it keeps none.
struct BackupNews {
  std::optional<Duration> behind;
  std::optional<Index> shipped{};
  std::shared_ptr<const BackupStatus> status{};  ///< a pointer, because every event takes the size of the largest
};
/// What the Passwords were asked for.
struct PasswordDone {
  std::uint64_t token = 0;
  Errc error = Errc::internal;  ///< only if `ok` is false: overloaded, or unauthenticated for a wrong password
  bool ok = false;
  std::string verifier{};  ///< of make()
};
/// What the Worker was given has run.
struct WorkDone {};
/// The disk failed: the engine stops taking work and asks to be ended.
struct StorageFailed {
  Error error;
};
/// Graceful shutdown: a leader hands over first.
struct ShutdownAsked {};
/// A peer has reported that the removal of this member is committed.
struct MemberRemoved {};
/// Whether a peer has another history of this cluster, so that an operator must choose.
struct RivalCluster {
  bool seen = false;
};
/// A peer wants to see which members can store an entry. Only a leader acts on it.
struct RollCallAsked {};
/// An operator has seen what an unattended recovery lost. Only a leader acts on it.
struct LossAcknowledged {};
/// An operator wants a scrub whose number is at least `pass`.
struct ScrubAsked {
  std::uint64_t pass = 0;
};
struct ScrubNews {
  std::shared_ptr<const ScrubStatus> status;
};
/// Answered by Scrub::take_memory().
struct MemoryWanted {};
/// Answered by Scrub::take_copies(), unless the peer is silent.
struct CopiesWanted {
  std::uint64_t token = 0;
  std::size_t skipped_peers = 0;
  Bytes request;
};
struct CopiesRead {
  MemberId peer;
  RepairMessage answer;
};

using Event =
    std::variant<ClientConnected, ClientClosed, ClientAsked, ClientWritten, PeerConnected, PeerClosed, PeerUnreachable, PeerSaid,
                 LogDurable, LogEntries, CheckpointDone, HistoryRead, OverlayRead, TimesRead, SnapshotChunkRead, SnapshotStored,
                 MachineLoaded, DiskSpace, MemorySpace, BackupNews, PasswordDone, WorkDone, StorageFailed, ShutdownAsked,
                 MemberRemoved, RivalCluster, LossAcknowledged, HistoryMeasured, ScrubAsked, ScrubNews, MemoryWanted, CopiesWanted,
                 CopiesRead, RollCallAsked>;

}  // namespace conclave::engine
