#include "conclave/http/server.hpp"

#include <unistd.h>

#include <algorithm>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <deque>
#include <optional>
#include <vector>

#include "certificates.hpp"
#include "conclave/http/unix_socket.hpp"
#include "conclave/http_core/response.hpp"
#include "conclave/net/hang_up.hpp"
#include "connection.hpp"
#include "unix_listener.hpp"

namespace conclave::http {
namespace {

constexpr Duration sweep_interval = milliseconds(100);
/// A sweep that comes later than this found the process stopped: the time in between is nobody's delay.
constexpr Duration step_max = milliseconds(500);
/// After a failed accept, for example without free descriptors: going on at once would fail again.
constexpr Duration accept_pause = milliseconds(100);
constexpr int backlog = 1024;

using asio::ip::tcp;

Instant steady_now() { return Instant(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch())); }

std::string date_now() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return http_date(std::chrono::duration_cast<std::chrono::seconds>(now).count());
}

/// Nothing: the connection has failed meanwhile, and is closed.
std::optional<tcp::socket> move_to(asio::io_context& io, tcp::socket socket) {
  std::error_code failed;
  const tcp protocol = is_unix_socket(socket.native_handle()) ? tcp::v4() : socket.local_endpoint(failed).protocol();
  const int descriptor = failed ? -1 : socket.release(failed);
  if (failed) return std::nullopt;
  tcp::socket moved(io);
  moved.assign(protocol, descriptor, failed);
  if (!failed) return moved;
  ::close(descriptor);
  return std::nullopt;
}

/// Firewalls forget a connection that is quiet, as a watch or a wait may be for hours.
void keep_alive(tcp::socket& socket) {
  using asio::detail::socket_option::integer;
  std::error_code ignored;
  socket.set_option(tcp::socket::keep_alive(true), ignored);
  socket.set_option(integer<IPPROTO_TCP, TCP_KEEPIDLE>(30), ignored);
  socket.set_option(integer<IPPROTO_TCP, TCP_KEEPINTVL>(15), ignored);
}

enum class Room : std::uint8_t { regular, reserve, none };

struct ListeningSocket {
  ListeningSocket(asio::io_context& io, bool with_tls) : acceptor(io), pause_timer(io), tls(with_tls) {}

  tcp::acceptor acceptor;
  asio::steady_timer pause_timer;
  bool tls;
};

}  // namespace

struct Server::Parts : std::enable_shared_from_this<Server::Parts> {
  Parts(asio::io_context& io, Options options, Handler handler, LogSink& log)
      : shared(std::make_shared<Shared>(io, std::move(options), std::move(handler), log)), sweep_timer(io) {}

  [[nodiscard]] Result<void> bind(const ListenAddress& address);
  void accept(std::size_t which);
  void pause_accepting(std::size_t which, const std::string& why);
  void stop_accepting();
  void admit(tcp::socket socket, bool tls);
  void evict_idle();
  void serve(std::unique_ptr<Channel> channel, Room room);
  void sweep();
  void stopped_when_empty();
  void close();

  std::shared_ptr<Shared> shared;
  std::unique_ptr<net::TlsContext> certificates;
  std::deque<ListeningSocket> sockets;
  std::vector<std::shared_ptr<Parts>> others;  // on other threads; this one uses only their io_context and `assigned`
  asio::steady_timer sweep_timer;
  Instant swept{};
  Instant next_warning{};
  Instant stop_deadline{};
  std::function<void()> on_stopped;
};

Result<void> Server::Parts::bind(const ListenAddress& address) {
  const std::string& host = address.host;
  const std::string port = std::to_string(address.port);
  tcp::acceptor& acceptor = sockets.emplace_back(shared->io, certificates != nullptr && !address.plain).acceptor;
  if (host.starts_with(unix_prefix))
    return listen_on_unix_socket(host.substr(unix_prefix.size())).transform([&](int descriptor) { acceptor.assign(tcp::v4(), descriptor); });
  std::error_code failed;
  tcp::resolver resolver(shared->io);
  const auto found = resolver.resolve(host, port, tcp::resolver::passive, failed);
  if (!failed && found.empty()) failed = std::make_error_code(std::errc::address_not_available);
  if (!failed) acceptor.open(found.begin()->endpoint().protocol(), failed);
  if (!failed) acceptor.set_option(tcp::acceptor::reuse_address(true), failed);
  if (!failed) acceptor.bind(found.begin()->endpoint(), failed);
  if (!failed) acceptor.listen(backlog, failed);
  if (failed) return fail(Errc::io_error, "cannot listen on " + host + ":" + port + ": " + failed.message());
  return {};
}

