#pragma once

#include <memory>

#include "calls.hpp"

namespace conclave::gateway {

/// As read_of(), for a caller that goes on wherever the page ends. The engine would otherwise read a page that ends at its limit of
/// bytes a second time, to make sure that no other limit has cut it.
[[nodiscard]] inline engine::ClientBody page_read_of(const std::shared_ptr<const void>& keep, const mvcc::RangeOp& page,
                                                     bool serializable) {
  engine::ClientBody read = read_of(keep, page, serializable);
  std::get<engine::ReadRequest>(read).streamed = false;
  return read;
}

}  // namespace conclave::gateway
