#include "v2_expiry.hpp"

#include <utility>

#include "v2_api.hpp"

namespace conclave::gateway {
namespace {

constexpr Duration expiry_interval = milliseconds(500);
constexpr std::size_t expired_at_a_time = 100;
// These bound what a cluster with many users pays for each look. Its nodes in homes expire later instead.
constexpr std::size_t homes_at_a_time = 200;
constexpr std::size_t rules_at_a_time = 1'000;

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

V2Expiry::V2Expiry(asio::io_context& io, const CallContext& context, v2::StoreStats& stats)
    : context_(context), stats_(stats), timer_(io), leader_since_ms_(wall_clock_ms()) {
  schedule();
}

void V2Expiry::schedule() {
  timer_.expires_after(expiry_interval);
  timer_.async_wait([this](std::error_code cancelled) {
    if (cancelled) return;
    look_into({});
    for (std::size_t i = 0; i < homes_at_a_time && !homes_.empty(); ++i) look_into(homes_.extract(homes_.begin()).value());
    if (rest_ > 0) --rest_;
    if (leads_ && homes_.empty() && rest_ == 0) learn_homes();
    schedule();
  });
}

void V2Expiry::learn_homes() {
  context_.link.ask(identity_of_member(), read_of(nullptr, engine::AccessListAsk{}, true),
                    [this](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                      const auto* list = std::get_if<mvcc::AccessList>(&body);
                      if (list == nullptr) return;
                      rest_ = count_rules(*list) / rules_at_a_time;
                      for (const auto& user : list->users)
                        if (!user.row.home.empty()) homes_.insert(user.row.home);
                    });
}

/// What is due is found where the keys sort by time.
void V2Expiry::look_into(const std::string& home) {
  const auto keep = std::make_shared<Keep>();
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::range, keep->text(home + v2::due_key(0, "")),
             keep->text(home + v2::due_key(wall_clock_ms() + 1, ""))};
  op.limit = expired_at_a_time;
  const auto on_read = [this, home](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (std::exchange(leader_, header.leader) != header.leader) leader_since_ms_ = wall_clock_ms();
    leads_ = header.leader == header.member;
    const mvcc::RangeResult* due = range_in(body);
    if (due == nullptr || !leads_) return;
    for (const auto& kv : due->kvs) expire(home, v2::due_of(kv->key().substr(home.size()), kv->mod_revision().value()));
  };
  context_.link.ask(identity_of_member(), read_of(keep, op, true), on_read);
}

void V2Expiry::expire(const std::string& home, const v2::Due& due) {
  const auto keep = std::make_shared<Keep>();
  mvcc::RangeOp op;
  op.keys = {mvcc::KeySelector::Kind::single, keep->text(home + v2::node_key(due.path)), {}};
  const auto on_read = [this, home, due](const engine::ReplyHeader&, const engine::ReplyBody& body) {
    const mvcc::RangeResult* found = range_in(body);
    if (found == nullptr) return;
    if (found->kvs.empty()) return remove(home, due, std::nullopt);
    const mvcc::KeyValue& stored = *found->kvs.front();
    remove(home, due, v2::decode_node(due.path, stored.value(), stored.mod_revision().value()));
  };
  context_.link.ask(identity_of_member(), read_of(keep, op, true), on_read);
}

void V2Expiry::remove(const std::string& home, const v2::Due& due, const std::optional<v2::Node>& node) {
  Keep keep;
  mvcc::Op op{v2::expiry_transaction(due, node, keep)};
  if (!home.empty()) op = Home(home).bring_in(op, keep);
  carry_out(context_, identity_of_member(), op, [this, was_there = node.has_value()](const Outcome& outcome) {
    const auto* result = outcome.has_value() ? std::get_if<mvcc::TxnResult>(&outcome->body) : nullptr;
    if (was_there && result != nullptr && result->succeeded) stats_.count(v2::Action::expire, true);
  });
}

}  // namespace conclave::gateway