void Server::Parts::accept(std::size_t which) {
  sockets[which].acceptor.async_accept([self = shared_from_this(), which](std::error_code failed, tcp::socket socket) {
    if (!self->sockets[which].acceptor.is_open()) return;
    if (failed) return self->pause_accepting(which, failed.message());
    self->admit(std::move(socket), self->sockets[which].tls);
    self->accept(which);
  });
}

void Server::Parts::pause_accepting(std::size_t which, const std::string& why) {
  shared->log.warning("cannot accept HTTP connections", {{"why", why}});
  sockets[which].pause_timer.expires_after(accept_pause);
  sockets[which].pause_timer.async_wait([self = shared_from_this(), which](std::error_code cancelled) {
    if (!cancelled && self->sockets[which].acceptor.is_open()) self->accept(which);
  });
}

void Server::Parts::stop_accepting() {
  for (ListeningSocket& socket : sockets) {
    std::error_code ignored;
    socket.acceptor.close(ignored);
    socket.pause_timer.cancel();
  }
}

void Server::Parts::admit(tcp::socket socket, bool tls) {
  ++shared->counters.accepted;
  if (tls && net::has_hung_up(socket.native_handle())) return;
  std::error_code ignored;
  socket.set_option(tcp::no_delay(true), ignored);
  keep_alive(socket);
  evict_idle();
  std::shared_ptr<Parts> least = shared_from_this();
  std::size_t all = shared->assigned;
  for (const auto& other : others) {
    all += other->shared->assigned;
    if (other->shared->assigned < least->shared->assigned) least = other;
  }
  const Limits& limits = shared->options.limits;
  const bool lacks_memory = !shared->memory.admits(net::ClientMemory::Demand::connection);
  const bool at_limit = lacks_memory || all >= limits.connections_max;
  const std::size_t beyond = lacks_memory ? shared->beyond_limit->load() : all - std::min(all, limits.connections_max);
  const bool full = at_limit && beyond >= limits.reserve_max;
  const bool crowded = at_limit && beyond >= limits.reserve_max + limits.turned_away_max;
  const Room room = full ? Room::none : at_limit ? Room::reserve : Room::regular;
  if (room == Room::reserve) shared->refused("only_short_calls");
  if (room != Room::regular && shared->now >= next_warning) {
    next_warning = shared->now + seconds(10);
    shared->log.warning("limit reached", {{"why", std::to_string(all) + " HTTP connections are open" +
                                                      (lacks_memory ? " and the memory allows no more" : "") + ", so further ones " +
                                                      (full ? "are refused" : "may make only short calls")}});
  }
  if (crowded || (full && tls)) return shared->refused("too_many_connections");  // no handshake for saying no
  if (least.get() != this) {
    auto moved = move_to(least->shared->io, std::move(socket));
    if (!moved) return;
    socket = std::move(*moved);
  }
  auto channel = tls ? tls_channel(std::move(socket), certificates->accepting()) : plain_channel(std::move(socket));
  channel->admit(at_limit ? net::ClientMemory::Admission{{*shared->beyond_limit, 1}}
                          : shared->memory.admit_connection(net::ClientMemory::Protocol::http, tls));
  ++least->shared->assigned;
  if (least.get() == this) return serve(std::move(channel), room);
  asio::post(least->shared->io, [least, channel = std::move(channel), room]() mutable { least->serve(std::move(channel), room); });
}

void Server::Parts::evict_idle() {
  const Limits& limits = shared->options.limits;
  while (limits.evicts_idle && shared->connections.size() >= limits.connections_max) {
    const auto oldest = std::ranges::min(shared->connections, {}, &AnyConnection::waiting_since);
    if (oldest->waiting_since() == Instant::max()) return;
    shared->refused("idle");
    oldest->close();
  }
}

void Server::Parts::serve(std::unique_ptr<Channel> channel, Room room) {
  if (shared->stopping) return static_cast<void>(--shared->assigned);
  const auto connection = std::make_shared<Connection>(shared, std::move(channel));
  shared->connections.insert(connection);
  shared->counters.connections = shared->connections.size();
  if (room == Room::none) return connection->turn_away({503, "too_many_connections", "too many connections; retry later"});
  connection->start(room == Room::reserve);
}

