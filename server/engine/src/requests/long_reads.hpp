#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "charge.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/mvcc/sliced_read.hpp"
#include "context.hpp"

namespace conclave::engine {

/// Whether the user of the connection may make this read, by the rules in force.
[[nodiscard]] Result<void> may_read(const Context& context, ConnectionId connection, const ReadRequest& read);

/// Reads that are too large for one pass, or that need history from disk. Each is answered as of the revision at which it began.
///
/// A response, and its versions from disk, take memory until it is sent. A read that does not fit into the MemoryAccount gives back
/// what it has, and begins again when there is room.
class LongReads {
 public:
  explicit LongReads(Context& context) : context_(context) {}

  /// `read` is a range or a transaction, is permitted, and may be answered from the machine as it is now.
  void begin(ConnectionId connection, RequestId request, ReadRequest read);
  /// Counts a response of `bytes` that needed no long read. False if it does not fit; begin() then waits for memory.
  [[nodiscard]] bool admit_at_once(const ReadRequest& read, const mvcc::ResponsePtr& response, std::size_t bytes);
  void on_overlay(OverlayRead read);
  void on_connection_closed(ConnectionId connection);
  void refuse_all(Errc code);

  /// Bounded work. What is left is for the next pass, which should come at once if can_go_on().
  void step();
  [[nodiscard]] bool can_go_on() const { return can_go_on_; }
  [[nodiscard]] std::size_t size() const { return reads_.size(); }

 private:
  struct Read {
    ConnectionId connection;
    RequestId request;
    ReadRequest asked;
    ClientTable::ClientPtr client;
    Charge among_clients;
    Instant since;
    std::uint64_t last_step = 0;
    std::optional<mvcc::SlicedRead> sliced{};
    std::optional<Revision> overlay_at{};  ///< it waits for an overlay of this revision
    unsigned restarts = 0;
    std::unique_ptr<MemoryAccount::Share> memory{};
    std::uint64_t slices = 0;  ///< that `sliced` has read
    std::uint64_t needed = 0;  ///< at least; without `sliced` it waits for that
    std::uint64_t reserved = 0;
    std::optional<Instant> starved_since{};
  };
  using Position = std::map<std::uint64_t, Read>::iterator;
  struct Sent {
    std::weak_ptr<const mvcc::Response> response;
    std::unique_ptr<MemoryAccount::Share> memory;
  };

  /// What the response takes beside its versions.
  [[nodiscard]] std::uint64_t buffers_of(const ReadRequest& read, const mvcc::Response& response, std::size_t bytes) const;
  /// No more is counted, so that a read of the present always fits into an empty account.
  [[nodiscard]] std::uint64_t buffers_max() const { return context_.memory.capacity() / 4; }
  /// False: it does not fit any more, and waits.
  [[nodiscard]] bool count_progress(Read& read) const;
  void start(Read& read);
  /// False: it has been refused.
  bool restart(Position position);
  void refuse(Position position, const Error& why);
  void starve(Read& read) const;
  /// Of a read that waits for memory. True: it has begun again.
  bool admit(Position position);
  void step(Position position);
  void ask_for_overlays();
  void finish_if_done(Position position);
  void finish(Position position, Result<mvcc::OpResult> result, bool may_restart);

  Context& context_;
  std::map<std::uint64_t, Read> reads_;  ///< by token, and so the oldest first
  std::uint64_t next_token_ = 1;
  std::uint64_t served_last_ = 0;  ///< a client
  std::uint64_t steps_ = 0;
  bool can_go_on_ = false;
  std::array<std::deque<std::pair<std::uint64_t, mvcc::OverlayQuery>>, 2> overlays_;  ///< not asked yet; the two are served in turn
  std::size_t overlays_served_ = 0;
  std::size_t overlays_asked_ = 0;
  Instant next_sweep_{};
  std::list<Sent> sent_;
  mvcc::RemainingCounts counts_;
};

}  // namespace conclave::engine
