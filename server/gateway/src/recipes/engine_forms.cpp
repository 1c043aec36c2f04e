#include "engine_forms.hpp"

#include "conclave/codec/client_codec.hpp"
#include "conclave/codec/event_codec.hpp"

namespace conclave::gateway {

namespace {

/// The results point into the arguments and the arena. Enumerators have the numbers of the wire protocol on both sides.
struct ToEngine {
  Arena& arena;

  template <class To, class From>
  [[nodiscard]] std::span<const To> all(const std::vector<From>& from) const {
    const std::span<To> to = arena.make_span<To>(from.size());
    for (std::size_t i = 0; i < from.size(); ++i) to[i] = of(from[i]);
    return to;
  }
  static mvcc::KeySelector of(const Keys& keys) { return {static_cast<mvcc::KeySelector::Kind>(keys.kind), keys.begin, keys.end}; }
  static mvcc::Guard of(const Guard& guard) { return {guard.lease, guard.key, guard.create_revision}; }
  static mvcc::Compare of(const Compare& c) {
    return {of(c.keys), static_cast<mvcc::CompareTarget>(c.target), static_cast<mvcc::CompareRelation>(c.relation), c.number,
            c.value};
  }
  static mvcc::RangeOp of(const RangeOp& op) {
    const auto target = static_cast<mvcc::SortTarget>(op.sort_target);
    const auto order = static_cast<mvcc::SortOrder>(op.sort_order);
    return {of(op.keys), op.at, op.limit,   op.limit_bytes, op.keys_only,  op.count_only,
            target,      order, op.min_mod, op.max_mod,     op.min_create, op.max_create};
  }
  static mvcc::PutOp of(const PutOp& op) {
    return {op.key, op.value, op.lease, op.want_previous, op.ignore_value, op.ignore_lease, op.sequence};
  }
  static mvcc::DeleteOp of(const DeleteOp& op) { return {of(op.keys), op.want_previous}; }
  [[nodiscard]] mvcc::TxnOp of(const Txn& txn) const {
    return {all<mvcc::Compare>(txn.compares), all<mvcc::Op>(txn.success), all<mvcc::Op>(txn.failure)};
  }
  [[nodiscard]] mvcc::Op of(const Op& op) const {
    return std::visit([this](const auto& body) { return mvcc::Op{this->of(body)}; }, op.body);
  }
  static engine::LeaseTimeToLive of(const Read::LeaseTimeToLive& query) { return {query.id, query.with_keys}; }

