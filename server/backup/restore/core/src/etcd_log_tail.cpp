#include <algorithm>
#include <compare>
#include <set>
#include <span>

#include "conclave/restore_core/etcd_log.hpp"
#include "etcd_records.hpp"
#include "proto_view.hpp"

namespace conclave::restore {
namespace {

/// Fields of etcd's InternalRaftRequest.
namespace raft_request {
constexpr std::uint32_t put = 4, delete_range = 5, txn = 6, lease_grant = 8, lease_revoke = 9;
constexpr std::uint32_t auth_enable = 1000, auth_disable = 1011, user_add = 1100, role_add = 1200;
/// Each of these changes the user or role that its first field names.
constexpr std::uint32_t user_changes[] = {1101, 1103, 1104, 1105};
constexpr std::uint32_t role_changes[] = {1201, 1203, 1204};
/// Reads, logins, compaction, alarms, lease checkpoints and the versions of members: none changes keys, leases or users.
constexpr std::uint32_t harmless[] = {3, 7, 10, 11, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302, 9900};
}  // namespace raft_request

constexpr std::size_t txn_nesting_max = 32;

/// Decides what etcd would do with a request when it replays its log on the database. In doubt, a request changes something.
class TailReplay {
 public:
  TailReplay(const mvcc::Limits& limits, EtcdDatabaseView& database) : limits_(limits), database_(database) {
    for (const EtcdDatabaseView::Key& key : database.keys) leases_with_keys_.insert(version_in(key.record).versions.lease);
  }

  /// False if the request may change more than a lease without keys.
  bool settle(const ProtoView& request) {
    const auto is = [&](std::uint32_t field) { return request.has(field) && request.message(field); };
    const auto body = [&](std::uint32_t field) { return *request.message(field); };
    if (is(raft_request::put)) return put_fails(body(raft_request::put));
    if (is(raft_request::delete_range)) return deletes_nothing(body(raft_request::delete_range));
    if (is(raft_request::txn)) return writes_nothing(body(raft_request::txn), 0);
    if (is(raft_request::lease_grant)) return grant(body(raft_request::lease_grant));
    if (is(raft_request::lease_revoke)) return revoke(LeaseId(body(raft_request::lease_revoke).number(1)));
    if (is(raft_request::auth_enable)) return auth_is_on() || !has_user(mvcc::root_name);
    if (is(raft_request::auth_disable)) return !auth_is_on();
    if (is(raft_request::user_add)) return has_user(body(raft_request::user_add).bytes(1));
    if (is(raft_request::role_add)) return has_role(body(raft_request::role_add).bytes(1));
    for (const std::uint32_t field : raft_request::user_changes)
      if (is(field)) return !has_user(body(field).bytes(1));
    for (const std::uint32_t field : raft_request::role_changes)
      if (is(field)) return !has_role(body(field).bytes(1));
    return std::ranges::any_of(raft_request::harmless, is);
  }

 private:
  using Keys = std::span<const EtcdDatabaseView::Key>;

  [[nodiscard]] Keys keys_in(ByteView begin, ByteView end) const {
    const Keys all = database_.keys;
    const auto first = std::ranges::lower_bound(all, begin, {}, &EtcdDatabaseView::Key::key);
    if (end.empty()) return {first, first != all.end() && first->key == begin ? first + 1 : first};
    if (end == ByteView("\0", 1)) return {first, all.end()};
    return {first, std::ranges::lower_bound(first, all.end(), end, {}, &EtcdDatabaseView::Key::key)};
  }

  [[nodiscard]] bool put_fails(const ProtoView& put) const {
    const LeaseId lease(put.number(3));
    const bool needs_key = put.number(5) != 0 || put.number(6) != 0;
    return (!lease.is_zero() && !database_.leases.contains(lease)) || (needs_key && keys_in(put.bytes(1), {}).empty());
  }

  [[nodiscard]] bool deletes_nothing(const ProtoView& request) const { return keys_in(request.bytes(1), request.bytes(2)).empty(); }

