#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/ip/udp.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/discovery_core/expiring_cache.hpp"
#include "dns_relay.hpp"

namespace conclave::discovery {

/// Prefixes a packet with its length, as DNS over TCP requires.
[[nodiscard]] std::string framed(std::string_view packet);
/// Reads one packet; returns an empty string if the connection ends. The socket must outlive the coroutine.
[[nodiscard]] asio::awaitable<std::string> read_framed(asio::ip::tcp::socket& socket);

struct UpstreamCounts {
  std::uint64_t hits = 0;      ///< answered from the cache
  std::uint64_t misses = 0;    ///< forwarded, or joined to a query in flight
  std::uint64_t failures = 0;  ///< no resolver answered
};

/// Forwards queries to resolvers and caches the answers for their TTL. Identical concurrent queries are forwarded once.
/// Lives on the io_context's thread, and must exist until the io_context has stopped.
class Upstream {
 public:
  struct Answer {
    std::string_view reply;  ///< empty: no resolver answered
    std::chrono::seconds age{};
    Instant until{};  ///< the answer expires at this time
  };
  using Done = std::function<void(const Answer&)>;

  /// The resolver that answered last is tried first.
  Upstream(asio::io_context& io, std::vector<asio::ip::udp::endpoint> resolvers);
  /// `done` is called once: immediately on a cache hit, otherwise within a few seconds.
  void forward(const ForwardedQuestion& question, Done done);
  [[nodiscard]] const UpstreamCounts& counts() const { return counts_; }

 private:
  using Endpoint = asio::ip::udp::endpoint;
  using Socket = std::shared_ptr<asio::ip::udp::socket>;
  struct Race;

  [[nodiscard]] asio::awaitable<void> look_up(std::string key, ForwardedQuestion question);
  [[nodiscard]] asio::awaitable<std::string> query_resolvers(ForwardedQuestion question);
  [[nodiscard]] asio::awaitable<void> attempt(std::shared_ptr<Race> race, Socket socket, std::size_t resolver);
  [[nodiscard]] asio::awaitable<std::string> query_over_udp(Socket socket, Endpoint resolver, ForwardedQuestion question);
  [[nodiscard]] asio::awaitable<std::string> query_over_tcp(Endpoint resolver, ForwardedQuestion question);
  [[nodiscard]] std::uint16_t next_id() { return static_cast<std::uint16_t>(random_()); }

  asio::io_context& io_;
  std::vector<Endpoint> resolvers_;
  std::size_t first_ = 0;
  std::random_device random_;  // unpredictable query ids hinder spoofed replies
  ExpiringCache cache_;
  std::map<std::string, std::vector<Done>> waiting_;  ///< by question
  std::size_t waiting_count_ = 0;
  UpstreamCounts counts_;
};

}  // namespace conclave::discovery
