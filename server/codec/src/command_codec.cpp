#include "conclave/codec/command_codec.hpp"

#include <variant>

#include "command_reader.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/protocol/op_writer.hpp"
#include "flat.hpp"

namespace conclave::codec {
namespace {

struct CommandWriter {
  using Writer = protocol::OpWriter<mvcc::Op>;
  Builder& builder;
  Writer writer{builder};

  Writer::Command operator()(const mvcc::Op& op) { return std::visit(*this, op.body); }
  Writer::Command operator()(const mvcc::PutOp& op) { return writer.command(op); }
  Writer::Command operator()(const mvcc::DeleteOp& op) { return writer.command(op); }
  Writer::Command operator()(const mvcc::TxnOp& op) { return writer.command(op); }
  Writer::Command operator()(const mvcc::LeaseGrant& grant) { return writer.lease_grant(grant); }
  Writer::Command operator()(const mvcc::LeaseRevoke& revoke) { return writer.lease_revoke(revoke); }
  Writer::Command operator()(const mvcc::LeaseRenew& renew) { return writer.lease_renew(renew); }
  Writer::Command operator()(const mvcc::Compact& compact) { return writer.compact(compact); }
  Writer::Command operator()(const mvcc::SessionOpen& open) {
    const auto ttl = static_cast<std::uint64_t>(open.ttl.count());
    return {wire::CommandBody::SessionOpen,
            wire::CreateSessionOpen(builder, open.nonce, ttl, bytes_of(builder, open.owner)).Union()};
  }
  template <class Other>
  Writer::Command operator()(const Other&) {
    CONCLAVE_ASSERT(!"a range, which is a read, or a command that no HTTP client gives");
    return {};
  }
};

}  // namespace

Bytes encode_command(const mvcc::CommandBody& body, std::span<const mvcc::Guard> guards, const WriteId& id, Reserve reserve) {
  Builder builder(256);
  CommandWriter writer{builder};
  const auto [kind, offset] = std::visit(writer, body);
  std::vector<flatbuffers::Offset<wire::Guard>> offsets;
  for (const mvcc::Guard& guard : guards)
    offsets.push_back(wire::CreateGuard(builder, guard.lease.value(), bytes_of(builder, guard.key), guard.create_revision.value()));
  const auto list = guards.empty() ? 0 : builder.CreateVector(offsets);
  builder.Finish(wire::CreateWriteRequest(builder, id.session.value(), id.sequence.value(), id.first_outstanding.value(), list, kind,
                                          offset, static_cast<wire::Reserve>(reserve)));
  return Bytes::copy_of(view_of(builder));  // readers need it at a multiple of 8, where a built buffer need not stand
}

Result<mvcc::Command> decode_command(const Bytes& request, Arena& arena, const mvcc::Limits& limits) {
  const auto read = read_command(request.view(), arena, limits);
  if (!read) return fail(read.error());
  if (read->internal) return fail(Errc::permission_denied, "only cluster members may send this request");
  return read->command;
}

}  // namespace conclave::codec
