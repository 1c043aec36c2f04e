#include "snapshot_access.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "conclave/base/little_endian.hpp"
#include "conclave/codec/row_codec.hpp"
#include "conclave/codec/verifier.hpp"
#include "etcd/auth.pb.h"

namespace conclave::gateway {
namespace {

/// A verifier without a bcrypt hash goes into the file as it is: etcd then rejects every password, and conclave can import it.
std::string stored_user(const mvcc::UserRow& user) {
  authpb::User out;
  out.set_name(user.name);
  const ByteView bcrypt = codec::bcrypt_hash_in(user.verifier);
  out.set_password(bcrypt.empty() ? user.verifier : std::string(bcrypt));
  for (const std::string& role : user.roles) out.add_roles(role);
  out.mutable_options()->set_no_password(user.verifier.empty());
  return out.SerializeAsString();
}

std::string stored_role(const mvcc::RoleRow& role) {
  authpb::Role out;
  out.set_name(role.name);
  for (const mvcc::Grant& grant : role.grants) {
    authpb::Permission& permission = *out.add_keypermission();
    permission.set_permtype(static_cast<authpb::Permission::Type>(grant.permission));
    permission.set_key(grant.begin);
    permission.set_range_end(grant.end);
  }
  return out.SerializeAsString();
}

/// The item is the size of the row's key, that key, and the row's value.
void add_conclave_item(const mvcc::AccessRow& row, BucketItems& items) {
  const codec::RowBytes bytes = codec::encode_row(row);
  std::string item;
  put_little_endian(item, static_cast<std::uint32_t>(bytes.key.size()));
  items.emplace_back(codec::sortable(items.size()), item + bytes.key + bytes.value);
}

}  // namespace

BoltBucket bucket_of_items(std::string name, BucketItems sorted) {
  const auto items = std::make_shared<const BucketItems>(std::move(sorted));
  BoltBucket bucket{std::move(name), items->size(), {}, {}};
  bucket.bytes = [items](std::size_t item) { return (*items)[item].first.size() + (*items)[item].second.size(); };
  bucket.read = [items](std::size_t item, std::string& key, std::string& value) {
    key = (*items)[item].first;
    value = (*items)[item].second;
  };
  for (const auto& [key, value] : *items) bucket.key_bytes_max = std::max(bucket.key_bytes_max, key.size());
  return bucket;
}

std::vector<BoltBucket> access_buckets(const std::vector<mvcc::AccessRow>& rows) {
  BucketItems auth, roles, users, own;
  for (const mvcc::AccessRow& row : rows) {
    if (const auto* settings = std::get_if<mvcc::AccessSettings>(&row.item)) {
      auth.emplace_back("authEnabled", std::string(1, settings->enabled ? '\1' : '\0'));
      auth.emplace_back("authRevision", codec::sortable(settings->revision));
    }
    if (const auto* role = std::get_if<mvcc::RoleRow>(&row.item)) roles.emplace_back(role->name, stored_role(*role));
    if (std::holds_alternative<mvcc::QuotaRow>(row.item)) add_conclave_item(row, own);
    if (const auto* user = std::get_if<mvcc::UserRow>(&row.item)) {
      users.emplace_back(user->name, stored_user(*user));
      if (!user->home.empty() || user->rate != 0)
        add_conclave_item({mvcc::UserRow{user->name, {}, 0, {}, user->home, user->rate}}, own);
    }
  }
  std::vector<BoltBucket> buckets;
  buckets.push_back(bucket_of_items("auth", std::move(auth)));
  buckets.push_back(bucket_of_items("authRoles", std::move(roles)));
  buckets.push_back(bucket_of_items("authUsers", std::move(users)));
  if (!own.empty()) buckets.push_back(bucket_of_items("conclave", std::move(own)));
  return buckets;
}

}  // namespace conclave::gateway
