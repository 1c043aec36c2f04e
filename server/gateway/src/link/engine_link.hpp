#pragma once

#include <asio/io_context.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "conclave/codec/event_codec.hpp"
#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"
#include "conclave/gateway_core/key_namespace.hpp"
#include "conclave/gateway_core/unavailable.hpp"
#include "identity.hpp"
#include "last_header.hpp"

namespace conclave::gateway {

/// A virtual connection from the gateway to the engine, and its identity.
struct EngineLine {
  using Held = std::vector<engine::ClientAsked>;

  engine::ConnectionId connection;
  Identity identity;
  std::chrono::steady_clock::time_point since;
  std::size_t waiting = 0;  ///< pending requests that share this connection
  bool kept = false;        ///< later requests of this identity reuse the connection
  /// Requests that wait for the login to complete. Unset once it has, or if no login is needed.
  std::optional<Held> held{};
  std::optional<mvcc::Refused> refused{};  ///< why the login failed; every request fails the same way
  std::optional<KeyNamespace> key_namespace{};
  bool was_used = true;  ///< since the last look for idle ones
};

/// Events of one revision for watches of one stream.
struct PushedEvents {
  std::span<const engine::WatchId> watches;
  Revision revision;
  codec::EventList events;
  bool more = false;       ///< further ones of the same revision follow
  std::size_t credit = 0;  ///< what EngineLink::written gives back when they have left for the network
};

/// News of the store's revision for watches of one stream.
struct PushedBookmark {
  std::vector<engine::WatchId> watches;
  Revision revision;
  std::size_t credit = 0;  ///< as above
};

/// What a stream of its own is told by the engine.
class StreamSink {
 public:
  virtual ~StreamSink() = default;
  virtual void on_reply(engine::RequestId request, const engine::ReplyHeader& header, const engine::ReplyBody& body) = 0;
  virtual void on_events(const PushedEvents& pushed) = 0;
  virtual void on_bookmark(const PushedBookmark& pushed) = 0;
  virtual void on_watch_ended(engine::WatchId watch, const engine::WatchEnded& why) = 0;
  virtual void on_leader_news(bool has_leader) = 0;
  virtual void on_turn(engine::WatchId watch, const mvcc::TurnFired& turn) { static_cast<void>(watch), static_cast<void>(turn); }
};

/// Requests of HTTP clients on their way to the engine, and its answers on their way back: to the engine they are connections like
/// those of the binary protocol, numbered from a range of their own. Requests that have one answer share a connection for each
/// identity; a stream has its own. Each connection says first whose it is, and what is asked waits for that; the keys of users who
/// have a home get it here, and lose it here. Each HTTP thread has its own; LoopLinks is what the engine sees of it.
class EngineLink {
 public:
  using Deliver = std::function<void(std::vector<engine::Event>)>;
  using Done = std::function<void(const engine::ReplyHeader&, const engine::ReplyBody&)>;
  using Make = std::function<engine::ClientBody()>;
  /// How lists of rows lose the prefix of a user's home.
  enum class Rows : std::uint8_t {
    copied,
    streamed,  ///< the caller honours mvcc::Response::hidden_key_bytes
  };

  /// `deliver` hands events to the engine, on whatever thread that runs. What one pass of `io`, the gateway's, has for it goes
  /// together: the engine would otherwise be woken for the first of many requests and make an entry of that one.
  /// `limits` are what requests are checked against. `thread` numbers the HTTP threads from zero.
  EngineLink(asio::io_context& io, std::size_t thread, Deliver deliver, const mvcc::Limits& limits, const LastHeader& last_header)
      : io_(io),
        deliver_(std::move(deliver)),
        limits_(limits),
        last_connection_(first_connection + thread * connections_per_thread),
        last_header_(last_header) {}

  /// Whether the connection is one of these.
  [[nodiscard]] static bool owns(engine::ConnectionId connection) { return connection.value() >= first_connection; }
  /// The thread of a connection that owns() accepts.
  [[nodiscard]] static std::size_t thread_of(engine::ConnectionId connection) {
    return (connection.value() - first_connection) / connections_per_thread;
  }

