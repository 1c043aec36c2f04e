#include "v2_expiry.hpp"

#include <utility>

#include "v2_api.hpp"

namespace conclave::gateway {
namespace {

constexpr Duration expiry_interval = milliseconds(500);
// These limit the memory of the deletions in flight, each of which carries its node's value for the event.
constexpr std::size_t batch_keys_max = 1'000;
constexpr std::size_t in_flight_bytes_max = std::size_t{4} << 20U;
constexpr std::size_t batches_max = 200;  // of different namespaces
// A long list of users is read less often, because it is copied.
constexpr std::size_t rules_per_tick = 1'000;

std::size_t count_rules(const mvcc::AccessList& list) {
  std::size_t count = list.users.size() + list.roles.size() + list.quotas.size();
  for (const mvcc::RoleRow& role : list.roles) count += role.grants.size();
  return count;
}

}  // namespace

V2Expiry::V2Expiry(asio::io_context& io, const CallContext& context, V2Statistics& stats)
    : context_(context), stats_(stats), timer_(io) {
  schedule();
}

void V2Expiry::schedule() {
  timer_.expires_after(expiry_interval);
  timer_.async_wait([this](std::error_code cancelled) {
    if (cancelled) return;
    scan({});
    if (leads_ && pending_homes_.empty()) pending_homes_ = homes_;
    scan_pending_homes();
    if (ticks_until_list_ > 0) --ticks_until_list_;
    if (leads_ && ticks_until_list_ == 0) list_namespaces();
    schedule();
  });
}

void V2Expiry::list_namespaces() {
  context_.link.ask(identity_of_member(), read_of(nullptr, engine::AccessListAsk{}, true),
                    [this](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      const auto* list = std::get_if<mvcc::AccessList>(&body);
                      if (list == nullptr) return;
                      ticks_until_list_ = count_rules(*list) / rules_per_tick;
                      homes_.clear();
                      for (const auto& user : list->users)
                        if (!user.row.home.empty()) homes_.insert(user.row.home);
                    });
}

void V2Expiry::scan_pending_homes() {
  while (batches_.size() < batches_max && !pending_homes_.empty()) scan(pending_homes_.extract(pending_homes_.begin()).value());
}

void V2Expiry::end_batch(const std::string& prefix) {
  batches_.erase(prefix);
  scan_pending_homes();
}

/// Finds the expired nodes through the index keys, which sort by expiry time.
void V2Expiry::scan(const std::string& prefix) {
  if (!batches_.emplace(prefix, Batch{}).second) return;
  const auto keep = std::make_shared<Keep>();
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::range, keep->text(prefix + v2::due_key(0, "")),
             keep->text(prefix + v2::due_key(agreed_clock_ms(median_clock_) + 1, ""))};
  op.limit = batch_keys_max;
  const auto on_read = [this, prefix](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (std::exchange(leader_, header.leader) != header.leader) stats_.on_new_leader(wall_clock_ms());
    median_clock_ = header.median_clock;
    leads_ = header.leader == header.member;
    const mvcc::RangeResult* due = range_in(body);
    if (due == nullptr || due->kvs.empty() || !leads_) return end_batch(prefix);
    batches_.at(prefix) = {.open = due->kvs.size(), .has_more = due->more};
    for (const auto& kv : due->kvs) expire(prefix, v2::due_of(kv->key().substr(prefix.size()), kv->mod_revision().value()));
  };
  context_.link.ask(identity_of_member(), read_of(keep, op, true), on_read);
}

void V2Expiry::expire(const std::string& prefix, const v2::Due& due) {
  const auto keep = std::make_shared<Keep>();
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::single, keep->text(prefix + v2::node_key(due.path)), {}};
  const auto on_read = [this, prefix, due](const engine::ReplyHeader&, const engine::ReplyBody& body) {
    const mvcc::RangeResult* found = range_in(body);
    if (found == nullptr) return finish(prefix, false);
    if (found->kvs.empty()) return remove(prefix, due, std::nullopt);
    if (in_flight_bytes_ >= in_flight_bytes_max) {
      batches_.at(prefix).has_more = true;
      return finish(prefix, false);
    }
    const mvcc::KeyValue& stored = *found->kvs.front();
    remove(prefix, due, v2::decode_node(due.path, stored.value(), stored.mod_revision().value()));
  };
  context_.link.ask(identity_of_member(), read_of(keep, op, true), on_read);
}

void V2Expiry::remove(const std::string& prefix, const v2::Due& due, const std::optional<v2::Node>& node) {
  Keep keep;
  mvcc::Op op{v2::expiry_transaction(due, node, keep)};
  if (!prefix.empty()) op = KeyNamespace(prefix).add_prefix(op, keep);
  const std::size_t bytes = node ? node->path.size() + node->value.size() : 0;
  in_flight_bytes_ += bytes;
  carry_out(context_, identity_of_member(), op, [this, prefix, bytes, was_there = node.has_value()](const Outcome& outcome) {
    in_flight_bytes_ -= bytes;
    const auto* result = outcome.has_value() ? std::get_if<mvcc::TxnResult>(&outcome->body) : nullptr;
    const bool removed = result != nullptr && result->succeeded;
    if (was_there && removed) stats_.count(v2::Action::expire, true);
    finish(prefix, removed);
  });
}

/// A batch that removed nothing waits for the next tick, so that a lasting error causes no busy loop.
void V2Expiry::finish(const std::string& prefix, bool removed) {
  Batch& batch = batches_.at(prefix);
  batch.has_removed = batch.has_removed || removed;
  if (--batch.open != 0) return;
  const bool goes_on = batch.has_more && batch.has_removed;
  if (!goes_on) return end_batch(prefix);
  batches_.erase(prefix);
  scan(prefix);
}

}  // namespace conclave::gateway
