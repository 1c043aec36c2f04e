#include "access_flat.hpp"

#include <utility>
#include <vector>

#include "command_reader.hpp"

namespace conclave::codec {

namespace {

using flatbuffers::Offset;

constexpr std::size_t password_bytes_max = 1024;

flatbuffers::Offset<wire::Grant> write_grant(Builder& builder, const mvcc::Grant& grant) {
  const auto begin = bytes_of(builder, grant.begin);
  const auto end = bytes_of(builder, grant.end);
  return wire::CreateGrant(builder, begin, end, static_cast<wire::Permission>(grant.permission));
}

template <class Table, class Rows, class Write>
Offset<flatbuffers::Vector<Offset<Table>>> write_rows(Builder& builder, const Rows& rows, Write write) {
  std::vector<Offset<Table>> offsets;
  offsets.reserve(rows.size());
  for (const auto& row : rows) offsets.push_back(write(row));
  return builder.CreateVector(offsets);
}

std::string text(const flatbuffers::String* wire) { return std::string(view_of(wire)); }

mvcc::UserRow read_user(const wire::AccessUser& wire) {
  mvcc::UserRow user;
  user.name = text(wire.name());
  user.verifier = text(wire.password_verifier());
  user.credential = wire.credential();
  if (wire.roles() != nullptr) {
    for (const auto* role : *wire.roles()) user.roles.push_back(text(role));
  }
  user.home = std::string(view_of(wire.home()));
  user.rate = wire.rate();
  return user;
}

Result<mvcc::RoleRow> read_role(const wire::AccessRole& wire) {
  mvcc::RoleRow role;
  role.name = text(wire.name());
  if (wire.grants() == nullptr) return role;
  for (const wire::Grant* grant : *wire.grants()) {
    if (grant->permission() > wire::Permission::MAX) return fail(Errc::corruption, "a role grant has an unknown permission");
    role.grants.push_back({std::string(view_of(grant->begin())), std::string(view_of(grant->end())),
                           static_cast<mvcc::Permission>(grant->permission())});
  }
  return role;
}

mvcc::QuotaRow read_quota(const wire::AccessQuota& wire) {
  return {std::string(view_of(wire.prefix())), wire.bytes(), wire.keys(), wire.leases(), wire.watches()};
}

/// What both forms of a change have in common; the views last as long as the buffer.
struct ReadChange {
  mvcc::AccessChange change;
  ByteView password;
};

Result<ReadChange> read_change(const wire::AccessChange& wire, OpReader& reader) {
  if (!reader.knows(&wire, wire::AccessChange::VT_NO_PASSWORD)) return unknown_field();
  if (wire.verb() == wire::AccessVerb::none || wire.verb() > wire::AccessVerb::MAX || wire.permission() > wire::Permission::MAX)
    return fail(Errc::unsupported, "this version does not support the access control change; upgrade the server");
  if (view_of(wire.user()).size() > protocol::identity_bytes_max)
    return fail(Errc::too_large, "the user name is longer than 256 bytes");
  if (view_of(wire.role()).size() > protocol::identity_bytes_max)
    return fail(Errc::too_large, "the role name is longer than 256 bytes");
  if (view_of(wire.password()).size() > password_bytes_max) return fail(Errc::too_large, "the password is longer than 1024 bytes");
  ReadChange read;
  if (wire.keys() != nullptr) {
    const auto keys = reader.keys(wire.keys());
    if (!keys) return fail(keys.error());
    read.change.keys = *keys;
  }
  read.change.verb = static_cast<mvcc::AccessVerb>(wire.verb());
  read.change.user = view_of(wire.user());
  read.change.role = view_of(wire.role());
  read.change.permission = static_cast<mvcc::Permission>(wire.permission());
  read.change.rate = wire.rate();
  read.change.bytes = wire.bytes();
  read.change.keys_max = wire.keys_max();
  read.change.leases = wire.leases();
  read.change.watches = wire.watches();
  read.password = view_of(wire.password());
  return read;
}

}  // namespace

Offset<wire::AccessUser> write_user(Builder& builder, const mvcc::UserRow& user, bool has_password) {
  const auto name = text_of(builder, user.name);
  const auto verifier = text_of(builder, user.verifier);
  const auto roles = builder.CreateVectorOfStrings(user.roles);
  const auto home = bytes_of(builder, user.home);
  return wire::CreateAccessUser(builder, name, verifier, user.credential, roles, home, user.rate, has_password);
}

Offset<wire::AccessRole> write_role(Builder& builder, const mvcc::RoleRow& role) {
  const auto name = text_of(builder, role.name);
  const auto grants =
      write_rows<wire::Grant>(builder, role.grants, [&](const mvcc::Grant& grant) { return write_grant(builder, grant); });
  return wire::CreateAccessRole(builder, name, grants);
}

Offset<wire::AccessQuota> write_quota(Builder& builder, const mvcc::QuotaRow& quota) {
  const auto prefix = bytes_of(builder, quota.prefix);
  return wire::CreateAccessQuota(builder, prefix, quota.bytes, quota.keys, quota.leases, quota.watches);
}

Offset<wire::AccessList> write_access_list(Builder& builder, const mvcc::AccessList& list) {
  const auto users = write_rows<wire::AccessUser>(
      builder, list.users, [&](const mvcc::AccessList::User& user) { return write_user(builder, user.row, user.has_password); });
  const auto roles =
      write_rows<wire::AccessRole>(builder, list.roles, [&](const mvcc::RoleRow& role) { return write_role(builder, role); });
  const auto quotas = write_rows<wire::QuotaUse>(builder, list.quotas, [&](const mvcc::AccessList::Quota& quota) {
    const auto limit = write_quota(builder, quota.limit);
    const auto used = write_quota(builder, quota.used);
    return wire::CreateQuotaUse(builder, limit, used);
  });
  return wire::CreateAccessList(builder, list.settings.enabled, list.settings.revision, users, roles, quotas);
}

Offset<wire::AccessValue> write_access_row(Builder& builder, const mvcc::AccessRow& row) {
  if (const auto* user = std::get_if<mvcc::UserRow>(&row.item))
    return wire::CreateAccessValue(builder, false, 0, write_user(builder, *user, false));
  if (const auto* role = std::get_if<mvcc::RoleRow>(&row.item))
    return wire::CreateAccessValue(builder, false, 0, 0, write_role(builder, *role));
  if (const auto* quota = std::get_if<mvcc::QuotaRow>(&row.item))
    return wire::CreateAccessValue(builder, false, 0, 0, 0, write_quota(builder, *quota));
  if (const auto* token = std::get_if<mvcc::TokenRow>(&row.item)) {
    const auto user = text_of(builder, token->user);
    const auto written = wire::CreateAccessToken(builder, user, to_millis(token->signed_until), to_millis(token->until));
    return wire::CreateAccessValue(builder, false, 0, 0, 0, 0, written);
  }
  const auto& settings = std::get<mvcc::AccessSettings>(row.item);
  return wire::CreateAccessValue(builder, settings.enabled, settings.revision);
}

Result<mvcc::AccessRow> read_access_row(const wire::AccessValue& wire) {
  if (wire.user() != nullptr) return mvcc::AccessRow{read_user(*wire.user())};
  if (wire.quota() != nullptr) return mvcc::AccessRow{read_quota(*wire.quota())};
  if (const wire::AccessToken* token = wire.token()) {
    return mvcc::AccessRow{mvcc::TokenRow{text(token->user()), cluster_time_from_millis(token->signed_until()),
                                          cluster_time_from_millis(token->until())}};
  }
  if (wire.role() == nullptr) return mvcc::AccessRow{mvcc::AccessSettings{wire.enabled(), wire.revision()}};
  auto role = read_role(*wire.role());
  if (!role) return fail(role.error());
  return mvcc::AccessRow{std::move(*role)};
}

Offset<wire::AccessChange> write_access_change(Builder& builder, const mvcc::AccessChange& change) {
  const auto user = text_of(builder, change.user);
  const auto role = text_of(builder, change.role);
  const auto verifier = text_of(builder, change.verifier);
  const auto begin = bytes_of(builder, change.keys.begin);
  const auto end = bytes_of(builder, change.keys.end);
  const auto keys = wire::CreateKeys(builder, static_cast<wire::KeysKind>(change.keys.kind), begin, end);
  return wire::CreateAccessChange(builder, static_cast<wire::AccessVerb>(change.verb), user, role, verifier, keys,
                                  static_cast<wire::Permission>(change.permission), change.rate, change.bytes, change.keys_max,
                                  change.leases, change.watches);
}

Result<mvcc::AccessChange> read_access_change(const wire::AccessChange& wire, OpReader& reader) {
  auto read = read_change(wire, reader);
  if (!read) return fail(read.error());
  read->change.verifier = read->password;
  return read->change;
}

Result<engine::AccessRequest> read_access_request(const wire::AccessChange& wire, OpReader& reader) {
  const auto read = read_change(wire, reader);
  if (!read) return fail(read.error());
  const mvcc::AccessChange& change = read->change;
  if (change.verb == mvcc::AccessVerb::token_renew)
    return fail(Errc::unsupported, "clients cannot renew a token explicitly; using it renews it");
  if (change.verb == mvcc::AccessVerb::create_root)
    return fail(Errc::unsupported, "only members create the user root this way; add the user and enable access control");
  engine::AccessRequest request;
  request.verb = change.verb;
  request.user = change.user;
  request.role = change.role;
  request.password = read->password;
  request.no_password = wire.no_password();
  request.kind = change.keys.kind;
  request.begin = change.keys.begin;
  request.end = change.keys.end;
  request.permission = change.permission;
  request.rate = change.rate;
  request.quota = {request.begin, change.bytes, change.keys_max, change.leases, change.watches};
  return request;
}

}  // namespace conclave::codec
