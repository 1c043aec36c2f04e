#include "conclave/codec/request_summary.hpp"

#include <array>
#include <utility>

#include "command_reader.hpp"
#include "conclave/base/prefix.hpp"

namespace conclave::codec {

namespace {

using Keys = RequestSummary::Keys;

/// The keys of a selector as a range. A prefix that ends with the greatest byte has no end that is a key.
Keys as_range(const mvcc::KeySelector& selector) {
  Keys keys{std::string(selector.begin), std::string(selector.end), selector.kind != mvcc::KeySelector::Kind::single};
  if (selector.kind == mvcc::KeySelector::Kind::prefix) {
    keys.end = end_of_prefix(keys.begin);
  }
  return keys;
}

void add_keys(const mvcc::TxnOp& txn, std::vector<Keys>& out);

void add_keys(const mvcc::Op& op, std::vector<Keys>& out) {
  if (const auto* put = std::get_if<mvcc::PutOp>(&op.body)) return out.push_back({std::string(put->key), {}, false});
  if (const auto* erase = std::get_if<mvcc::DeleteOp>(&op.body)) return out.push_back(as_range(erase->keys));
  if (const auto* range = std::get_if<mvcc::RangeOp>(&op.body)) return out.push_back(as_range(range->keys));
  add_keys(std::get<mvcc::TxnOp>(op.body), out);
}

void add_keys(const mvcc::TxnOp& txn, std::vector<Keys>& out) {
  for (const auto branch : {txn.success, txn.failure}) {
    for (const mvcc::Op& op : branch) add_keys(op, out);
  }
}

/// Of commands, by their place in the variant.
std::string_view name_of_command(const mvcc::CommandBody& body) {
  if (const auto* op = std::get_if<mvcc::Op>(&body)) {
    if (std::holds_alternative<mvcc::PutOp>(op->body)) return "put";
    return std::holds_alternative<mvcc::DeleteOp>(op->body) ? "delete" : "transaction";
  }
  if (std::holds_alternative<mvcc::LeaseGrant>(body)) return "lease grant";
  if (std::holds_alternative<mvcc::LeaseRevoke>(body)) return "lease revoke";
  if (std::holds_alternative<mvcc::SessionOpen>(body)) return "session open";
  if (std::holds_alternative<mvcc::SessionClose>(body)) return "session close";
  return std::holds_alternative<mvcc::Compact>(body) ? "compact" : "";
}

RequestSummary summary(const engine::WriteRequest& write, const mvcc::Limits& limits) {
  RequestSummary summary;
  Arena arena;
  const auto read = read_command(write.request.view(), arena, limits);
  if (!read) return summary;
  summary.operation = name_of_command(read->command.body);
  summary.changes = !summary.operation.empty();
  if (const auto* op = std::get_if<mvcc::Op>(&read->command.body)) add_keys(*op, summary.keys);
  return summary;
}

RequestSummary summary(const engine::ReadRequest& read) {
  RequestSummary summary{"get", {}, {}, false};
  if (const auto* range = std::get_if<mvcc::RangeOp>(&read.query)) summary.keys.push_back(as_range(range->keys));
  if (const auto* txn = std::get_if<mvcc::TxnOp>(&read.query)) add_keys(*txn, summary.keys);
  if (std::holds_alternative<engine::LeaseTimeToLive>(read.query)) summary.operation = "lease show";
  if (std::holds_alternative<engine::LeaseList>(read.query)) summary.operation = "lease list";
  if (std::holds_alternative<engine::AccessListAsk>(read.query)) summary.operation = "access list";
  return summary;
}

RequestSummary summary(const engine::AccessRequest& change) {
  constexpr std::array<std::string_view, 16> verbs = {
      "",          "auth enable", "auth disable", "user add",    "user remove", "user password", "user grant", "user revoke",
      "user home", "user rate",   "role add",     "role remove", "role grant",  "role revoke",   "quota set",  "quota remove"};
  RequestSummary summary{std::string(verbs.at(static_cast<std::size_t>(change.verb))), change.user, {}, true};
  if (!change.role.empty()) summary.subject += (change.user.empty() ? "" : " ") + change.role;
  if (!change.begin.empty()) summary.keys.push_back(as_range({change.kind, change.begin, change.end}));
  return summary;
}

RequestSummary summary(const engine::WatchCreate& create) {
  return {"watch", {}, {as_range({create.spec.kind, create.spec.begin, create.spec.end})}, false};
}
RequestSummary summary(const engine::TurnWatch& turn) {
  return {"wait for a turn", {}, {as_range({mvcc::KeySelector::Kind::prefix, turn.spec.prefix, {}})}, false};
}
/// One without name and token only asks whose the connection is, as the dashboard does all the time.
RequestSummary summary(const engine::LoginRequest& login) {
  return {"login", login.user, {}, !login.user.empty() || !login.token.empty()};
}
RequestSummary summary(const engine::MoveLeaderRequest&) { return {"move leader", {}, {}, true}; }
RequestSummary summary(const engine::MemberAddRequest& add) { return {"member add", add.name, {}, true}; }
RequestSummary summary(const engine::MemberRemoveRequest& remove) { return {"member remove", remove.name, {}, true}; }
RequestSummary summary(const engine::MemberUpdateRequest& update) { return {"member update", update.name, {}, true}; }
RequestSummary summary(const engine::MemberChange& change) {
  constexpr std::array<std::string_view, 5> verbs = {"member add", "member add", "member remove", "member update",
                                                     "member promote"};
  std::string subject = change.id.is_zero() ? std::string() : to_string(change.id);
  if (!change.peer_address.empty()) subject += (subject.empty() ? "" : " ") + change.peer_address;
  return {std::string(verbs.at(static_cast<std::size_t>(change.verb))), std::move(subject), {}, true};
}
RequestSummary summary(const engine::ClusterApplyRequest&) { return {"cluster apply", {}, {}, true}; }
RequestSummary summary(const engine::MemberListRequest&) { return {"member list", {}, {}, false}; }
RequestSummary summary(const engine::HashRequest&) { return {"hash", {}, {}, false}; }
RequestSummary summary(const engine::CopyRequest&) { return {"snapshot", {}, {}, false}; }
RequestSummary summary(const engine::TimesRequest&) { return {"times", {}, {}, false}; }
RequestSummary summary(const engine::StatusRequest&) { return {}; }
RequestSummary summary(const engine::WatchCancel&) { return {}; }
RequestSummary summary(const engine::WatchProgressRequest&) { return {}; }

}  // namespace

RequestSummary summary_of(const engine::ClientBody& body, const mvcc::Limits& limits) {
  return std::visit(
      [&](const auto& request) {
        if constexpr (std::is_same_v<std::decay_t<decltype(request)>, engine::WriteRequest>) {
          return summary(request, limits);
        } else {
          return summary(request);
        }
      },
      body);
}

}  // namespace conclave::codec
