#pragma once

#include <string>

#include "conclave/engine/types.hpp"
#include "conclave/gateway_core/keep.hpp"

namespace conclave::gateway {

/// A user's namespace (the setting `home`): a prefix that all of the user's keys have in the store and that the user's clients
/// never see. It is added to requests and stripped from responses.
class KeyNamespace {
 public:
  /// `prefix` must not be empty.
  explicit KeyNamespace(std::string prefix) : prefix_(std::move(prefix)) {}

  [[nodiscard]] std::size_t prefix_bytes() const { return prefix_.size(); }
  /// The keys of the result are stored in `keep`.
  [[nodiscard]] mvcc::Op add_prefix(const mvcc::Op& op, Keep& keep) const;
  [[nodiscard]] std::span<const mvcc::Guard> add_prefix(std::span<const mvcc::Guard> guards, Keep& keep) const;
  /// Prefixes reads and watches. Other requests, including writes, are returned unchanged.
  [[nodiscard]] engine::ClientBody add_prefix(engine::ClientBody body) const;

  [[nodiscard]] engine::ReplyBody strip_prefix(const engine::ReplyBody& body) const;
  /// The same without copying lists of rows, which keep the prefix: the response says how long it is.
  [[nodiscard]] engine::ReplyBody hide_prefix(const mvcc::ResponsePtr& response) const;
  [[nodiscard]] mvcc::KeyValuePtr strip_prefix(ByteView key, ByteView value, const mvcc::KeyValue::Versions& versions) const;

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
  void puts_out(mvcc::TxnResult& result) const;
  template <class Other>
  void result_out(Other&) const {}  // other results have no keys
  void lease_out(mvcc::LeaseInfo& lease) const;

  std::string prefix_;
};

}  // namespace conclave::gateway
