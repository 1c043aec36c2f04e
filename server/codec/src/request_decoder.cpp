#include "access_flat.hpp"
#include "command_reader.hpp"
#include "conclave/base/limit.hpp"
#include "conclave/codec/client_codec.hpp"
#include "membership_flat.hpp"

namespace conclave::codec {

namespace {

using engine::ClientBody;

/// As the last field that is known of a table without any.
constexpr flatbuffers::voffset_t before_all_fields = 2;

struct TxnSize {
  std::size_t operations = 0;
  std::size_t compares = 0;
};

/// The most that one way through a transaction has, counted as the state machine does. OpReader has bounded the depth.
TxnSize longest_way(const mvcc::TxnOp& txn) {
  TxnSize most;
  for (const auto branch : {txn.success, txn.failure}) {
    TxnSize way;
    for (const mvcc::Op& op : branch) {
      const auto* range = std::get_if<mvcc::RangeOp>(&op.body);
      const auto* inner = std::get_if<mvcc::TxnOp>(&op.body);
      const TxnSize below = inner == nullptr ? TxnSize{} : longest_way(*inner);
      way.operations += below.operations + (range != nullptr && range->count_only ? 0 : 1);
      way.compares += below.compares;
    }
    most = {std::max(most.operations, way.operations), std::max(most.compares, way.compares)};
  }
  return {most.operations, most.compares + txn.compares.size()};
}

Result<void> check_txn_size(const mvcc::TxnOp& txn, const mvcc::Limits& limits) {
  const TxnSize size = longest_way(txn);
  const std::string limit = std::to_string(limits.txn_operations_max);
  if (size.compares > limits.txn_operations_max)
    return fail(Errc::too_large, std::to_string(size.compares) + " compares; the limit is " + limit);
  if (size.operations > limits.txn_operations_max) return fail(Errc::too_large, "more operations than the limit of " + limit);
  return {};
}

Result<ClientBody> decode_write(const Bytes& payload, const mvcc::Limits& limits) {
  Arena arena;
  const auto read = read_command(payload.view(), arena, limits);
  if (!read) return fail(read.error());
  if (read->internal) return fail(Errc::permission_denied, "only cluster members may send this request");
  const auto* op = std::get_if<mvcc::Op>(&read->command.body);
  if (const auto* txn = op == nullptr ? nullptr : std::get_if<mvcc::TxnOp>(&op->body)) {
    if (const auto fits = check_txn_size(*txn, limits); !fits) return fail(fits.error());
  }
  engine::WriteRequest request;
  request.request = payload;
  request.has_session = !read->command.envelope.session.is_zero();
  const auto* open = std::get_if<mvcc::SessionOpen>(&read->command.body);
  request.opens_session = open != nullptr && open->nonce != 0;
  request.adds_data = read->adds_data;
  request.uses_reserve = read->command.reserve != Reserve::none;
  request.needs = read->needs;
  request.leased_key = read->leased_key;
  if (const auto* renew = std::get_if<mvcc::LeaseRenew>(&read->command.body)) {
    request.is_renewal = !request.has_session && read->command.guards.empty();
    if (request.is_renewal) request.lease_ids.assign(renew->ids.begin(), renew->ids.end());
  }
  return ClientBody(std::move(request));
}

Result<void> read_query(const wire::ReadRequest& wire, OpReader& reader, engine::ReadRequest& out) {
  if (wire.query() == nullptr) return fail(Errc::malformed, "the read request has no query");
  switch (wire.query_type()) {
    case wire::Query::RangeOp: {
      const auto range = reader.range(*wire.query_as_RangeOp());
      if (!range) return fail(range.error());
      out.query = *range;
      return {};
    }
    case wire::Query::TxnOp: {
      const auto txn = reader.txn(*wire.query_as_TxnOp());
      if (!txn) return fail(txn.error());
      if (reader.saw_change()) return fail(Errc::invalid_argument, "a read-only transaction may contain only range operations");
      out.query = *txn;
      return {};
    }
    case wire::Query::LeaseTimeToLive: {
      const wire::LeaseTimeToLive& ask = *wire.query_as_LeaseTimeToLive();
      if (has_unknown_fields(&ask, wire::LeaseTimeToLive::VT_WITH_KEYS)) return unknown_field();
      out.query = engine::LeaseTimeToLive{LeaseId(ask.lease()), ask.with_keys()};
      return {};
    }
    case wire::Query::LeaseList: {
      const wire::LeaseList& ask = *wire.query_as_LeaseList();
      if (has_unknown_fields(&ask, wire::LeaseList::VT_COUNT_MAX)) return unknown_field();
      out.query = engine::LeaseList{LeaseId(ask.from()), ask.count_max()};
      return {};
    }
    case wire::Query::AccessListAsk:
      if (has_unknown_fields(wire.query_as_AccessListAsk(), before_all_fields)) return unknown_field();
      out.query = engine::AccessListAsk{};
      return {};
    case wire::Query::NONE: break;
  }
  return fail(Errc::unsupported, "this version does not support the query type; upgrade the server");
}

Result<ClientBody> decode_read(const Bytes& payload, const mvcc::Limits& limits) {
  const auto* wire = verified<wire::ReadRequest>(payload.view(), protocol::large_request_verify);
  if (wire == nullptr) return fail(Errc::malformed, "cannot decode the read request");
  if (has_unknown_fields(wire, wire::ReadRequest::VT_QUERY)) return unknown_field();
  if (wire->consistency() > wire::Consistency::MAX)
    return fail(Errc::unsupported, "this version does not support the consistency level; upgrade the server");

  engine::ReadRequest request;
  request.backing = payload;
  request.consistency = static_cast<engine::Consistency>(wire->consistency());
  request.revision = Revision(wire->revision());
  request.age = milliseconds(static_cast<std::int64_t>(std::min(wire->age_millis(), millis_max)));
  OpReader reader(payload.size(), request.arena, limits);
  const auto guards = reader.guards(wire->guards());
  if (!guards) return fail(guards.error());
  if (!guards->empty() && request.consistency != engine::Consistency::linearizable) {
    return fail(Errc::invalid_argument, "guards require a linearizable read");
  }
  request.guards = *guards;
  const auto query = read_query(*wire, reader, request);
  if (!query) return fail(query.error());
  if (const auto* txn = std::get_if<mvcc::TxnOp>(&request.query)) {
    if (const auto fits = check_txn_size(*txn, limits); !fits) return fail(fits.error());
  }
  return ClientBody(std::move(request));
}

Unexpected no_watch_id() { return fail(Errc::invalid_argument, "the watch id must not be zero"); }

Result<ClientBody> watch_create(const wire::WatchCreate& wire, OpReader& reader) {
  if (has_unknown_fields(&wire, wire::WatchCreate::VT_BOOKMARK_WHEN_CAUGHT_UP)) return unknown_field();
  if (wire.watch() == 0) return no_watch_id();
  const auto keys = reader.keys(wire.keys());
  if (!keys) return fail(keys.error());
  engine::WatchCreate create;
  create.id = engine::WatchId(wire.watch());
  create.spec.kind = keys->kind;
  create.spec.begin = std::string(keys->begin);
  create.spec.end = std::string(keys->end);
  create.spec.no_put = wire.no_put();
  create.spec.no_delete = wire.no_delete();
  create.spec.want_previous = wire.want_previous();
  create.spec.keys_only = wire.keys_only();
  create.from = Revision(wire.from());
  create.bookmarks = wire.bookmarks();
  create.bookmark_when_caught_up = wire.bookmark_when_caught_up();
  return ClientBody(std::move(create));
}

Result<ClientBody> turn_watch(const wire::TurnWatch& wire, OpReader& reader, const mvcc::Limits& limits) {
  if (has_unknown_fields(&wire, wire::TurnWatch::VT_WITH)) return unknown_field();
  if (wire.watch() == 0) return no_watch_id();
  if (wire.places() == 0) return fail(Errc::invalid_argument, "a turn watch needs at least one permit");
  const auto prefix = reader.bytes(wire.prefix(), limits.key_bytes_max);
  if (!prefix) return fail(prefix.error());
  const auto own_key = reader.bytes(wire.own_key(), limits.key_bytes_max);
  if (!own_key) return fail(own_key.error());
  engine::TurnWatch watch;
  watch.id = engine::WatchId(wire.watch());
  watch.spec.prefix = std::string(*prefix);
  watch.spec.own_key = std::string(*own_key);
  watch.spec.places = wire.places();
  watch.with = engine::RequestId(wire.with());
  return ClientBody(std::move(watch));
}

/// Of MemberAddAsk and MemberUpdateAsk: where a member is.
template <class Wire>
Result<void> check_place(const Wire& wire) {
  if (auto name = check_bytes("a member's name", view_of(wire.name()).size(), protocol::name_bytes_max); !name) return name;
  return check_bytes("a member's address", view_of(wire.peer_address()).size(), protocol::address_bytes_max);
}

Result<ClientBody> member_add(const wire::MemberAddAsk& wire) {
  if (has_unknown_fields(&wire, wire::MemberAddAsk::VT_REPLICA)) return unknown_field();
  if (auto checked = check_place(wire); !checked) return fail(checked.error());
  return ClientBody(engine::MemberAddRequest{std::string(view_of(wire.name())), std::string(view_of(wire.peer_address())),
                                             wire.standby(), wire.replica()});
}

Result<ClientBody> member_update(const wire::MemberUpdateAsk& wire) {
  if (has_unknown_fields(&wire, wire::MemberUpdateAsk::VT_PEER_ADDRESS)) return unknown_field();
  if (auto checked = check_place(wire); !checked) return fail(checked.error());
  return ClientBody(engine::MemberUpdateRequest{std::string(view_of(wire.name())), std::string(view_of(wire.peer_address()))});
}

Result<ClientBody> cluster_apply(const wire::ClusterApplyAsk& wire) {
  if (has_unknown_fields(&wire, wire::ClusterApplyAsk::VT_SETTINGS)) return unknown_field();
  if (wire.settings() == nullptr) return fail(Errc::malformed, "the request has no cluster settings");
  if (has_unknown_fields(wire.settings(), wire::ClusterSettings::VT_LEADER_ZONE)) return unknown_field();
  // The strings of a list may all be one long string in the frame, so they are measured before they are copied.
  for (const auto* names : {wire.settings()->members(), wire.settings()->spare_members(), wire.settings()->replica_members()}) {
    if (names == nullptr) continue;
    if (names->size() > protocol::members_max) return fail(Errc::invalid_argument, "a cluster can have at most 64 members");
    for (const flatbuffers::String* name : *names)
      if (const auto fits = check_bytes("a member's name", name->size(), protocol::name_bytes_max); !fits) return fail(fits.error());
  }
  return ClientBody(engine::ClusterApplyRequest{read_settings(*wire.settings())});
}

Result<ClientBody> member_remove(const wire::MemberRemoveAsk& wire) {
  if (has_unknown_fields(&wire, wire::MemberRemoveAsk::VT_NAME)) return unknown_field();
  const ByteView name = view_of(wire.name());
  if (const auto fits = check_bytes("a member's name", name.size(), protocol::name_bytes_max); !fits) return fail(fits.error());
  return ClientBody(engine::MemberRemoveRequest{std::string(name)});
}

Result<ClientBody> copy_piece(const wire::CopyAsk& wire) {
  if (has_unknown_fields(&wire, wire::CopyAsk::VT_REVISION)) return unknown_field();
  if (wire.copy() == 0) return fail(Errc::invalid_argument, "the snapshot id must not be zero");
  return ClientBody(engine::CopyRequest{wire.copy(), wire.offset(), Revision(wire.revision())});
}

Result<ClientBody> login(const wire::LoginAsk& wire) {
  if (has_unknown_fields(&wire, wire::LoginAsk::VT_TOKEN)) return unknown_field();
  constexpr std::size_t secret_bytes_max = 1024;
  if (view_of(wire.user()).size() > protocol::identity_bytes_max) return fail(Errc::too_large, "the user name is longer than 256 bytes");
  if (view_of(wire.password()).size() > secret_bytes_max || view_of(wire.token()).size() > secret_bytes_max)
    return fail(Errc::too_large, "the password or token is longer than 1024 bytes");
  return ClientBody(engine::LoginRequest{std::string(view_of(wire.user())), std::string(view_of(wire.password())),
                                         std::string(view_of(wire.token()))});
}

Result<ClientBody> access_change(const wire::AccessChange& wire, OpReader& reader) {
  auto request = read_access_request(wire, reader);
  if (!request) return fail(request.error());
  return ClientBody(std::move(*request));
}

Result<ClientBody> decode_ask(const Bytes& payload, const mvcc::Limits& limits) {
  const auto* ask = verified<wire::Ask>(payload.view(), protocol::request_verify);
  if (ask == nullptr) return fail(Errc::malformed, "cannot decode the request");
  if (ask->body() == nullptr) return fail(Errc::malformed, "the request has no body");
  Arena arena;
  OpReader reader(payload.size(), arena, limits);
  switch (ask->body_type()) {
    case wire::AskBody::WatchCreate: return watch_create(*ask->body_as_WatchCreate(), reader);
    case wire::AskBody::WatchCancel:
      if (has_unknown_fields(ask->body_as_WatchCancel(), wire::WatchCancel::VT_WATCH)) return unknown_field();
      if (ask->body_as_WatchCancel()->watch() == 0) return no_watch_id();
      return ClientBody(engine::WatchCancel{engine::WatchId(ask->body_as_WatchCancel()->watch())});
    case wire::AskBody::TurnWatch: return turn_watch(*ask->body_as_TurnWatch(), reader, limits);
    case wire::AskBody::StatusAsk: return ClientBody(engine::StatusRequest{});
    case wire::AskBody::MemberListAsk: return ClientBody(engine::MemberListRequest{});
    case wire::AskBody::MoveLeaderAsk:
      if (has_unknown_fields(ask->body_as_MoveLeaderAsk(), wire::MoveLeaderAsk::VT_TO)) return unknown_field();
      return ClientBody(engine::MoveLeaderRequest{MemberId(ask->body_as_MoveLeaderAsk()->to())});
    case wire::AskBody::MemberAddAsk: return member_add(*ask->body_as_MemberAddAsk());
    case wire::AskBody::MemberRemoveAsk: return member_remove(*ask->body_as_MemberRemoveAsk());
    case wire::AskBody::MemberUpdateAsk: return member_update(*ask->body_as_MemberUpdateAsk());
    case wire::AskBody::ClusterApplyAsk: return cluster_apply(*ask->body_as_ClusterApplyAsk());
    case wire::AskBody::HashAsk: return ClientBody(engine::HashRequest{});
    case wire::AskBody::CopyAsk: return copy_piece(*ask->body_as_CopyAsk());
    case wire::AskBody::TimesAsk:
      if (has_unknown_fields(ask->body_as_TimesAsk(), wire::TimesAsk::VT_FROM)) return unknown_field();
      return ClientBody(engine::TimesRequest{Revision(ask->body_as_TimesAsk()->from())});
    case wire::AskBody::LoginAsk: return login(*ask->body_as_LoginAsk());
    case wire::AskBody::AccessChange: return access_change(*ask->body_as_AccessChange(), reader);
    case wire::AskBody::NONE: break;
  }
  return fail(Errc::unsupported, "this version does not support the request type; upgrade the server");
}

}  // namespace

Result<ClientBody> decode_request(protocol::FrameKind kind, const Bytes& payload, const mvcc::Limits& limits) {
  if (payload.size() > protocol::large_request_bytes_max)
    return too_large("a request", payload.size(), "bytes", protocol::large_request_bytes_max);
  if (kind == protocol::FrameKind::write) return decode_write(payload, limits);
  if (kind == protocol::FrameKind::read) return decode_read(payload, limits);
  if (kind == protocol::FrameKind::ask) return decode_ask(payload, limits);
  return fail(Errc::malformed, "unexpected frame type from a client");
}

}  // namespace conclave::codec
