#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>

#include "conclave/engine/event.hpp"
#include "conclave/mvcc/sliced_read.hpp"
#include "context.hpp"

namespace conclave::engine {

/// Whether the user of the connection may make this read, by the rules in force.
[[nodiscard]] Result<void> may_read(const Context& context, ConnectionId connection, const ReadRequest& read);

/// Reads that are too large for one pass, or that need history from disk. Each is answered as of the revision at which it began.
///
/// Versions from disk take memory until the response has been sent. Beyond Config::loaded_bytes_max, large reads take turns.
class LongReads {
 public:
  explicit LongReads(Context& context) : context_(context) {}

  /// `read` is a range or a transaction, is permitted, and may be answered from the machine as it is now.
  void begin(ConnectionId connection, RequestId request, ReadRequest read);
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
    std::optional<mvcc::SlicedRead> sliced{};
    std::optional<Revision> overlay_at{};  ///< it waits for an overlay of this revision
    unsigned restarts = 0;
  };
  using Position = std::map<std::uint64_t, Read>::iterator;
  struct Sent {
    std::weak_ptr<const mvcc::Response> response;
    std::size_t loaded_bytes = 0;
  };

  void start(Read& read);
  void step(Position position);
  void finish_if_done(Position position);
  void finish(Position position, Result<mvcc::OpResult> result, bool may_restart);

  Context& context_;
  std::map<std::uint64_t, Read> reads_;  ///< by token, and so the oldest first
  std::uint64_t next_token_ = 1;
  std::uint64_t served_last_ = 0;
  bool can_go_on_ = false;
  std::list<Sent> sent_;
  mvcc::RemainingCounts counts_;
};

}  // namespace conclave::engine
