#include "v2_expiry.hpp"

#include <utility>

#include "v2_api.hpp"

namespace conclave::gateway {
namespace {

constexpr Duration expiry_interval = milliseconds(500);
constexpr std::size_t expiries_per_tick = 100;
// These limit the work of each tick. With many users, nodes in namespaces expire later instead.
constexpr std::size_t namespaces_per_tick = 200;
constexpr std::size_t rules_per_tick = 1'000;

const mvcc::RangeResult* range_in(const engine::ReplyBody& body) {
  const mvcc::Response* response = response_in(body);
  return response == nullptr ? nullptr : std::get_if<mvcc::RangeResult>(&response->body);
}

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
    for (std::size_t i = 0; i < namespaces_per_tick && !pending_prefixes_.empty(); ++i)
      scan(pending_prefixes_.extract(pending_prefixes_.begin()).value());
    if (ticks_until_list_ > 0) --ticks_until_list_;
    if (leads_ && pending_prefixes_.empty() && ticks_until_list_ == 0) list_namespaces();
    schedule();
  });
}

void V2Expiry::list_namespaces() {
  context_.link.ask(identity_of_member(), read_of(nullptr, engine::AccessListAsk{}, true),
                    [this](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      const auto* list = std::get_if<mvcc::AccessList>(&body);
                      if (list == nullptr) return;
                      ticks_until_list_ = count_rules(*list) / rules_per_tick;
                      for (const auto& user : list->users)
                        if (!user.row.home.empty()) pending_prefixes_.insert(user.row.home);
                    });
}

/// Finds the expired nodes through the index keys, which sort by expiry time.
void V2Expiry::scan(const std::string& prefix) {
  const auto keep = std::make_shared<Keep>();
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::range, keep->text(prefix + v2::due_key(0, "")),
             keep->text(prefix + v2::due_key(agreed_clock_ms(median_clock_) + 1, ""))};
  op.limit = expiries_per_tick;
  const auto on_read = [this, prefix](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (std::exchange(leader_, header.leader) != header.leader) stats_.on_new_leader(wall_clock_ms());
    median_clock_ = header.median_clock;
    leads_ = header.leader == header.member;
    const mvcc::RangeResult* due = range_in(body);
    if (due == nullptr || !leads_) return;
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
    if (found == nullptr) return;
    if (found->kvs.empty()) return remove(prefix, due, std::nullopt);
    const mvcc::KeyValue& stored = *found->kvs.front();
    remove(prefix, due, v2::decode_node(due.path, stored.value(), stored.mod_revision().value()));
  };
  context_.link.ask(identity_of_member(), read_of(keep, op, true), on_read);
}

void V2Expiry::remove(const std::string& prefix, const v2::Due& due, const std::optional<v2::Node>& node) {
  Keep keep;
  mvcc::Op op{v2::expiry_transaction(due, node, keep)};
  if (!prefix.empty()) op = KeyNamespace(prefix).add_prefix(op, keep);
  carry_out(context_, identity_of_member(), op, [this, was_there = node.has_value()](const Outcome& outcome) {
    const auto* result = outcome.has_value() ? std::get_if<mvcc::TxnResult>(&outcome->body) : nullptr;
    if (was_there && result != nullptr && result->succeeded) stats_.count(v2::Action::expire, true);
  });
}

}  // namespace conclave::gateway
