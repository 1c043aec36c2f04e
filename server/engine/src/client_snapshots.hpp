#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "conclave/engine/event.hpp"
#include "context.hpp"

namespace conclave::engine {

/// What clients ask of the stores and not of the machine: copies of the whole state, piece by piece, and when revisions came.
///
/// A copy is an image of the snapshot store, as a peer that is far behind gets it; the client's number for the copy stands in for
/// the peer's. It outlives the connection, so that a client whose link broke goes on where it was, and goes when it was read, or
/// when nobody has asked for it for a minute.
class Copies {
 public:
  explicit Copies(Context& context) : context_(context) {}

  void ask(ConnectionId connection, RequestId request, const CopyRequest& wanted);
  void ask_times(ConnectionId connection, RequestId request, Revision from);
  /// False: it is for a peer.
  [[nodiscard]] bool on_chunk_read(SnapshotChunkRead& read);
  void on_times(TimesRead& read);
  void on_connection_closed(ConnectionId connection);
  void tick();

 private:
  struct Asker {
    ConnectionId connection;
    RequestId request;
  };
  struct Copy {
    std::optional<raft::SnapshotMeta> meta;  ///< none until the first piece was read
    std::optional<Asker> asker;
    std::uint64_t offset = 0;  ///< of what the asker wants
    Revision revision;         ///< the least one, and where it stands
    Index at_least;            ///< zero until the machine has reached it
    bool reading = false;
    Instant began;
    Instant used;
    Instant try_at;
  };

  void begin(MemberId name, Copy& copy);
  void read(MemberId name, Copy& copy);
  void refuse(const Copy& copy, Errc code, const char* why) const;
  void end(std::map<MemberId, Copy>::iterator copy);

  Context& context_;
  std::map<MemberId, Copy> copies_;
  std::map<std::uint64_t, Asker> times_;
  std::uint64_t next_token_ = 1;
};

}  // namespace conclave::engine
