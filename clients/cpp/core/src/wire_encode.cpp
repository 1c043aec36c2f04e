#include <flatbuffers/flatbuffers.h>

#include "conclave/protocol/client_generated.h"
#include "conclave/protocol/op_writer.hpp"
#include "wire.hpp"
#include "wire_access.hpp"

namespace conclave::client {
namespace {

using flatbuffers::FlatBufferBuilder;
template <class T>
using Offset = flatbuffers::Offset<T>;
using Writer = protocol::OpWriter<Op>;
using protocol::bytes_of;
using protocol::wire_enum;

Offset<wire::ClusterSettings> encode_settings(FlatBufferBuilder& to, const ClusterSettings& settings) {
  const auto count = [](std::chrono::milliseconds time) { return static_cast<std::uint64_t>(time.count()); };
  const auto text = [&to](const std::string& value) { return value.empty() ? 0 : to.CreateString(value); };
  const auto backup_to = text(settings.backup_to);
  const auto backup_endpoint = text(settings.backup_endpoint);
  const auto backup_key_file = text(settings.backup_key_file);
  const auto members = protocol::write_strings(to, settings.members);
  const auto spare_members = protocol::write_strings(to, settings.spare_members);
  const auto replica_members = protocol::write_strings(to, settings.replica_members);
  const auto leader_zone = text(settings.leader_zone);
  return wire::CreateClusterSettings(to, settings.version, settings.voters, settings.spares, count(settings.replace_after),
                                     count(settings.replace_after_start), settings.quota_bytes, count(settings.history_retention),
                                     settings.history_bytes, backup_to, backup_endpoint, backup_key_file,
                                     count(settings.backup_copy_every), count(settings.backup_keep), settings.max_request_bytes,
                                     settings.max_txn_ops, members, spare_members, replica_members, leader_zone);
}

Offset<flatbuffers::Vector<Offset<wire::Guard>>> encode_guards(FlatBufferBuilder& to, const std::vector<Guard>& guards) {
  std::vector<Offset<wire::Guard>> offsets;
  for (const Guard& guard : guards)
    offsets.push_back(wire::CreateGuard(to, guard.lease.value(), bytes_of(to, guard.key), guard.create_revision.value()));
  return to.CreateVector(offsets);
}

struct BodyEncoder {
  Writer writer;
  Writer::Command operator()(const auto& op) { return writer.command(op); }
  Writer::Command operator()(const Write::LeaseGrant& grant) { return writer.lease_grant(grant); }
  Writer::Command operator()(const Write::LeaseRevoke& revoke) { return writer.lease_revoke(revoke); }
  Writer::Command operator()(const Write::LeaseRenew& renew) { return writer.lease_renew(renew); }
  Writer::Command operator()(const Write::Compact& compact) { return writer.compact(compact); }
};

ByteView view_of(const FlatBufferBuilder& built) {
  return {reinterpret_cast<const char*>(built.GetBufferPointer()), built.GetSize()};
}

/// A larger buffer is not kept.
constexpr std::size_t buffer_bytes_kept = 256 * 1024;

Bytes write_frame(FlatBufferBuilder& to, std::uint64_t id, const SessionStamp& stamp,
                  Offset<flatbuffers::Vector<Offset<wire::Guard>>> guards, wire::CommandBody kind, Offset<void> body,
                  Reserve reserve = Reserve::none) {
  to.Finish(wire::CreateWriteRequest(to, stamp.session.value(), stamp.sequence.value(), stamp.first_outstanding.value(), guards,
                                     kind, body, static_cast<wire::Reserve>(reserve)));
  return protocol::make_frame(protocol::FrameKind::write, id, view_of(to));
}

Bytes ask_frame(FlatBufferBuilder& to, std::uint64_t id, wire::AskBody kind, Offset<void> body) {
  to.Finish(wire::CreateAsk(to, kind, body));
  return protocol::make_frame(protocol::FrameKind::ask, id, view_of(to));
}

}  // namespace

FlatBufferBuilder& Encoder::begin() {
  if (to_.GetSize() > buffer_bytes_kept)
    to_.Reset();
  else
    to_.Clear();
  return to_;
}

Bytes Encoder::write(std::uint64_t id, const Write& write, const SessionStamp& stamp) {
  FlatBufferBuilder& to = begin();
  const auto guards = write.guards.empty() ? Offset<flatbuffers::Vector<Offset<wire::Guard>>>{} : encode_guards(to, write.guards);
  const auto [kind, body] = std::visit(BodyEncoder{Writer(to)}, write.body);
  return write_frame(to, id, stamp, guards, kind, body, write.reserve);
}

Bytes Encoder::session_open(std::uint64_t id, std::uint64_t nonce, std::chrono::milliseconds ttl, std::string_view owner) {
  FlatBufferBuilder& to = begin();
  const auto owner_at = bytes_of(to, owner);
  const auto body = wire::CreateSessionOpen(to, nonce, static_cast<std::uint64_t>(ttl.count()), owner_at);
  return write_frame(to, id, {}, {}, wire::CommandBody::SessionOpen, body.Union());
}

Bytes Encoder::session_close(std::uint64_t id, LeaseId session) {
  FlatBufferBuilder& to = begin();
  const auto body = wire::CreateSessionClose(to, session.value());
  return write_frame(to, id, {}, {}, wire::CommandBody::SessionClose, body.Union());
}

Bytes Encoder::read(std::uint64_t id, const Read& read) {
  FlatBufferBuilder& to = begin();
  const auto guards = read.guards.empty() ? Offset<flatbuffers::Vector<Offset<wire::Guard>>>{} : encode_guards(to, read.guards);
  wire::Query kind = wire::Query::RangeOp;
  Offset<void> query;
  if (const auto* range = std::get_if<RangeOp>(&read.query)) {
    query = Writer(to).write(*range).Union();
  } else if (const auto* txn = std::get_if<Txn>(&read.query)) {
    kind = wire::Query::TxnOp;
    query = Writer(to).write(*txn).Union();
  } else if (const auto* lease = std::get_if<Read::LeaseTimeToLive>(&read.query)) {
    kind = wire::Query::LeaseTimeToLive;
    query = wire::CreateLeaseTimeToLive(to, lease->id.value(), lease->with_keys).Union();
  } else if (const auto* list = std::get_if<Read::LeaseList>(&read.query)) {
    kind = wire::Query::LeaseList;
    query = wire::CreateLeaseList(to, list->from.value(), list->count_max).Union();
  } else {
    kind = wire::Query::AccessListAsk;
    query = wire::CreateAccessListAsk(to).Union();
  }
  to.Finish(wire::CreateReadRequest(to, wire_enum<wire::Consistency>(read.consistency), read.revision.value(),
                                    static_cast<std::uint64_t>(read.age.count()), guards, kind, query));
  return protocol::make_frame(protocol::FrameKind::read, id, view_of(to));
}

Bytes Encoder::ask(std::uint64_t id, const Ask& ask) {
  FlatBufferBuilder& to = begin();
  if (std::holds_alternative<Ask::Status>(ask.body))
    return ask_frame(to, id, wire::AskBody::StatusAsk, wire::CreateStatusAsk(to).Union());
  if (std::holds_alternative<Ask::MemberList>(ask.body))
    return ask_frame(to, id, wire::AskBody::MemberListAsk, wire::CreateMemberListAsk(to).Union());
  if (const auto* move = std::get_if<Ask::MoveLeader>(&ask.body))
    return ask_frame(to, id, wire::AskBody::MoveLeaderAsk, wire::CreateMoveLeaderAsk(to, move->to.value()).Union());
  if (const auto* add = std::get_if<Ask::MemberAdd>(&ask.body)) {
    const auto name = to.CreateString(add->name);
    const auto address = to.CreateString(add->peer_address);
    return ask_frame(to, id, wire::AskBody::MemberAddAsk,
                     wire::CreateMemberAddAsk(to, name, address, add->standby, add->replica).Union());
  }
  if (const auto* update = std::get_if<Ask::MemberUpdate>(&ask.body)) {
    const auto name = to.CreateString(update->name);
    const auto address = to.CreateString(update->peer_address);
    return ask_frame(to, id, wire::AskBody::MemberUpdateAsk, wire::CreateMemberUpdateAsk(to, name, address).Union());
  }
  if (const auto* apply = std::get_if<Ask::ClusterApply>(&ask.body)) {
    const auto settings = encode_settings(to, apply->settings);
    return ask_frame(to, id, wire::AskBody::ClusterApplyAsk, wire::CreateClusterApplyAsk(to, settings).Union());
  }
  if (const auto* change = std::get_if<AccessChange>(&ask.body))
    return ask_frame(to, id, wire::AskBody::AccessChange, encode_access(to, *change).Union());
  if (const auto* remove = std::get_if<Ask::MemberRemove>(&ask.body)) {
    const auto name = to.CreateString(remove->name);
    return ask_frame(to, id, wire::AskBody::MemberRemoveAsk, wire::CreateMemberRemoveAsk(to, name).Union());
  }
  if (const auto* chunk = std::get_if<Ask::Snapshot>(&ask.body))
    return ask_frame(to, id, wire::AskBody::CopyAsk, wire::CreateCopyAsk(to, chunk->id, chunk->offset, chunk->at_least.value()).Union());
  if (const auto* times = std::get_if<Ask::RevisionTimes>(&ask.body))
    return ask_frame(to, id, wire::AskBody::TimesAsk, wire::CreateTimesAsk(to, times->from.value()).Union());
  return ask_frame(to, id, wire::AskBody::HashAsk, wire::CreateHashAsk(to).Union());
}

Bytes Encoder::login(std::uint64_t id, const std::string& user, const std::string& password, const std::string& token) {
  FlatBufferBuilder& to = begin();
  const auto user_at = to.CreateString(user);
  const auto password_at = to.CreateString(password);
  const auto token_at = to.CreateString(token);
  return ask_frame(to, id, wire::AskBody::LoginAsk, wire::CreateLoginAsk(to, user_at, password_at, token_at).Union());
}

Bytes Encoder::watch(std::uint64_t id, std::uint64_t watch, const WatchOptions& options) {
  FlatBufferBuilder& to = begin();
  const auto keys = Writer(to).write(options.keys);
  const auto body = wire::CreateWatchCreate(to, watch, keys, options.from.value(), options.no_put, options.no_delete,
                                            options.want_previous, options.keys_only, true, options.progress_when_caught_up);
  return ask_frame(to, id, wire::AskBody::WatchCreate, body.Union());
}

Bytes Encoder::turn(std::uint64_t id, std::uint64_t watch, const TurnOptions& options, std::uint64_t with) {
  FlatBufferBuilder& to = begin();
  const auto prefix = bytes_of(to, options.prefix);
  const auto own_key = bytes_of(to, options.own_key);
  const auto body = wire::CreateTurnWatch(to, watch, prefix, own_key, options.places, with);
  return ask_frame(to, id, wire::AskBody::TurnWatch, body.Union());
}

Bytes Encoder::cancel(std::uint64_t id, std::uint64_t watch) {
  FlatBufferBuilder& to = begin();
  return ask_frame(to, id, wire::AskBody::WatchCancel, wire::CreateWatchCancel(to, watch).Union());
}

}  // namespace conclave::client
