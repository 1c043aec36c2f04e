#include "engine_link.hpp"

#include <asio/post.hpp>
#include <limits>
#include <utility>

#include "calls.hpp"
#include "conclave/codec/client_codec.hpp"
#include "conclave/codec/command_codec.hpp"
#include "conclave/codec/event_codec.hpp"

namespace conclave::gateway {
namespace {

using engine::ConnectionId;
using engine::RequestId;
using std::chrono::steady_clock;

/// Each waits for a leader as long as the engine does, two seconds.
constexpr int tries_max = 4;
/// etcd's Go client repeats a call 100 times, 25 ms apart. With this delay of each refusal, a client that knows no other member
/// outlasts a stall of 27 s instead of 2.5 s. Old versions of that client also reopen a watch without any pause.
constexpr std::chrono::milliseconds go_refusal_delay{250};
/// Identities whose connection is kept although nobody waits on it.
constexpr std::size_t idle_identities_max = 4096;
/// Then an identity says again who it is: its home may have changed.
constexpr std::chrono::seconds login_age_max{60};
/// What the login is asked with on each connection; other requests count from one.
constexpr RequestId login_request{std::numeric_limits<std::uint64_t>::max()};

/// It did not happen, and may well happen a moment later.
bool is_worth_another_try(const engine::ReplyBody& body) {
  const mvcc::Refused* const refused = refused_in(body);
  if (refused == nullptr) return false;
  return refused->code == Errc::no_leader || refused->code == Errc::not_leader || refused->code == Errc::dropped;
}

RefusedCall::Kind call_kind_of(const engine::ClientBody& body) {
  return std::holds_alternative<engine::ReadRequest>(body) ? RefusedCall::Kind::read : RefusedCall::Kind::write;
}

bool is_unauthenticated(const engine::ReplyBody& body) {
  const mvcc::Refused* const refused = refused_in(body);
  return refused != nullptr && refused->code == Errc::unauthenticated;
}

/// Prefixes the keys of a request. A write is encoded, so it is decoded and encoded again; that fails if a key becomes too long.
Result<engine::ClientBody> request_with_prefix(const KeyNamespace& space, engine::ClientBody body, const mvcc::Limits& limits) {
  const auto* write = std::get_if<engine::WriteRequest>(&body);
  if (write == nullptr) return space.add_prefix(std::move(body));
  Keep keep;
  const auto command = codec::decode_command(write->request, keep.arena, limits);
  if (!command.has_value()) return fail(command.error());
  const auto* op = std::get_if<mvcc::Op>(&command->body);
  if (op == nullptr && command->guards.empty()) return body;  // the command has no keys
  const mvcc::CommandBody prefixed = op == nullptr ? command->body : space.add_prefix(*op, keep);
  const codec::WriteId id{command->envelope.session, command->envelope.sequence, command->envelope.first_outstanding};
  const Bytes bytes = codec::encode_command(prefixed, space.add_prefix(command->guards, keep), id, command->reserve);
  return codec::decode_request(protocol::FrameKind::write, bytes, limits);
}

/// The answer for the client where it differs from the engine's. To who came with a token, not being known means that the token is
/// not valid any more.
std::optional<engine::ReplyBody> retold(const EngineLine& line, const engine::ReplyBody& body, EngineLink::Rows rows) {
  if (!line.identity.token.empty() && is_unauthenticated(body))
    return mvcc::Refused{Errc::unauthenticated, std::string(mvcc::access_text::invalid_token), {}};
  if (!line.key_namespace) return std::nullopt;
  const auto* response = std::get_if<mvcc::ResponsePtr>(&body);
  if (response != nullptr && rows == EngineLink::Rows::streamed) return line.key_namespace->hide_prefix(*response);
  return line.key_namespace->strip_prefix(body);
}

}  // namespace

void EngineLink::tell_engine(engine::Event event) {
  if (leaving_.empty()) asio::post(io_, [this] { deliver_(std::exchange(leaving_, {})); });
  leaving_.push_back(std::move(event));
}

// --- Whose a connection is

EngineLink::LinePtr EngineLink::connect(const Identity& identity, engine::ClientRepeats repeats) {
  last_connection_ = last_connection_.next();
  auto line = std::make_shared<EngineLine>(EngineLine{last_connection_, identity, steady_clock::now()});
  const auto protocol = identity.speaks_grpc ? engine::ClientProtocol::grpc : engine::ClientProtocol::http;
  tell_engine(engine::ClientConnected{line->connection, identity.certificate.value_or(""), identity.address, identity.member, protocol,
                                      identity.grpc_port, repeats, identity.certificate.has_value()});
  if (!identity.is_named()) return line;
  line->held.emplace();
  logging_in_.emplace(line->connection, line);
  tell_engine(engine::ClientAsked{line->connection, login_request, engine::LoginRequest{{}, {}, identity.token}});
  return line;
}

void EngineLink::on_login(ConnectionId connection, const engine::ReplyBody& body) {
  const auto found = logging_in_.extract(connection);
  if (found.empty()) return;
  EngineLine& line = *found.mapped();
  const auto* in = std::get_if<engine::LoggedIn>(&body);
  if (in != nullptr && !in->home.empty() && !line.identity.whole_store) line.key_namespace.emplace(in->home);
  // Who came with a token is that user or nobody: what was asked must not run as somebody else, or outside of the home. Others may
  // do what nobody may: all, where access control is off.
  if (in == nullptr) forget(line);
  if (const auto* why = refused_in(body); why != nullptr && (!line.identity.token.empty() || why->code == Errc::no_leader)) {
    line.refused = *why;
    if (is_unauthenticated(body)) line.refused->context = mvcc::access_text::invalid_token;
  }
  auto held = std::exchange(line.held, std::nullopt);
  for (engine::ClientAsked& asked : *held) send(line, asked.request, asked.port, std::move(asked.body));
}

EngineLink::LinePtr EngineLink::line_of(const Identity& identity) {
  const auto known = shared_.find(identity);
  if (known != shared_.end()) {
    const LinePtr line = known->second;
    line->was_used = true;
    if (!identity.is_named() || steady_clock::now() - line->since < login_age_max) return line;
    forget(*line);
    end_if_unused(*line);
  }
  if (shared_.size() >= idle_identities_max) forget_idle(true);
  watch_for_idle();
  const LinePtr line = connect(identity, identity.repeats);
  line->kept = true;
  shared_.emplace(identity, line);
  return line;
}

/// The gateway is not told when a client's socket closes.
void EngineLink::watch_for_idle() {
  if (std::exchange(watches_for_idle_, true)) return;
  idle_timer_.expires_after(login_age_max);
  idle_timer_.async_wait([this](std::error_code cancelled) {
    if (cancelled) return;
    watches_for_idle_ = false;
    forget_idle(false);
    if (!shared_.empty()) watch_for_idle();
  });
}

void EngineLink::forget_idle(bool also_used) {
  std::erase_if(shared_, [&](const auto& item) {
    EngineLine& line = *item.second;
    if ((std::exchange(line.was_used, false) && !also_used) || line.waiting != 0) return false;
    line.kept = false;
    end_if_unused(line);
    return true;
  });
}

/// The next request of the identity gets a new connection.
void EngineLink::forget(EngineLine& line) {
  if (std::exchange(line.kept, false)) shared_.erase(line.identity);
}

void EngineLink::end_if_unused(const EngineLine& line) {
  if (line.kept || line.waiting != 0) return;
  logging_in_.erase(line.connection);
  tell_engine(engine::ClientClosed{line.connection});
}

// --- Requests with one answer

void EngineLink::send(EngineLine& line, RequestId request, std::uint16_t port, engine::ClientBody body) {
  if (line.held) return line.held->push_back({line.connection, request, std::move(body), port});
  // A member that serves nobody yet does not know the home of a certificate's user either, but it reports its status.
  const bool needs_login = !line.identity.token.empty() || !std::holds_alternative<engine::StatusRequest>(body);
  if (line.refused && needs_login) return refuse_later(line, request, *line.refused);
  if (line.key_namespace) {
    auto prefixed = request_with_prefix(*line.key_namespace, std::move(body), limits_);
    if (!prefixed.has_value()) return refuse_later(line, request, {prefixed.error().code, prefixed.error().context, {}});
    body = std::move(*prefixed);
  }
  tell_engine(engine::ClientAsked{line.connection, request, std::move(body), port});
}

void EngineLink::refuse_later(const EngineLine& line, RequestId request, mvcc::Refused why) {
  asio::post(io_, [this, connection = line.connection, request, why = std::move(why)] {
    on_reply(connection, request, last_header(), why);
  });
}

void EngineLink::ask_on_line(const LinePtr& line, std::uint16_t port, engine::ClientBody body, Done done, Rows rows) {
  ++line->waiting;
  last_request_ = last_request_.next();
  waiting_.emplace(last_request_, Waiting{line, std::move(done), rows});
  send(*line, last_request_, port, std::move(body));
}

void EngineLink::ask(const Identity& identity, engine::ClientBody body, Done done, Rows rows) {
  Done worded = std::bind_front(&EngineLink::conclude, this, identity, call_kind_of(body), std::move(done));
  ask_on_line(line_of(identity), identity.http_port, std::move(body), std::move(worded), rows);
}

void EngineLink::log_in(const Identity& from, engine::LoginRequest login, Done done) {
  ask_on_line(connect({{}, {}, from.address}, from.repeats), 0, std::move(login),
              std::bind_front(&EngineLink::conclude, this, from, RefusedCall::Kind::write, std::move(done)), Rows::copied);
}

void EngineLink::ask_patiently(const Identity& identity, Make make, Done done, Rows rows) {
  try_again(identity, std::move(make), std::move(done), rows, tries_max - 1);
}

void EngineLink::try_again(const Identity& identity, Make make, Done done, Rows rows, int tries_left) {
  engine::ClientBody body = make();
  auto on_answer = [this, identity, kind = call_kind_of(body), make = std::move(make), done = std::move(done), rows, tries_left](
                       const engine::ReplyHeader& header, const engine::ReplyBody& answer) mutable {
    if (tries_left == 0 || !is_worth_another_try(answer) || lacks_leader_for(identity))
      return conclude(identity, kind, done, header, answer);
    try_again(identity, std::move(make), std::move(done), rows, tries_left - 1);
  };
  ask_on_line(line_of(identity), identity.http_port, std::move(body), std::move(on_answer), rows);
}

// --- Streams

ConnectionId EngineLink::open(const Identity& identity, StreamSink& sink) {
  // etcd's Go client resumes a watch after its last event, and for a quiet key that revision may be compacted.
  const LinePtr line = connect(identity, identity.is_etcds_go_client() ? engine::ClientRepeats::nothing : identity.repeats);
  streams_.emplace(line->connection, Stream{line, &sink});
  return line->connection;
}

void EngineLink::ask_on(ConnectionId stream, RequestId request, engine::ClientBody body) {
  const auto found = streams_.find(stream);
  if (found != streams_.end()) send(*found->second.line, request, found->second.line->identity.http_port, std::move(body));
}

void EngineLink::written(ConnectionId stream, std::size_t credit) {
  if (credit != 0 && streams_.contains(stream)) tell_engine(engine::ClientWritten{stream, credit});
}

void EngineLink::close(ConnectionId stream) {
  if (streams_.erase(stream) == 0) return;
  logging_in_.erase(stream);
  tell_engine(engine::ClientClosed{stream});
}

StreamSink* EngineLink::sink_of(ConnectionId connection) const {
  const auto found = streams_.find(connection);
  return found == streams_.end() ? nullptr : found->second.sink;
}

void EngineLink::on_events(ConnectionId connection, const PushedEvents& pushed) {
  const auto found = streams_.find(connection);
  if (found == streams_.end()) return;
  const auto& [line, sink] = found->second;
  if (!line->key_namespace) return sink->on_events(pushed);
  PushedEvents out = pushed;
  out.events = codec::EventList(pushed.events.frame(), line->key_namespace->prefix_bytes());
  sink->on_events(out);
}

// --- Answers

void EngineLink::conclude(const Identity& identity, RefusedCall::Kind kind, const Done& done, const engine::ReplyHeader& header,
                          const engine::ReplyBody& body) {
  const mvcc::Refused* const why = refused_in(body);
  if (why == nullptr || identity.repeats == engine::ClientRepeats::everything) return done(header, body);
  auto text = unavailable_text({kind, identity.is_etcds_go_client(), identity.needs_leader}, *why, header);
  if (!text) return done(header, body);
  const mvcc::Refused refusal{Errc::not_sent, std::move(*text), {}};
  if (!identity.is_etcds_go_client() || why->code != Errc::no_leader) return done(header, refusal);
  const auto timer = std::make_shared<asio::steady_timer>(io_, go_refusal_delay);
  timer->async_wait([timer, done, header, refusal](std::error_code) { done(header, refusal); });
}

void EngineLink::on_reply(ConnectionId connection, RequestId request, const engine::ReplyHeader& header,
                          const engine::ReplyBody& body) {
  if (request == login_request) return on_login(connection, body);
  if (const auto stream = streams_.find(connection); stream != streams_.end()) {
    const LinePtr line = stream->second.line;
    const auto other = retold(*line, body, Rows::copied);
    const auto to_sink = [this, connection, request](const engine::ReplyHeader& head, const engine::ReplyBody& answer) {
      if (StreamSink* const sink = sink_of(connection)) sink->on_reply(request, head, answer);
    };
    return conclude(line->identity, RefusedCall::Kind::watch, to_sink, header, other ? *other : body);
  }
  const auto asked = waiting_.find(request);
  // Streams number their requests alike: this may be for one that is closed.
  if (asked == waiting_.end() || asked->second.line->connection != connection) return;
  const auto found = waiting_.extract(asked);
  const auto& [line, done, rows] = found.mapped();
  --line->waiting;
  if (line->identity.is_named() && is_unauthenticated(body)) forget(*line);
  end_if_unused(*line);
  const auto other = retold(*line, body, rows);
  done(header, other ? *other : body);
}

}  // namespace conclave::gateway