void Server::Parts::sweep() {
  const Instant now = steady_now();
  shared->now += std::min(now - swept, step_max);
  swept = now;
  shared->date = date_now();
  if (certificates != nullptr) certificates->sweep();
  const std::vector connections(shared->connections.begin(), shared->connections.end());  // some close and leave the set
  for (const auto& connection : connections) connection->sweep();
  if (shared->stopping) stopped_when_empty();
  sweep_timer.expires_after(sweep_interval);
  sweep_timer.async_wait([self = shared_from_this()](std::error_code cancelled) {
    if (!cancelled) self->sweep();
  });
}

void Server::Parts::stopped_when_empty() {
  if (shared->now >= stop_deadline) {
    const auto connections = shared->connections;
    for (const auto& connection : connections) connection->close();
  }
  if (!shared->connections.empty()) return;
  if (auto then = std::exchange(on_stopped, nullptr)) then();
}

void Server::Parts::close() {
  stop_accepting();
  sweep_timer.cancel();
  others.clear();
  shared->stopping = true;
  const auto connections = shared->connections;
  for (const auto& connection : connections) connection->close();
}

Result<std::unique_ptr<Server>> Server::open(asio::io_context& io, Options options, Handler handler, LogSink& log) {
  // A write to a connection that is gone is to be an error and not a signal.
  std::signal(SIGPIPE, SIG_IGN);
  if (!options.error_body) options.error_body = json_error;
  options.hosts.names.push_back(options.host);
  for (const ListenAddress& address : options.more) options.hosts.names.push_back(address.host);
  const auto parts = std::make_shared<Parts>(io, std::move(options), std::move(handler), log);
  if (parts->shared->options.tls.enabled()) {
    auto certificates = open_certificates(parts->shared->options, log, parts->shared->counters);
    if (!certificates.has_value()) return fail(certificates.error());
    parts->certificates = std::move(*certificates);
  }
  std::vector<ListenAddress> addresses = parts->shared->options.more;
  addresses.insert(addresses.begin(), ListenAddress{parts->shared->options.host, parts->shared->options.port});
  for (const ListenAddress& address : addresses)
    if (auto bound = parts->bind(address); !bound.has_value()) return fail(bound.error());
  for (std::size_t which = 0; which < addresses.size(); ++which) parts->accept(which);
  return std::unique_ptr<Server>(new Server(parts));
}

std::unique_ptr<Server> Server::add_thread(asio::io_context& io, Handler handler) {
  const auto other = std::make_shared<Parts>(io, parts_->shared->options, std::move(handler), parts_->shared->log);
  other->shared->beyond_limit = parts_->shared->beyond_limit;
  parts_->others.push_back(other);
  return std::unique_ptr<Server>(new Server(other));
}

Server::Server(std::shared_ptr<Parts> parts) : parts_(std::move(parts)) {
  parts_->swept = parts_->shared->now = steady_now();
  parts_->sweep();
}

Server::~Server() { parts_->close(); }

bool Server::is_at_limit() const {
  std::size_t all = parts_->shared->assigned;
  for (const auto& other : parts_->others) all += other->shared->assigned;
  return all >= parts_->shared->options.limits.connections_max || !parts_->shared->memory.admits(net::ClientMemory::Demand::connection);
}

std::uint16_t Server::port() const {
  if (parts_->sockets.empty() || parts_->shared->options.host.starts_with(unix_prefix)) return 0;
  std::error_code failed;
  const auto endpoint = parts_->sockets.front().acceptor.local_endpoint(failed);
  return failed ? std::uint16_t{0} : endpoint.port();
}

const Counters& Server::counters() const { return parts_->shared->counters; }

void Server::set_body_bytes_max(std::size_t bytes) { parts_->shared->options.limits.body_bytes_max = bytes; }

void Server::stop(Duration patience, std::function<void()> then) {
  parts_->stop_accepting();
  parts_->shared->stopping = true;
  parts_->stop_deadline = parts_->shared->now + patience;
  parts_->on_stopped = std::move(then);
  const auto connections = parts_->shared->connections;
  for (const auto& connection : connections) connection->stop();
}

}  // namespace conclave::http