  mvcc::CommandBody operator()(const Write::LeaseGrant& grant) const {
    return mvcc::LeaseGrant{grant.id, grant.ttl, grant.owner, grant.note};
  }
  mvcc::CommandBody operator()(const Write::LeaseRevoke& revoke) const { return mvcc::LeaseRevoke{revoke.id}; }
  mvcc::CommandBody operator()(const Write::LeaseRenew& renew) const { return mvcc::LeaseRenew{renew.ids}; }
  mvcc::CommandBody operator()(const Write::Compact& compact) const { return mvcc::Compact{compact.revision}; }
  mvcc::CommandBody operator()(const auto& op) const { return mvcc::Op{of(op)}; }
};

struct ToClient {
  static KeyValue row(ByteView key, ByteView value, const mvcc::KeyValue::Versions& versions) {
    return {std::string(key), std::string(value), versions.create, versions.mod, versions.version, versions.lease};
  }
  static std::vector<KeyValue> rows(std::span<const mvcc::KeyValuePtr> kvs, bool keys_only = false) {
    std::vector<KeyValue> made;
    for (const mvcc::KeyValuePtr& kv : kvs) made.push_back(row(kv->key(), keys_only ? ByteView() : kv->value(), kv->versions()));
    return made;
  }
  static RangeResult of(const mvcc::RangeResult& range) {
    return {rows(range.kvs, range.keys_only), range.count, range.more, range.next_key};
  }
  static PutResult of(const mvcc::PutResult& put) {
    return {put.key, put.prev ? std::optional(rows({&put.prev, 1})[0]) : std::nullopt};
  }
  static DeleteResult of(const mvcc::DeleteResult& erase) { return {erase.deleted, rows(erase.prev)}; }
  static TxnResult of(const mvcc::TxnResult& txn) {
    TxnResult made{txn.succeeded, {}};
    for (const mvcc::OpResult& result : txn.results)
      std::visit([&](const auto& body) { made.results.push_back({of(body)}); }, result.body);
    return made;
  }
  static LeaseGranted of(const mvcc::LeaseGranted& lease) { return {lease.id, lease.ttl}; }
  /// No recipe looks into the other results.
  static Acknowledged of(const auto&) { return {}; }
};

Result<EngineLink::Make> engine_write(const Write& write, const codec::WriteId& id, const CallSettings& settings) {
  Arena arena;
  const ToEngine to{arena};
  const Bytes bytes = codec::encode_command(std::visit(to, write.body), to.all<mvcc::Guard>(write.guards), id, write.reserve);
  if (bytes.size() > settings.command_bytes_max) return fail(Errc::too_large, "the request is too large for max-request-bytes");
  auto decoded = codec::decode_request(protocol::FrameKind::write, bytes, settings.limits);
  if (!decoded) return fail(decoded.error());
  auto& request = std::get<engine::WriteRequest>(*decoded);
  request.streamed = true;
  return [request] { return engine::ClientBody(request); };
}

}  // namespace

Result<EngineLink::Make> engine_request(conclave::Request request, const codec::WriteId& id, const CallSettings& settings) {
  if (const auto* write = std::get_if<Write>(&request)) return engine_write(*write, id, settings);
  const Error unsupported{Errc::unsupported, "no recipe makes this request"};
  if (!std::holds_alternative<Read>(request)) return fail(unsupported);
  const auto kept = std::make_shared<std::pair<Read, Arena>>(std::get<Read>(std::move(request)), Arena());
  const ToEngine to{kept->second};
  std::optional<decltype(engine::ReadRequest::query)> query;
  if (const auto* range = std::get_if<RangeOp>(&kept->first.query)) query = ToEngine::of(*range);
  if (const auto* txn = std::get_if<Txn>(&kept->first.query)) query = to.of(*txn);
  if (const auto* lease = std::get_if<Read::LeaseTimeToLive>(&kept->first.query)) query = ToEngine::of(*lease);
  if (!query) return fail(unsupported);
  return [kept, query = *query, guards = to.all<mvcc::Guard>(kept->first.guards)] {
    engine::ClientBody body = read_of(kept, query);
    std::get<engine::ReadRequest>(body).guards = guards;
    return body;
  };
}

Result<Reply> client_reply(const engine::ReplyHeader& header, const engine::ReplyBody& body) {
  if (const mvcc::Refused* const refused = refused_in(body)) return fail(refused->code, refused->context);
  Reply reply{{{}, header.member, header.leader, header.term, header.revision}, Acknowledged{}};
  if (const auto* lease = std::get_if<mvcc::LeaseInfo>(&body))
    reply.body = LeaseInfo{lease->id,   lease->granted, lease->remaining, lease->owner,
                           lease->note, lease->session, lease->key_count, lease->keys};
  if (const mvcc::Response* const response = response_in(body)) {
    reply.header.revision = response->revision;
    std::visit([&](const auto& result) { reply.body = ToClient::of(result); }, response->body);
  }
  return reply;
}

engine::WatchCreate engine_watch(engine::WatchId id, WatchOptions options) {
  mvcc::WatchSpec spec{ToEngine::of(options.keys).kind,
                       std::move(options.keys.begin),
                       std::move(options.keys.end),
                       options.no_put,
                       options.no_delete,
                       options.want_previous,
                       options.keys_only};
  return {id, std::move(spec), options.from, false};
}

void append_client_events(const codec::EventList& events, std::vector<conclave::Event>& to) {
  for (std::size_t index = 0; index < events.size(); ++index) {
    const codec::EventView view = events[index];
    to.push_back({static_cast<EventKind>(view.kind),
                  static_cast<EventCause>(view.cause),
                  ToClient::row(view.kv.key, view.kv.value, view.kv.versions),
                  {}});
    if (view.prev) to.back().previous = ToClient::row(view.prev->key, view.prev->value, view.prev->versions);
  }
}

}  // namespace conclave::gateway
