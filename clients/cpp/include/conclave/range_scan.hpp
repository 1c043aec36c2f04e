#pragma once

#include <cstddef>
#include <iterator>
#include <optional>

#include "conclave/client.hpp"

namespace conclave {

/// The request for the page after `page`, at the same revision; nothing after the last page. `op` is the request that gave `page`,
/// and must ask for ascending key order. With async_range() it reads a large range in a coroutine.
[[nodiscard]] std::optional<RangeOp> next_page(RangeOp op, const Response<RangeResult>& page);

/// Iterates over any number of keys in key order, all at one revision, and holds one page in memory.
///
///     for (const conclave::Result<conclave::KeyValue>& kv : conclave::RangeScan(client, conclave::Keys::prefix("logs/"))) {
///       if (!kv) return kv.error();
///       print(kv->key);
///     }
///
/// An error is the last element, so a loop cannot take it for the end. It is Errc::compacted if the scan outlasts the history.
/// `call` applies to each page. One pass, on one thread at a time that is not the client's own.
class RangeScan {
 public:
  RangeScan(Client& client, Keys keys, GetOptions options = {}, CallOptions call = {});

  /// An input iterator over Result<KeyValue>.
  class Iterator {
   public:
    using value_type = Result<KeyValue>;
    using difference_type = std::ptrdiff_t;
    explicit Iterator(RangeScan& scan) : scan_(&scan) {}
    Result<KeyValue>& operator*() const { return *scan_->current_; }
    Iterator& operator++() {
      scan_->current_ = scan_->next();
      return *this;
    }
    void operator++(int) { ++*this; }
    bool operator==(std::default_sentinel_t) const { return !scan_->current_; }

   private:
    RangeScan* scan_;
  };
  /// Reads the first page.
  [[nodiscard]] Iterator begin() { return ++Iterator(*this); }
  /// Equal to an iterator that has passed the last element.
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

  /// The next element without an iterator; nothing after the last.
  [[nodiscard]] std::optional<Result<KeyValue>> next();
  /// The revision of all keys; zero before the first page.
  [[nodiscard]] Revision revision() const { return revision_; }

 private:
  Client* client_;
  GetOptions options_;
  CallOptions call_;
  std::optional<RangeOp> request_;
  std::vector<KeyValue> page_;
  std::size_t position_ = 0;
  Revision revision_;
  std::optional<Result<KeyValue>> current_;
};

}  // namespace conclave
