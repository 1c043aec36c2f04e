#pragma once

#include <memory>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/http/exchange.hpp"
#include "conclave/net/client_memory.hpp"

namespace conclave::gateway {

/// Keeps one copy of each large text that several streams of a thread send, and counts it in the member's account.
class SharedTexts {
 public:
  /// A copy of a smaller text costs less than sharing it.
  static constexpr std::size_t shared_bytes_min = 2048;

  /// `memory` outlives all texts.
  explicit SharedTexts(net::ClientMemory& memory);

  /// The result may outlive this object, but must be dropped on the same thread.
  [[nodiscard]] Bytes share(std::string text);

 private:
  struct Entry;
  struct Table;

  net::ClientMemory& memory_;
  std::shared_ptr<Table> table_;
};

[[nodiscard]] http::NextPiece pieces_of(Bytes text);
/// Writes one chunk, a large one without a copy. False as for Exchange::write().
bool write_shared(http::Exchange& exchange, const Bytes& text);

}  // namespace conclave::gateway
