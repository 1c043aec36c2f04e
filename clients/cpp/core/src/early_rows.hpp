#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "conclave/client/session_core.hpp"
#include "wire.hpp"

namespace conclave::client {

/// The rows of large replies, from their frames until the reply itself comes.
class EarlyRows {
 public:
  void add(LinkId link, std::uint64_t wire_id, ReplyRows rows);
  /// Moves the rows of this request, if any came, into its reply. Errc::malformed: they do not fit it.
  [[nodiscard]] Result<void> move_into(LinkId link, std::uint64_t wire_id, WireReply& reply);
  void drop(LinkId link, std::uint64_t wire_id) { rows_.erase({link, wire_id}); }
  /// Drops the rows of all other links.
  void keep_only(std::optional<LinkId> serving, std::optional<LinkId> retired);

 private:
  using ByResult = std::map<std::uint32_t, std::vector<KeyValue>>;
  class Filler;

  std::map<std::pair<LinkId, std::uint64_t>, ByResult> rows_;
};

}  // namespace conclave::client
