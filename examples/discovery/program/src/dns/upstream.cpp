#include "upstream.hpp"

#include <algorithm>
#include <array>
#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/write.hpp>

#include "command_line.hpp"
#include "socket_deadline.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t cache_bytes_max = 16U << 20U;
constexpr std::size_t questions_max = 512;  // in flight
constexpr std::size_t waiting_max = 10'000;
constexpr auto next_try_after = std::chrono::seconds(1);
constexpr auto question_timeout = std::chrono::seconds(4);  // clients give up after about five seconds
constexpr std::size_t tries_max = 4;                        // across all resolvers
constexpr auto failure_lifetime = std::chrono::seconds(1);  // caching a failure keeps it from flooding the resolvers

using TcpDeadline = SocketDeadline<asio::ip::tcp::socket>;

}  // namespace

std::string framed(std::string_view packet) {
  std::string all{static_cast<char>(packet.size() >> 8U), static_cast<char>(packet.size() & 255U)};
  return all.append(packet);
}

asio::awaitable<std::string> read_framed(asio::ip::tcp::socket& socket) {
  std::array<unsigned char, 2> length{};
  std::error_code error;
  co_await asio::async_read(socket, asio::buffer(length), asio::redirect_error(asio::use_awaitable, error));
  if (error) co_return std::string();
  std::string packet(static_cast<std::size_t>(length[0]) * 256 + length[1], '\0');
  co_await asio::async_read(socket, asio::buffer(packet), asio::redirect_error(asio::use_awaitable, error));
  if (error) packet.clear();
  co_return packet;
}

Upstream::Upstream(asio::io_context& io, std::vector<Endpoint> resolvers)
    : io_(io), resolvers_(std::move(resolvers)), cache_(cache_bytes_max) {}

void Upstream::forward(const ForwardedQuestion& question, Done done) {
  std::string key = upstream_query(question, 0);
  if (const auto known = cache_.find(key, time_now())) {
    ++counts_.hits;
    return done({known->text, std::chrono::duration_cast<std::chrono::seconds>(known->age), known->until});
  }
  ++counts_.misses;
  const auto asked = waiting_.find(key);
  const bool is_full = waiting_count_ >= waiting_max || (asked == waiting_.end() && waiting_.size() >= questions_max);
  if (key.empty() || resolvers_.empty() || is_full) return done({});
  ++waiting_count_;
  if (asked != waiting_.end()) return asked->second.push_back(std::move(done));
  waiting_[key].push_back(std::move(done));
  asio::co_spawn(io_, look_up(std::move(key), question), asio::detached);
}

asio::awaitable<void> Upstream::look_up(std::string key, ForwardedQuestion question) {
  const std::string reply = co_await query_resolvers(std::move(question));
  if (reply.empty()) ++counts_.failures;
  const Instant now = time_now();
  const std::chrono::seconds lifetime = reply.empty() ? failure_lifetime : lifetime_of(reply);
  cache_.put(key, reply, now, lifetime);
  const auto waiting = waiting_.extract(key);
  waiting_count_ -= waiting.mapped().size();
  for (const Done& done : waiting.mapped()) done({reply, {}, now + lifetime});
}

/// The attempts to resolve one question. They overlap, and the first answer wins.
struct Upstream::Race {
  Race(asio::io_context& io, ForwardedQuestion asked) : question(std::move(asked)), wake(io) {}
  void abandon_attempts() {
    std::error_code ignored;
    for (const Socket& socket : open) socket->close(ignored);
    open.clear();
  }

  ForwardedQuestion question;
  asio::steady_timer wake;   ///< expires early when an attempt ends
  std::vector<Socket> open;  ///< of the attempts that may still answer
  std::string reply;
};

