#include "access_check.hpp"

#include <algorithm>
#include <string>

#include "text.hpp"

namespace conclave::mvcc {
namespace {

std::string_view verb_of(Permission permission) { return permission == Permission::read ? "read" : "write"; }

}  // namespace

Result<void> AccessCheck::command(const Command& command) const {
  if (rights_.root) return {};
  if (auto may = guards(command.guards); !may.has_value()) return may;
  if (const auto* op = std::get_if<Op>(&command.body)) return operation(*op);
  if (const auto* revoke = std::get_if<LeaseRevoke>(&command.body)) return lease(revoke->id, Permission::write);
  if (const auto* close = std::get_if<SessionClose>(&command.body)) return lease(close->id, Permission::write);
  if (std::holds_alternative<Compact>(command.body)) return everything("compact the history");
  if (std::holds_alternative<AccessChange>(command.body)) return everything("change who may do what");
  return {};  // renewals are decided lease by lease, and what is granted belongs to nobody else yet
}

Result<void> AccessCheck::operation(const Op& op) const {
  if (const auto* range = std::get_if<RangeOp>(&op.body)) return keys(range->keys, Permission::read);
  if (const auto* write = std::get_if<PutOp>(&op.body)) return put(*write);
  if (const auto* txn = std::get_if<TxnOp>(&op.body)) return transaction(*txn);
  const auto& erase = std::get<DeleteOp>(op.body);
  if (auto may = keys(erase.keys, Permission::write); !may.has_value()) return may;
  return erase.want_previous ? keys(erase.keys, Permission::read) : Result<void>();
}

/// The reader of requests bounds how deep they are.
Result<void> AccessCheck::transaction(const TxnOp& txn) const {
  for (const Compare& compare : txn.compares) {
    if (auto may = keys(compare.keys, Permission::read); !may.has_value()) return may;
  }
  for (const auto branch : {txn.success, txn.failure}) {
    for (const Op& op : branch) {
      if (auto may = operation(op); !may.has_value()) return may;
    }
  }
  return {};
}

Result<void> AccessCheck::put(const PutOp& op) const {
  // A sequence completes the key, so every key that may come of it counts.
  const KeySelector written{op.sequence ? KeySelector::Kind::prefix : KeySelector::Kind::single, op.key, {}};
  if (auto may = keys(written, Permission::write); !may.has_value()) return may;
  if (op.want_previous) {
    if (auto may = keys(written, Permission::read); !may.has_value()) return may;
  }
  return op.lease.is_zero() ? Result<void>() : lease(op.lease, Permission::write);
}

Result<void> AccessCheck::guards(std::span<const Guard> guards) const {
  for (const Guard& guard : guards) {
    if (auto may = key(guard.key, Permission::read); !may.has_value()) return may;
  }
  return {};
}

Result<void> AccessCheck::key(ByteView key, Permission permission) const {
  const KeySpans& granted = permission == Permission::read ? rights_.read : rights_.write;
  if (rights_.root || granted.covers(key)) return {};
  return denied(verb_of(permission), key);
}

Result<void> AccessCheck::keys(const KeySelector& keys, Permission permission) const {
  if (keys.kind == KeySelector::Kind::single) return key(keys.begin, permission);
  const KeySpans& granted = permission == Permission::read ? rights_.read : rights_.write;
  if (rights_.root || granted.covers(keys)) return {};
  return denied(std::string(verb_of(permission)) + " all the keys from", keys.begin);
}

Result<void> AccessCheck::lease(LeaseId id, Permission permission) const {
  if (rights_.root) return {};
  const LeaseTable::Lease* lease = leases_.find(id);
  if (lease == nullptr) return {};  // whoever asks for one that is not there learns that, and no more
  const KeyIndex& keys = lease->keys();
  const std::string& granted_to = lease->row().user;
  const auto refused = [&] {
    return fail(Errc::permission_denied,
                in_quotes(rights_.user) + " may not " + std::string(verb_of(permission)) + " lease " + to_string(id));
  };
  if (keys.size() == 0) return granted_to.empty() || granted_to == rights_.user ? Result<void>() : refused();
  // Which of its keys it is, is nothing to tell.
  const KeySpans& granted = permission == Permission::read ? rights_.read : rights_.write;
  for (auto place = keys.first(); !keys.at_end(place);) {
    const KeySpan* span = granted.at(keys.at(place)->key());
    if (span == nullptr) return refused();
    if (span->end.empty()) break;
    place = keys.lower_bound(span->end);  // what a lease has many of mostly lies together
  }
  return {};
}

Result<void> AccessCheck::everything(std::string_view what) const {
  if (rights_.root) return {};
  return fail(Errc::permission_denied, in_quotes(rights_.user) + " may not " + std::string(what));
}

Unexpected AccessCheck::denied(std::string_view what, ByteView key) const {
  return fail(Errc::permission_denied, in_quotes(rights_.user) + " may not " + std::string(what) + " " + in_quotes(key));
}

}  // namespace conclave::mvcc
