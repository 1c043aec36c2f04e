#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

namespace conclave::restore {

/// Reads the top-level buckets of a bbolt file, the format of etcd's database. The file may hold any bytes: a scan takes time in
/// proportion to the file's size at most, and no memory. Errors are corruption, with the page. All views point into the file, which
/// must outlive the reader.
class BoltView {
 public:
  using Visit = std::function<Result<void>(ByteView key, ByteView value)>;

  [[nodiscard]] static Result<BoltView> open(ByteView file);

  /// By name; the values mean nothing to the caller.
  [[nodiscard]] const std::map<ByteView, ByteView>& buckets() const { return buckets_; }
  /// Visits a bucket's items in the order of their keys, up to the first error. A bucket that does not exist has none.
  [[nodiscard]] Result<void> scan(ByteView bucket, const Visit& visit) const;
  /// The same for the items of the bucket's last page only.
  [[nodiscard]] Result<void> scan_last_page(ByteView bucket, const Visit& visit) const;

 private:
  class Walk;

  ByteView pages_;  // the part of the file that is in use
  std::size_t page_bytes_ = 0;
  std::map<ByteView, ByteView> buckets_;
};

}  // namespace conclave::restore
