#include "etcd_access.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "conclave/base/little_endian.hpp"
#include "conclave/codec/verifier.hpp"
#include "etcd_records.hpp"
#include "proto_view.hpp"

namespace conclave::restore {
namespace {

void add_access_row(EtcdDatabaseView& database, mvcc::AccessRow row) {
  std::string name = mvcc::name_of(row);
  database.access.insert_or_assign(std::move(name), std::move(row));
}

/// The users or the roles: messages whose first field is their name.
Result<std::vector<ProtoView>> named_items(const BoltView& file, ByteView bucket, const std::string& kind,
                                           const mvcc::Limits& limits) {
  const std::size_t count_max = kind == "user" ? limits.users_max : limits.roles_max;
  std::vector<ProtoView> items;
  const auto read = file.scan(bucket, [&](ByteView name, ByteView value) -> Result<void> {
    const auto fields = ProtoView::parse(value);
    if (!fields || fields->bytes(1) != name) return fail(Errc::corruption, "the " + kind + " " + quoted_name(name) + " is damaged");
    if (name.size() > limits.owner_bytes_max)
      return beyond_limit("the name of the " + kind + " " + quoted_name(name) + " has " + std::to_string(name.size()) + " bytes",
                          limits.owner_bytes_max, "delete it");
    items.push_back(*fields);
    return {};
  });
  if (!read) return fail(read.error());
  if (items.size() > count_max)
    return beyond_limit("the database has " + std::to_string(items.size()) + " " + kind + "s", count_max, "delete some");
  return items;
}

mvcc::UserRow user_of(const ProtoView& fields, std::uint64_t credential, std::vector<std::string>& warnings) {
  mvcc::UserRow user;
  user.name = fields.bytes(1);
  user.credential = credential;
  const std::vector<ByteView> listed = fields.repeated(3);
  const std::set<ByteView> roles(listed.begin(), listed.end());
  user.roles.assign(roles.begin(), roles.end());
  const auto options = fields.message(4);
  const ByteView hash = options && options->number(1) != 0 ? ByteView() : fields.bytes(2);
  const bool is_own = hash.starts_with(codec::scrypt_prefix);
  if (is_own || codec::is_bcrypt_hash(hash)) user.verifier = hash;
  if (is_own)
    warnings.push_back("conclave can check the password of the user " + quoted_name(user.name) +
                       ", but etcd cannot; before a move to etcd, set it again and take another snapshot");
  if (!hash.empty() && user.verifier.empty())
    warnings.push_back("the user " + quoted_name(user.name) + " has a password hash that is not bcrypt's, and gets no password");
  return user;
}

/// etcd may hold several permissions for the same keys, and then grants all of them.
Result<mvcc::RoleRow> role_of(const ProtoView& fields, const mvcc::Limits& limits, std::vector<std::string>& warnings) {
  mvcc::RoleRow role{std::string(fields.bytes(1)), {}};
  std::map<std::pair<ByteView, ByteView>, mvcc::Permission> grants;
  for (const ByteView encoded : fields.repeated(2)) {
    const auto grant = ProtoView::parse(encoded);
    if (!grant || grant->number(1) > static_cast<std::uint64_t>(mvcc::Permission::read_write))
      return fail(Errc::corruption, "a permission of the role " + quoted_name(role.name) + " is damaged");
    const auto permission = static_cast<mvcc::Permission>(grant->number(1));
    // etcd sorts the empty key after all others, so there such a range has no key. Here it would begin with the first.
    if (grant->bytes(2).empty()) {
      warnings.push_back("the role " + quoted_name(role.name) +
                         " has a permission for the empty key, which grants nothing in etcd, " + "and is not imported");
      continue;
    }
    const auto place = grants.try_emplace({grant->bytes(2), grant->bytes(3)}, permission).first;
    if (place->second != permission) place->second = mvcc::Permission::read_write;
  }
  if (grants.size() > limits.grants_max)
    return beyond_limit("the role " + quoted_name(role.name) + " has " + std::to_string(grants.size()) + " permissions",
                        limits.grants_max, "divide them among several roles");
  for (const auto& [keys, permission] : grants)
    role.grants.push_back({std::string(keys.first), std::string(keys.second), permission});
  return role;
}

/// conclave's own export has a bucket with what etcd lacks: quotas, and the homes and rate limits of users.
Result<void> read_conclave_bucket(EtcdDatabaseView& database) {
  bool has_rows = false;
  const auto read = database.file.scan("conclave", [&](ByteView, ByteView item) -> Result<void> {
    const Unexpected damaged = fail(Errc::corruption, "an item of the bucket 'conclave' is damaged");
    if (item.size() < 4 || get_little_endian<std::uint32_t>(item, 0) > item.size() - 4) return damaged;
    const std::size_t name_bytes = get_little_endian<std::uint32_t>(item, 0);
    const auto row = codec::decode_row(codec::Table::access, item.substr(4, name_bytes), item.substr(4 + name_bytes));
    if (!row) return fail(row.error());
    const auto& access = std::get<mvcc::AccessRow>(*row);
    has_rows = true;
    if (std::holds_alternative<mvcc::QuotaRow>(access.item)) {
      add_access_row(database, access);
      return {};
    }
    const auto* extra = std::get_if<mvcc::UserRow>(&access.item);
    const auto known = database.access.find(mvcc::name_of(access));
    if (extra == nullptr || known == database.access.end()) return damaged;
    auto& user = std::get<mvcc::UserRow>(known->second.item);
    user.home = extra->home;
    user.rate = extra->rate;
    return {};
  });
  if (has_rows)
    database.warnings.emplace_back("the file has homes, rate limits or quotas; conclave restores them, but etcd ignores them");
  return read;
}

}  // namespace

Result<void> read_access_buckets(EtcdDatabaseView& database, const mvcc::Limits& limits) {
  auto auth = items_of(database.file, "auth");
  if (!auth) return fail(auth.error());
  const ByteView enabled = (*auth)["authEnabled"];
  if (!enabled.empty() && enabled != "\1" && enabled != ByteView("\0", 1))
    return fail(Errc::corruption, "the flag that says whether authentication is on is damaged");
  // The revision also numbers passwords, where the lowest and the highest number have other meanings.
  const std::uint64_t revision = codec::number_of((*auth)["authRevision"]).value_or(0);
  const mvcc::AccessSettings settings{enabled == "\1", std::clamp<std::uint64_t>(revision, 1, std::uint64_t{1} << 62)};

  const auto users = named_items(database.file, "authUsers", "user", limits);
  if (!users) return fail(users.error());
  for (const ProtoView& user : *users) add_access_row(database, {user_of(user, settings.revision, database.warnings)});
  const auto roles = named_items(database.file, "authRoles", "role", limits);
  if (!roles) return fail(roles.error());
  for (const ProtoView& fields : *roles) {
    auto role = role_of(fields, limits, database.warnings);
    if (!role) return fail(role.error());
    add_access_row(database, {std::move(*role)});
  }
  // Once etcd has run on an export, that bucket no longer describes the users, and their programs have done without it.
  if (database.consistent_index == 0) {
    if (auto read = read_conclave_bucket(database); !read) return read;
  } else if (database.file.buckets().contains("conclave")) {
    database.warnings.emplace_back("the homes, rate limits and quotas of an earlier conclave cluster are not restored");
  }
  if (settings.enabled || !database.access.empty()) add_access_row(database, {settings});
  return {};
}

}  // namespace conclave::restore
