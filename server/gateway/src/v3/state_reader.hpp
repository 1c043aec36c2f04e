#pragma once

#include <functional>
#include <memory>
#include <string>

#include "calls.hpp"

namespace conclave::gateway {

/// Reads everything as it was at one revision, in pages that hold up nobody. It needs the role root, and ignores the user's home.
class StateReader : public std::enable_shared_from_this<StateReader> {
 public:
  /// `at` zero: as it is. `context` outlives it.
  StateReader(const CallContext& context, Identity identity, Revision at)
      : context_(context), identity_(std::move(identity)), at_(at) {
    identity_.whole_store = true;
  }

  /// The next page, for which `last` tells whether it is the last one, or why there is none. One at a time.
  struct Page {
    Head head;  ///< with the revision that is read
    const mvcc::RangeResult& rows;
    bool last = false;
  };
  using Done = std::function<void(const Page* page, const ApiError& why)>;
  void next(Done done);

 private:
  void read_page(Done done);

  const CallContext& context_;
  Identity identity_;
  Revision at_;
  std::string from_;
  bool begun_ = false;
};

}  // namespace conclave::gateway
