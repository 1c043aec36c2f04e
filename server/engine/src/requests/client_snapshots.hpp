#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "conclave/engine/event.hpp"
#include "context.hpp"

namespace conclave::engine {

/// Serves the client requests that storage answers instead of the state machine: snapshots in chunks, and the times of revisions.
///
/// A client downloads the same image as a peer that is far behind; the id that it chooses stands in for the peer's. A download
/// outlives its connection, so that the client can resume it. It ends when it is complete or has been idle for a minute.
class ClientSnapshots {
 public:
  explicit ClientSnapshots(Context& context) : context_(context) {}

  void ask(ConnectionId connection, RequestId request, const CopyRequest& wanted);
  void ask_times(ConnectionId connection, RequestId request, Revision from);
  /// Returns false if the chunk is for a peer.
  [[nodiscard]] bool on_chunk_read(SnapshotChunkRead& read);
  void on_times(TimesRead& read);
  void on_connection_closed(ConnectionId connection);
  void tick();

 private:
  struct Requester {
    ConnectionId connection;
    RequestId request;
  };
  struct Download {
    std::optional<raft::SnapshotMeta> meta;  ///< none until the first chunk was read
    std::optional<Requester> requester;
    std::uint64_t offset = 0;  ///< of the requested chunk
    Revision revision;         ///< the snapshot must include this revision
    Index at_least;            ///< zero until the machine has reached it
    bool reading = false;
    SnapshotContent content = SnapshotContent::current;
    Instant began;
    Instant used;
    Instant try_at;
  };

  void begin(MemberId name, Download& download);
  void read(MemberId name, Download& download);
  void refuse(const Download& download, Errc code, const char* why) const;
  void end(std::map<MemberId, Download>::iterator download);

  Context& context_;
  std::map<MemberId, Download> downloads_;
  std::map<std::uint64_t, Requester> times_;
  std::uint64_t next_token_ = 1;
};

}  // namespace conclave::engine
