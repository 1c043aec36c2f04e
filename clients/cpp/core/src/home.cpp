#include "home.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/prefix.hpp"

namespace conclave::client {

void Home::move_to(std::string prefix) {
  prefix_ = std::move(prefix);
  end_ = end_of_prefix(prefix_);
}

// --- Adding the prefix ---

/// An empty key stays empty, so that the server rejects it and it does not name the prefix itself.
void Home::enter(std::string& key) const {
  if (!key.empty()) key.insert(0, prefix_);
}

void Home::enter(Keys& keys) const {
  if (keys.kind == Keys::Kind::single) return enter(keys.begin);
  keys.begin.insert(0, prefix_);
  if (keys.kind == Keys::Kind::range) keys.end.insert(0, prefix_);
  if (keys.kind == Keys::Kind::from && !end_.empty()) keys = Keys::range(std::move(keys.begin), end_);
}

void Home::enter(std::vector<Guard>& guards) const {
  for (Guard& guard : guards) enter(guard.key);
}

void Home::enter(Txn& txn) const {
  for (Compare& compare : txn.compares) enter(compare.keys);
  for (Op& op : txn.success) enter(op);
  for (Op& op : txn.failure) enter(op);
}

void Home::enter(Op& op) const {
  if (auto* range = std::get_if<RangeOp>(&op.body)) return enter(range->keys);
  if (auto* put = std::get_if<PutOp>(&op.body)) return enter(put->key);
  if (auto* erase = std::get_if<DeleteOp>(&op.body)) return enter(erase->keys);
  enter(std::get<Txn>(op.body));
}

void Home::put_before(Request& request) const {
  if (prefix_.empty()) return;
  if (auto* write = std::get_if<Write>(&request)) {
    enter(write->guards);
    if (auto* put = std::get_if<PutOp>(&write->body)) return enter(put->key);
    if (auto* erase = std::get_if<DeleteOp>(&write->body)) return enter(erase->keys);
    if (auto* txn = std::get_if<Txn>(&write->body)) return enter(*txn);
  } else if (auto* read = std::get_if<Read>(&request)) {
    enter(read->guards);
    if (auto* range = std::get_if<RangeOp>(&read->query)) return enter(range->keys);
    if (auto* txn = std::get_if<Txn>(&read->query)) return enter(*txn);
  }
}

void Home::put_before(WatchOptions& options) const {
  if (!prefix_.empty()) enter(options.keys);
}

void Home::put_before(TurnOptions& options) const {
  if (prefix_.empty()) return;
  options.prefix.insert(0, prefix_);
  enter(options.own_key);
}

// --- Removing the prefix ---

void Home::leave(std::string& key) const {
  if (holds(key)) key.erase(0, prefix_.size());
}

void Home::leave(std::vector<KeyValue>& kvs) const {
  for (KeyValue& kv : kvs) leave(kv.key);
}
void Home::leave(RangeResult& result) const {
  leave(result.kvs);
  leave(result.next_key);
}
void Home::leave(PutResult& result) const {
  leave(result.key);
  if (result.previous) leave(result.previous->key);
}
void Home::leave(DeleteResult& result) const { leave(result.previous); }
void Home::leave(TxnResult& result) const {
  for (OpResult& one : result.results) std::visit([this](auto& body) { leave(body); }, one.body);
}

/// Other users' keys may be attached to a shared lease.
void Home::leave(LeaseInfo& info) const {
  std::erase_if(info.keys, [this](const std::string& key) { return !holds(key); });
  for (std::string& key : info.keys) leave(key);
}

void Home::take_off(Reply& reply) const {
  if (prefix_.empty()) return;
  std::visit(
      [this](auto& body) {
        if constexpr (requires { leave(body); }) leave(body);
      },
      reply.body);
}

void Home::take_off(std::vector<Event>& events) const {
  if (prefix_.empty()) return;
  for (Event& event : events) {
    leave(event.kv.key);
    if (event.previous) leave(event.previous->key);
  }
}

}  // namespace conclave::client
