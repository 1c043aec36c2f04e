#include "conclave/gateway_core/key_namespace.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/prefix.hpp"

namespace conclave::gateway {
namespace {

using Kind = mvcc::KeySelector::Kind;

/// Copies the items into `keep`, applying `change` to each.
template <class T, class Change>
std::span<const T> changed(std::span<const T> items, Keep& keep, Change change) {
  const std::span<T> out = keep.arena.make_span<T>(items.size());
  std::ranges::transform(items, out.begin(), change);
  return out;
}

}  // namespace

// --- Requests

/// An open-ended range stops at the end of the namespace.
mvcc::KeySelector KeyNamespace::keys_in(const mvcc::KeySelector& keys, Keep& keep) const {
  const ByteView begin = key_in(keys.begin, keep);
  if (keys.kind == Kind::range) return {Kind::range, begin, key_in(keys.end, keep)};
  if (keys.kind != Kind::from) return {keys.kind, begin, {}};
  const std::string end = end_of_prefix(prefix_);
  return end.empty() ? mvcc::KeySelector{Kind::from, begin, {}} : mvcc::KeySelector{Kind::range, begin, keep.text(end)};
}

mvcc::TxnOp KeyNamespace::txn_in(const mvcc::TxnOp& txn, Keep& keep) const {
  const auto op_in = [&](const mvcc::Op& op) { return add_prefix(op, keep); };
  const auto compare_in = [&](mvcc::Compare compare) {
    compare.keys = keys_in(compare.keys, keep);
    return compare;
  };
  return {changed(txn.compares, keep, compare_in), changed(txn.success, keep, op_in), changed(txn.failure, keep, op_in)};
}

mvcc::Op KeyNamespace::add_prefix(const mvcc::Op& op, Keep& keep) const {
  if (const auto* txn = std::get_if<mvcc::TxnOp>(&op.body)) return {txn_in(*txn, keep)};
  mvcc::Op out = op;
  if (auto* put = std::get_if<mvcc::PutOp>(&out.body)) put->key = put->key.empty() ? put->key : key_in(put->key, keep);
  if (auto* range = std::get_if<mvcc::RangeOp>(&out.body)) range->keys = keys_in(range->keys, keep);
  if (auto* erase = std::get_if<mvcc::DeleteOp>(&out.body)) erase->keys = keys_in(erase->keys, keep);
  return out;
}

void KeyNamespace::watch_in(mvcc::WatchSpec& spec) const {
  Keep keep;
  const mvcc::KeySelector keys = keys_in({spec.kind, spec.begin, spec.end}, keep);
  spec.kind = keys.kind;
  spec.begin = std::string(keys.begin);
  spec.end = std::string(keys.end);
}

engine::ReadRequest KeyNamespace::read_in(engine::ReadRequest read) const {
  const auto keep = std::make_shared<std::pair<Bytes, Keep>>(read.backing, Keep());  // the original buffer, and the prefixed keys
  Keep& mine = keep->second;
  if (const auto* range = std::get_if<mvcc::RangeOp>(&read.query))
    read.query = std::get<mvcc::RangeOp>(add_prefix(mvcc::Op{*range}, mine).body);
  if (const auto* txn = std::get_if<mvcc::TxnOp>(&read.query)) read.query = txn_in(*txn, mine);
  read.guards = add_prefix(read.guards, mine);
  read.backing = Bytes(keep, {});
  return read;
}

std::span<const mvcc::Guard> KeyNamespace::add_prefix(std::span<const mvcc::Guard> guards, Keep& keep) const {
  return changed(guards, keep, [&](mvcc::Guard guard) {
    guard.key = key_in(guard.key, keep);
    return guard;
  });
}

engine::ClientBody KeyNamespace::add_prefix(engine::ClientBody body) const {
  if (auto* read = std::get_if<engine::ReadRequest>(&body)) return read_in(std::move(*read));
  if (auto* watch = std::get_if<engine::WatchCreate>(&body)) watch_in(watch->spec);
  if (auto* turn = std::get_if<engine::TurnWatch>(&body)) {
    turn->spec.prefix.insert(0, prefix_);
    turn->spec.own_key.insert(0, prefix_);
  }
  return body;
}

// --- Responses

mvcc::KeyValuePtr KeyNamespace::strip_prefix(ByteView key, ByteView value, const mvcc::KeyValue::Versions& versions) const {
  return mvcc::make_key_value(key_out(key), value, versions);
}

void KeyNamespace::pairs_out(std::vector<mvcc::KeyValuePtr>& kvs) const {
  for (mvcc::KeyValuePtr& kv : kvs) kv = strip_prefix(kv->key(), kv->value(), kv->versions());
}

void KeyNamespace::result_out(mvcc::RangeResult& result) const {
  pairs_out(result.kvs);
  result.next_key = std::string(key_out(result.next_key));
}

void KeyNamespace::result_out(mvcc::PutResult& result) const {
  result.key = std::string(key_out(result.key));
  if (result.prev != nullptr) result.prev = strip_prefix(result.prev->key(), result.prev->value(), result.prev->versions());
}

void KeyNamespace::result_out(mvcc::DeleteResult& result) const { pairs_out(result.prev); }

void KeyNamespace::result_out(mvcc::TxnResult& result) const {
  for (mvcc::OpResult& part : result.results) std::visit([this](auto& body) { result_out(body); }, part.body);
}

/// Other users may have attached their keys to the same lease.
void KeyNamespace::lease_out(mvcc::LeaseInfo& lease) const {
  std::erase_if(lease.keys, [this](const std::string& key) { return !key.starts_with(prefix_); });
  for (std::string& key : lease.keys) key.erase(0, prefix_.size());
}

void KeyNamespace::puts_out(mvcc::TxnResult& result) const {
  for (mvcc::OpResult& part : result.results) {
    if (auto* put = std::get_if<mvcc::PutResult>(&part.body)) result_out(*put);
    if (auto* txn = std::get_if<mvcc::TxnResult>(&part.body)) puts_out(*txn);
  }
}

engine::ReplyBody KeyNamespace::hide_prefix(const mvcc::ResponsePtr& response) const {
  // The engine counts the memory of a response for as long as the original lives.
  const auto both = std::make_shared<std::pair<mvcc::ResponsePtr, mvcc::Response>>(response, *response);
  mvcc::Response& hidden = both->second;
  hidden.hidden_key_bytes = prefix_.size();
  if (auto* put = std::get_if<mvcc::PutResult>(&hidden.body)) result_out(*put);
  if (auto* txn = std::get_if<mvcc::TxnResult>(&hidden.body)) puts_out(*txn);
  return mvcc::ResponsePtr(both, &hidden);
}

engine::ReplyBody KeyNamespace::strip_prefix(const engine::ReplyBody& body) const {
  engine::ReplyBody out = body;
  if (auto* lease = std::get_if<mvcc::LeaseInfo>(&out)) lease_out(*lease);
  if (const auto* shared = std::get_if<mvcc::ResponsePtr>(&out)) {
    auto response = std::make_shared<mvcc::Response>(**shared);
    std::visit([this](auto& result) { result_out(result); }, response->body);
    out = mvcc::ResponsePtr(std::move(response));
  }
  return out;
}

}  // namespace conclave::gateway
