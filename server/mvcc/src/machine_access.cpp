#include <algorithm>

#include "conclave/mvcc/machine.hpp"
#include "machine_state.hpp"

namespace conclave::mvcc {
namespace {

template <class Check>
Result<void> allowed(const MachineState& state, const Caller& caller, Check check) {
  if (!state.access.settings().enabled) return {};
  const Result<const Rights*> rights = state.access.rights_of(caller);
  if (!rights.has_value()) return fail(rights.error());
  return check(AccessCheck(**rights, state.leases));
}

}  // namespace

const AccessSettings& Machine::access() const { return parts_->state.access.settings(); }
const UserRow* Machine::user(ByteView name) const { return parts_->state.access.user(name); }

ClusterTime Machine::token_expiry(ByteView user, ClusterTime signed_until) const {
  const TokenRow* renewed = parts_->state.access.token(user, signed_until);
  return renewed == nullptr ? signed_until : std::max(signed_until, renewed->until);
}

Result<void> Machine::permits(const Caller& caller) const {
  return allowed(parts_->state, caller, [](const AccessCheck&) { return Result<void>(); });
}

Result<void> Machine::permits(const Caller& caller, std::span<const Guard> guards, const Op& op) const {
  return allowed(parts_->state, caller, [&](const AccessCheck& check) {
    const Result<void> may = check.guards(guards);
    return may.has_value() ? check.operation(op) : may;
  });
}

Result<void> Machine::permits(const Caller& caller, const KeySelector& keys, Permission permission) const {
  return allowed(parts_->state, caller, [&](const AccessCheck& check) { return check.keys(keys, permission); });
}

Result<void> Machine::permits(const Caller& caller, LeaseId lease, Permission permission) const {
  return allowed(parts_->state, caller, [&](const AccessCheck& check) { return check.lease(lease, permission); });
}

Result<void> Machine::permits_all(const Caller& caller, std::string_view what) const {
  return allowed(parts_->state, caller, [&](const AccessCheck& check) { return check.everything(what); });
}

AccessList Machine::access_list(const Caller& caller) const {
  const MachineState& state = parts_->state;
  AccessList list;
  list.settings = state.access.settings();
  const bool all = permits_all(caller, {}).has_value();
  const UserRow* own = state.access.user(caller.user);
  const auto has_role = [&](const std::string& name) {
    return own != nullptr && std::binary_search(own->roles.begin(), own->roles.end(), name);
  };
  state.access.each([&](const AccessRow& row) {
    if (const auto* user = std::get_if<UserRow>(&row.item); user != nullptr && (all || user == own)) {
      list.users.push_back({*user, !user->verifier.empty()});
      list.users.back().row.verifier.clear();
    }
    if (const auto* role = std::get_if<RoleRow>(&row.item); role != nullptr && (all || has_role(role->name)))
      list.roles.push_back(*role);
  });
  state.quotas.each([&](const QuotaRow& limit, const QuotaRow& used) {
    const bool own_home = own != nullptr && !own->home.empty() && own->home.starts_with(limit.prefix);
    if (all || own_home) list.quotas.push_back({limit, used});
  });
  return list;
}

}  // namespace conclave::mvcc
