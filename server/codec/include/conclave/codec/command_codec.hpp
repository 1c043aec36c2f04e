#pragma once

#include "conclave/base/arena.hpp"
#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"
#include "conclave/mvcc/command.hpp"
#include "conclave/mvcc/limits.hpp"

namespace conclave::codec {

/// What tells a write apart from its repeats, as in mvcc::Envelope. Without a session, each repeat is another write.
struct WriteId {
  LeaseId session;
  RequestSeq sequence, first_outstanding;
};

/// A command that a client may give, as the bytes of a WriteRequest: what a client would send, for
/// requests that reach a member in another form. Commands that only leaders make are not among them.
[[nodiscard]] Bytes encode_command(const mvcc::CommandBody& body, std::span<const mvcc::Guard> guards = {}, const WriteId& id = {},
                                   Reserve reserve = Reserve::none);

/// The command in the bytes of a WriteRequest, for callers that change it before it enters the log. `request` and `arena` outlive the
/// command. Rejects what decode_request() rejects.
[[nodiscard]] Result<mvcc::Command> decode_command(const Bytes& request, Arena& arena, const mvcc::Limits& limits);

}  // namespace conclave::codec