  [[nodiscard]] static bool holds_for(const ProtoView& compare, const VersionView& version) {
    const auto against = [&](std::uint64_t number, std::uint32_t field) {
      return static_cast<std::int64_t>(number) <=> compare.signed_number(field);
    };
    std::strong_ordering order = std::strong_ordering::equal;
    switch (compare.number(2)) {
      case 0: order = against(version.versions.version, 4); break;
      case 1: order = against(version.versions.create.value(), 5); break;
      case 2: order = against(version.versions.mod.value(), 6); break;
      case 3: order = version.value.compare(compare.bytes(7)) <=> 0; break;
      case 4: order = against(version.versions.lease.value(), 8); break;
      default: break;
    }
    switch (compare.number(1)) {
      case 0: return std::is_eq(order);
      case 1: return std::is_gt(order);
      case 2: return std::is_lt(order);
      case 3: return std::is_neq(order);
      default: return true;
    }
  }

  /// A key that does not exist has zeros, but no value.
  [[nodiscard]] bool holds(const ProtoView& compare) const {
    const Keys keys = keys_in(compare.bytes(3), compare.bytes(64));
    if (keys.empty()) return compare.number(2) != 3 && holds_for(compare, {});
    return std::ranges::all_of(keys, [&](const EtcdDatabaseView::Key& key) { return holds_for(compare, version_in(key.record)); });
  }

  [[nodiscard]] bool writes_nothing(const ProtoView& txn, std::size_t depth) const {
    bool succeeds = true;
    for (const ByteView encoded : txn.repeated(1)) {
      const auto compare = ProtoView::parse(encoded);
      if (!compare) return false;
      succeeds = succeeds && holds(*compare);
    }
    return depth < txn_nesting_max && std::ranges::all_of(
                                          txn.repeated(succeeds ? 2 : 3),
                                          [&](ByteView encoded) {
                                            const auto operation = ProtoView::parse(encoded);
                                            return operation && operation_writes_nothing(*operation, depth);
                                          });
  }

  [[nodiscard]] bool operation_writes_nothing(const ProtoView& operation, std::size_t depth) const {
    const auto put = operation.message(2), erase = operation.message(3), txn = operation.message(4);
    if (operation.has(2)) return put && put_fails(*put);
    if (operation.has(3)) return erase && deletes_nothing(*erase);
    return txn && writes_nothing(*txn, depth + 1);
  }

  bool grant(const ProtoView& request) {
    const auto lease = lease_of(LeaseId(request.number(2)), request.signed_number(1), 0, limits_);
    if (lease) database_.leases.emplace(lease->id, *lease);
    return database_.leases.size() <= limits_.leases_max;
  }

  bool revoke(LeaseId id) { return database_.leases.erase(id) == 0 || !leases_with_keys_.contains(id); }

  [[nodiscard]] bool has_user(ByteView name) const {
    mvcc::UserRow user;
    user.name = name;
    return database_.access.contains(mvcc::name_of({user}));
  }
  [[nodiscard]] bool has_role(ByteView name) const {
    return database_.access.contains(mvcc::name_of({mvcc::RoleRow{std::string(name), {}}}));
  }
  [[nodiscard]] bool auth_is_on() const {
    const auto row = database_.access.find(mvcc::name_of({mvcc::AccessSettings{}}));
    return row != database_.access.end() && std::get<mvcc::AccessSettings>(row->second.item).enabled;
  }

  const mvcc::Limits& limits_;
  EtcdDatabaseView& database_;
  std::set<LeaseId> leases_with_keys_;
};

}  // namespace

Result<void> settle_log_tail(const LogTailView& tail, const mvcc::Limits& limits, EtcdDatabaseView& database) {
  if (tail.requests.empty()) return {};
  TailReplay replay(limits, database);
  for (std::size_t i = 0; i < tail.requests.size(); ++i) {
    const auto request = ProtoView::parse(tail.requests[i]);
    if (tail.requests[i].empty() || (request && replay.settle(*request))) continue;
    return fail(Errc::unsupported, "log entry " + std::to_string(tail.first_index + i) +
                                       " has a write that the database may lack, as after a crash; start etcd on this directory, " +
                                       "and import a file of `etcdctl snapshot save`");
  }
  return {};
}

}  // namespace conclave::restore
