#pragma once

#include "conclave/engine/types.hpp"
#include "conclave/mvcc/access.hpp"
#include "conclave/mvcc/command.hpp"
#include "conclave/protocol/client_generated.h"
#include "conclave/protocol/disk_generated.h"
#include "flat.hpp"

namespace conclave::codec {

class OpReader;

/// The rules of access control in FlatBuffers: the same tables on disk and in responses, where verifiers are left out.
[[nodiscard]] flatbuffers::Offset<wire::AccessUser> write_user(Builder& builder, const mvcc::UserRow& user, bool has_password);
[[nodiscard]] flatbuffers::Offset<wire::AccessRole> write_role(Builder& builder, const mvcc::RoleRow& role);
[[nodiscard]] flatbuffers::Offset<wire::AccessQuota> write_quota(Builder& builder, const mvcc::QuotaRow& quota);
[[nodiscard]] flatbuffers::Offset<wire::AccessList> write_access_list(Builder& builder, const mvcc::AccessList& list);
[[nodiscard]] flatbuffers::Offset<wire::AccessValue> write_access_row(Builder& builder, const mvcc::AccessRow& row);
[[nodiscard]] Result<mvcc::AccessRow> read_access_row(const wire::AccessValue& wire);

[[nodiscard]] flatbuffers::Offset<wire::AccessChange> write_access_change(Builder& builder, const mvcc::AccessChange& change);
[[nodiscard]] Result<mvcc::AccessChange> read_access_change(const wire::AccessChange& wire, OpReader& reader);
/// The change as a client requests it, with the password.
[[nodiscard]] Result<engine::AccessRequest> read_access_request(const wire::AccessChange& wire, OpReader& reader);

}  // namespace conclave::codec
