#pragma once

#include <functional>
#include <memory>
#include <string>

#include "calls.hpp"

namespace conclave::gateway {

/// Reads all keys at one revision, in pages small enough not to delay other requests. It requires the root role and ignores the
/// user's namespace.
class StateReader : public std::enable_shared_from_this<StateReader> {
 public:
  /// If `at` is zero, it reads the current revision. `context` must outlive it.
  StateReader(const CallContext& context, Identity identity, Revision at, std::uint64_t page_bytes = 256 * 1024)
      : context_(context), identity_(std::move(identity)), at_(at), page_bytes_(page_bytes) {
    identity_.whole_store = true;
  }

  struct Page {
    Head head;  ///< with the revision that is read
    const mvcc::RangeResult& rows;
    bool last = false;
  };
  using Done = std::function<void(const std::expected<Page, ApiError>& page)>;
  /// Reads the next page. Only one read may be pending.
  void next(Done done);

 private:
  void read_page(Done done);

  const CallContext& context_;
  Identity identity_;
  Revision at_;
  std::uint64_t page_bytes_;
  std::string from_;
  bool begun_ = false;
};

}  // namespace conclave::gateway
