#include "stranger_gate.hpp"

#include <string>
#include <utility>

#include "conclave/mvcc/access.hpp"

namespace conclave::app {
namespace {

/// Of one connection. Further requests are refused, and the client repeats them after its login.
constexpr std::size_t held_requests_max = 4096;

/// What the client is told in place of the engine's response, if that differs.
std::optional<engine::ReplyBody> for_stranger(bool is_native, const engine::ReplyHeader& header, const engine::ReplyBody& body) {
  if (const auto* status = std::get_if<engine::StatusReply>(&body)) {
    engine::StatusReply reduced = *status;
    reduced.backup.reset();
    return reduced;
  }
  // While access control is off, the engine accepts any login, and only withholds the token. The gateway reports that as etcd does.
  if (!is_native || !std::holds_alternative<engine::LoggedIn>(body)) return std::nullopt;
  if (header.leader.is_zero()) return mvcc::Refused{Errc::no_leader, "cannot check the login without a leader; retry later", {}};
  return mvcc::Refused{Errc::unauthenticated, std::string(mvcc::access_text::login_failed), {}};
}

}  // namespace

void StrangerGate::deliver(engine::Event event) {
  if (auto* asked = std::get_if<engine::ClientAsked>(&event)) {
    if (const auto found = strangers_.find(asked->connection); found != strangers_.end())
      return on_request(found->second, std::move(*asked));
  } else if (const auto* connected = std::get_if<engine::ClientConnected>(&event)) {
    on_connected(*connected);
  } else if (const auto* closed = std::get_if<engine::ClientClosed>(&event)) {
    strangers_.erase(closed->connection);
  }
  ports_.deliver(std::move(event));
}

void StrangerGate::on_connected(const engine::ClientConnected& connected) {
  if (connected.own || connected.has_certificate) return;
  strangers_[connected.connection] = {connected.protocol == engine::ClientProtocol::native};
}

void StrangerGate::on_request(Stranger& stranger, engine::ClientAsked asked) {
  if (stranger.token_login) {
    if (stranger.held.size() >= held_requests_max) return refuse(stranger, asked);
    return stranger.held.push_back(std::move(asked));
  }
  // A login without a name or a token asks whether the connection is served as it is.
  const auto* login = std::get_if<engine::LoginRequest>(&asked.body);
  const bool logs_in = login != nullptr && (!login->user.empty() || !login->token.empty());
  if (!logs_in && !std::holds_alternative<engine::StatusRequest>(asked.body)) return refuse(stranger, asked);
  if (logs_in && !login->token.empty()) stranger.token_login = asked.request;
  ports_.deliver(std::move(asked));
}

/// etcd's clients and the dashboard compare the whole text, and conclavectl its end.
void StrangerGate::refuse(const Stranger& stranger, const engine::ClientAsked& asked) {
  std::string why = stranger.is_native ? "this member requires a client certificate or a password, and the " : "";
  why += mvcc::access_text::user_empty;
  ForwardingLinks::reply(asked.connection, asked.request, ports_.header(),
                         mvcc::Refused{Errc::unauthenticated, std::move(why), {}});
}

void StrangerGate::reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
                         const engine::ReplyBody& body) {
  const auto found = strangers_.find(connection);
  if (found == strangers_.end()) return ForwardingLinks::reply(connection, request, header, body);
  Stranger& stranger = found->second;
  if (const auto* login = std::get_if<engine::LoggedIn>(&body); login != nullptr && !login->token.empty()) {
    for (engine::ClientAsked& asked : stranger.held) ports_.deliver(std::move(asked));
    strangers_.erase(found);
    return ForwardingLinks::reply(connection, request, header, body);
  }
  const std::optional<engine::ReplyBody> other = for_stranger(stranger.is_native, header, body);
  const engine::ReplyBody& response = other ? *other : body;
  ForwardingLinks::reply(connection, request, header, response);
  if (stranger.token_login != request) return;
  stranger.token_login.reset();
  // If the member could not check the token, the client must take its requests to another member, and not drop the token.
  const auto* refused = std::get_if<mvcc::Refused>(&response);
  const bool is_unchecked = refused != nullptr && refused->code != Errc::unauthenticated;
  for (engine::ClientAsked& asked : std::exchange(stranger.held, {})) {
    if (is_unchecked && !std::holds_alternative<engine::StatusRequest>(asked.body)) {
      ForwardingLinks::reply(connection, asked.request, header, response);
    } else {
      on_request(stranger, std::move(asked));
    }
  }
}

}  // namespace conclave::app
