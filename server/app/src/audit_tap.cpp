#include "audit_tap.hpp"

namespace conclave::app {
namespace {

/// Returns null if the request succeeded.
const mvcc::Refused* refusal_in(const engine::ReplyBody& body) {
  if (const auto* response = std::get_if<mvcc::ResponsePtr>(&body)) return std::get_if<mvcc::Refused>(&(*response)->body);
  return std::get_if<mvcc::Refused>(&body);
}

/// The revision of the store after a change.
std::uint64_t revision_of(const engine::ReplyBody& body) {
  const auto* response = std::get_if<mvcc::ResponsePtr>(&body);
  return response == nullptr ? 0 : (*response)->revision.value();
}

}  // namespace

void AuditTap::saw(const engine::Event& event) {
  if (const auto* connected = std::get_if<engine::ClientConnected>(&event)) {
    connected_[connected->connection] = {connected->identity, connected->address};
  } else if (const auto* closed = std::get_if<engine::ClientClosed>(&event)) {
    connected_.erase(closed->connection);
    pending_.erase(pending_.lower_bound({closed->connection, engine::RequestId()}),
                   pending_.lower_bound({closed->connection.next(), engine::RequestId()}));
  } else if (const auto* asked = std::get_if<engine::ClientAsked>(&event)) {
    auto summary = codec::summary_of(asked->body);
    if (!summary.operation.empty()) pending_.insert_or_assign({asked->connection, asked->request}, std::move(summary));
  }
}

AuditRecord AuditTap::record_of(engine::ConnectionId connection, codec::RequestSummary asked) const {
  AuditRecord record;
  if (const auto client = connected_.find(connection); client != connected_.end()) {
    record.user = client->second.user;
    record.address = client->second.address;
  }
  record.operation = std::move(asked.operation);
  record.subject = std::move(asked.subject);
  for (auto& keys : asked.keys) record.keys.push_back({std::move(keys.begin), std::move(keys.end), keys.is_range});
  return record;
}

void AuditTap::reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
                     const engine::ReplyBody& body) {
  // Without a token nothing was proved: access control is off, or the name is the certificate's.
  if (const auto* login = std::get_if<engine::LoggedIn>(&body); login != nullptr && !login->token.empty())
    connected_[connection].user = login->user;
  if (const auto asked = pending_.find({connection, request}); asked != pending_.end()) {
    codec::RequestSummary summary = std::move(asked->second);
    pending_.erase(asked);
    const mvcc::Refused* refused = refusal_in(body);
    if (refused != nullptr || summary.changes) {
      AuditRecord record = record_of(connection, std::move(summary));
      if (refused == nullptr) record.revision = revision_of(body);
      if (refused != nullptr) record.refused = Error{refused->code, refused->context}.message();
      log_.add(std::move(record));
    }
  }
  ForwardingLinks::reply(connection, request, header, body);
}

void AuditTap::push_watch_ended(engine::ConnectionId connection, engine::WatchId watch, const engine::WatchEnded& why) {
  if (why.reason == Errc::permission_denied || why.reason == Errc::unauthenticated) {
    AuditRecord record = record_of(connection, {"watch", {}, {}, false});
    record.refused = Error{why.reason, "the user's permissions have changed"}.message();
    log_.add(std::move(record));
  }
  ForwardingLinks::push_watch_ended(connection, watch, why);
}

}  // namespace conclave::app
