#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>

#include "conclave/base/log_sink.hpp"
#include "conclave/engine/event.hpp"

namespace conclave::engine {

/// Who the clients are, and what each asks of this member. One client may have several connections: the gateway makes one for
/// each stream. Connections that are not known are ignored.
class ClientTable {
 public:
  struct Traffic {
    std::uint64_t requests = 0;
    std::uint64_t bytes_in = 0;
    std::uint64_t bytes_out = 0;
  };
  struct Client {
    std::uint64_t number = 0;
    ClientUsage usage;                 ///< without traffic and watches
    std::array<Traffic, 6> traffic{};  ///< by periods of ten seconds
    std::size_t connections = 0;
    std::size_t waiting_reads = 0;
    bool is_own = false;
  };
  using ClientPtr = std::shared_ptr<Client>;

  /// Both outlive it.
  ClientTable(LogSink& log, const Instant& now) : log_(log), now_(now) {}

  void on_connected(const ClientConnected& connected);
  void on_closed(ConnectionId connection);
  void on_asked(const ClientAsked& asked);
  void on_reply(ConnectionId connection, const ReplyBody& body);
  void on_pushed(ConnectionId connection, std::size_t bytes);
  /// A request that came at `since` has its answer. Logs it if that took long, at a bounded rate.
  void on_served(ConnectionId connection, std::string_view kind, Instant since);
  void on_applied(const mvcc::StateDelta& delta);
  void on_machine_replaced(const mvcc::Machine& machine);
  void tick();

  /// Requires a connection that is open.
  [[nodiscard]] const ClientPtr& client_of(ConnectionId connection) const { return connections_.at(connection); }
  /// Flow::client for a request of an open connection; never zero.
  [[nodiscard]] std::uint64_t flow_of(ConnectionId connection, std::uint16_t port) const {
    return client_of(connection)->number << 16U | port;
  }
  [[nodiscard]] ClientList list(const std::function<std::size_t(ConnectionId)>& watches_of) const;

 private:
  /// Lets a line into the log now and then, and counts the cases between.
  struct Throttle {
    Instant next{};
    std::uint64_t cases = 0;
    /// The cases that a line would stand for; zero: it is too early for one.
    std::uint64_t take(Instant now);
  };
  using Key = std::tuple<ClientProtocol, std::string, std::string>;  // the address, and the user

  [[nodiscard]] ClientPtr join(const Key& key);
  void hold(const ClientPtr& client, LeaseId lease);

  LogSink& log_;
  const Instant& now_;
  std::map<Key, ClientPtr> of_gateway_;  // they stay for a moment without a connection, which the gateway replaces each minute
  std::unordered_map<ConnectionId, ClientPtr> connections_;
  std::deque<ClientPtr> departed_;  // heavy native clients, for as long as their traffic counts
  std::unordered_map<LeaseId, ClientPtr> holders_;
  std::uint64_t last_number_ = 0;
  std::size_t period_ = 0;
  Instant next_period_{};
  Throttle slow_;
  Throttle refused_;
};

}  // namespace conclave::engine