  /// Asks once; `done` is called exactly once, later, unless the process ends.
  void ask(const Identity& identity, engine::ClientBody body, Done done, Rows rows = Rows::copied);
  /// Asks again, with what `make` gives, when nothing happened because there was no leader or another than thought: an election
  /// is waited for as long as clients of etcd expect.
  void ask_patiently(const Identity& identity, Make make, Done done, Rows rows = Rows::copied);
  /// Logs somebody in who has said a name and a password, for the token in the answer; the credentials in `from` do not count.
  void log_in(const Identity& from, engine::LoginRequest login, Done done);

  [[nodiscard]] engine::ConnectionId open(const Identity& identity, StreamSink& sink);
  void ask_on(engine::ConnectionId stream, engine::RequestId request, engine::ClientBody body);
  /// Credit of what was pushed to a stream and has left for the network.
  void written(engine::ConnectionId stream, std::size_t credit);
  void close(engine::ConnectionId stream);

  /// Requests without an answer, those of streams apart.
  [[nodiscard]] std::size_t waiting() const { return waiting_.size(); }
  [[nodiscard]] engine::ReplyHeader last_header() const { return last_header_.get(); }
  [[nodiscard]] bool is_leaderless() const { return last_header_.leaderless; }
  [[nodiscard]] bool lacks_leader_for(const Identity& identity) const { return identity.needs_leader && is_leaderless(); }
  [[nodiscard]] Revision applied_revision() const { return Revision(last_header_.applied_revision.load(std::memory_order_relaxed)); }
  [[nodiscard]] asio::io_context& io() const { return io_; }

  void on_reply(engine::ConnectionId connection, engine::RequestId request, const engine::ReplyHeader& header,
                const engine::ReplyBody& body);
  void on_events(engine::ConnectionId connection, const PushedEvents& pushed);
  /// Where other news for a stream go; null: it is gone.
  [[nodiscard]] StreamSink* sink_of(engine::ConnectionId connection) const;

 private:
  static constexpr std::uint64_t first_connection = 1ULL << 63U;
  static constexpr std::uint64_t connections_per_thread = 1ULL << 56U;
  using LinePtr = std::shared_ptr<EngineLine>;
  struct Waiting {
    LinePtr line;
    Done done;
    Rows rows = Rows::copied;
  };
  struct Stream {
    LinePtr line;
    StreamSink* sink = nullptr;
  };

  void tell_engine(engine::Event event);
  [[nodiscard]] LinePtr connect(const Identity& identity, engine::ClientRepeats repeats);
  [[nodiscard]] LinePtr line_of(const Identity& identity);
  void forget_idle(bool also_used);
  void watch_for_idle();
  void forget(EngineLine& line);
  void end_if_unused(const EngineLine& line);
  void ask_on_line(const LinePtr& line, std::uint16_t port, engine::ClientBody body, Done done, Rows rows);
  void send(EngineLine& line, engine::RequestId request, std::uint16_t port, engine::ClientBody body);
  void refuse_later(const EngineLine& line, engine::RequestId request, mvcc::Refused why);
  void on_login(engine::ConnectionId connection, const engine::ReplyBody& body);
  void try_again(const Identity& identity, Make make, Done done, Rows rows, int tries_left);
  /// Calls `done` with the answer, and with a refusal as unavailable_text() words it for this client.
  void conclude(const Identity& identity, RefusedCall::Kind kind, const Done& done, const engine::ReplyHeader& header,
                const engine::ReplyBody& body);

  asio::io_context& io_;
  asio::steady_timer idle_timer_{io_};
  bool watches_for_idle_ = false;
  Deliver deliver_;
  const mvcc::Limits& limits_;
  std::vector<engine::Event> leaving_;  // not empty: they leave when what is ready now has run
  engine::ConnectionId last_connection_;
  engine::RequestId last_request_;
  const LastHeader& last_header_;
  std::map<Identity, LinePtr> shared_;
  std::unordered_map<engine::RequestId, Waiting> waiting_;
  std::unordered_map<engine::ConnectionId, Stream> streams_;
  std::unordered_map<engine::ConnectionId, LinePtr> logging_in_;
};

}  // namespace conclave::gateway