/// Tries the resolvers in turn, starting with the one that answered last. A slow resolver's reply still counts after the next
/// attempt has begun.
asio::awaitable<std::string> Upstream::query_resolvers(ForwardedQuestion question) {
  const auto race = std::make_shared<Race>(io_, std::move(question));
  const auto deadline = std::chrono::steady_clock::now() + question_timeout;
  const std::size_t first = first_;
  std::error_code ignored;
  for (std::size_t i = 0; i < tries_max && race->reply.empty(); ++i) {
    if (waiting_.size() > questions_max / tries_max) race->abandon_attempts();  // bounds the file descriptors
    race->wake.expires_after(next_try_after);
    race->open.push_back(std::make_shared<asio::ip::udp::socket>(io_));
    asio::co_spawn(io_, attempt(race, race->open.back(), (first + i) % resolvers_.size()), asio::detached);
    co_await race->wake.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  while (race->reply.empty() && !race->open.empty() && std::chrono::steady_clock::now() < deadline) {
    race->wake.expires_at(deadline);
    co_await race->wake.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  }
  race->abandon_attempts();
  // Start the next query at the untried resolvers, unless a concurrent query has found a working one.
  if (race->reply.empty() && resolvers_.size() > tries_max && first_ == first) first_ = (first + tries_max) % resolvers_.size();
  co_return race->reply;
}

asio::awaitable<void> Upstream::attempt(std::shared_ptr<Race> race, Socket socket, std::size_t resolver) {
  // A socket that is abandoned before it is open would never be closed.
  if (std::find(race->open.begin(), race->open.end(), socket) == race->open.end()) co_return;
  std::string reply = co_await query_over_udp(socket, resolvers_[resolver], race->question);
  const bool was_abandoned = std::erase(race->open, socket) == 0;
  if (was_abandoned || !race->reply.empty()) co_return;
  if (!reply.empty()) first_ = resolver;
  race->reply = std::move(reply);
  race->wake.expires_after(std::chrono::seconds(0));  // unlike cancel(), this also ends a wait that has not begun
}

asio::awaitable<std::string> Upstream::query_over_udp(Socket socket, Endpoint resolver, ForwardedQuestion question) {
  // A connected socket per query has a random source port and accepts only the resolver's packets, which hinders spoofing.
  std::error_code error;
  socket->connect(resolver, error);
  if (error) co_return std::string();
  const std::uint16_t id = next_id();
  const std::string query = upstream_query(question, id);
  co_await socket->async_send(asio::buffer(query), asio::redirect_error(asio::use_awaitable, error));
  std::array<char, 4096> packet{};
  while (!error) {
    const std::size_t size = co_await socket->async_receive(asio::buffer(packet), asio::redirect_error(asio::use_awaitable, error));
    if (error) break;
    const std::string_view reply(packet.data(), size);
    switch (check_reply(reply, question, id)) {
      case UpstreamReply::foreign: break;
      case UpstreamReply::failed: co_return std::string();
      case UpstreamReply::answer: co_return std::string(reply);
      case UpstreamReply::truncated: {
        socket->close(error);
        std::string whole = co_await query_over_tcp(resolver, std::move(question));
        co_return whole;
      }
    }
  }
  co_return std::string();
}

asio::awaitable<std::string> Upstream::query_over_tcp(Endpoint resolver, ForwardedQuestion question) {
  const auto socket = std::make_shared<asio::ip::tcp::socket>(io_);
  const TcpDeadline deadline(socket, question_timeout);
  const std::uint16_t id = next_id();
  const std::string query = framed(upstream_query(question, id));
  std::error_code error;
  co_await socket->async_connect({resolver.address(), resolver.port()}, asio::redirect_error(asio::use_awaitable, error));
  if (!error) co_await asio::async_write(*socket, asio::buffer(query), asio::redirect_error(asio::use_awaitable, error));
  if (error) co_return std::string();
  std::string reply = co_await read_framed(*socket);
  if (check_reply(reply, question, id) != UpstreamReply::answer) reply.clear();
  co_return reply;
}

}  // namespace conclave::discovery
