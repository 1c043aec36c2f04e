#pragma once

#include <string>

#include "conclave/engine/types.hpp"
#include "conclave/gateway_core/keep.hpp"

namespace conclave::gateway {

/// A user's home: a prefix that stands before all keys of the user in the store and that the user's clients do not see. What they
/// ask is brought in on its way to the engine; what the engine answers is brought out again. Pure.
class Home {
 public:
  /// `prefix` is not empty.
  explicit Home(std::string prefix) : prefix_(std::move(prefix)) {}

  /// `keep` keeps the keys of what is returned.
  [[nodiscard]] mvcc::Op bring_in(const mvcc::Op& op, Keep& keep) const;
  /// Reads and watches; all else, writes among it, comes back as it was.
  [[nodiscard]] engine::ClientBody bring_in(engine::ClientBody body) const;

  [[nodiscard]] engine::ReplyBody bring_out(const engine::ReplyBody& body) const;
  [[nodiscard]] mvcc::KeyValuePtr bring_out(ByteView key, ByteView value, const mvcc::KeyValue::Versions& versions) const;

 private:
  [[nodiscard]] ByteView key_in(ByteView key, Keep& keep) const { return keep.text(prefix_ + std::string(key)); }
  [[nodiscard]] ByteView key_out(ByteView key) const { return key.substr(std::min(key.size(), prefix_.size())); }
  [[nodiscard]] mvcc::KeySelector keys_in(const mvcc::KeySelector& keys, Keep& keep) const;
  [[nodiscard]] mvcc::TxnOp txn_in(const mvcc::TxnOp& txn, Keep& keep) const;
  void watch_in(mvcc::WatchSpec& spec) const;
  [[nodiscard]] engine::ReadRequest read_in(engine::ReadRequest read) const;

  void pairs_out(std::vector<mvcc::KeyValuePtr>& kvs) const;
  void result_out(mvcc::RangeResult& result) const;
  void result_out(mvcc::PutResult& result) const;
  void result_out(mvcc::DeleteResult& result) const;
  void result_out(mvcc::TxnResult& result) const;
  template <class Other>
  void result_out(Other&) const {}  // has no keys
  void lease_out(mvcc::LeaseInfo& lease) const;

  std::string prefix_;
};

}  // namespace conclave::gateway
