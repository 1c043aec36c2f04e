#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "conclave/discovery_core/expiring_cache.hpp"
#include "dns_relay.hpp"

namespace conclave::discovery {

struct UpstreamCounts {
  std::uint64_t hits = 0;      ///< answered from the cache
  std::uint64_t misses = 0;    ///< for which resolvers were asked, or already were
  std::uint64_t failures = 0;  ///< of the resolvers: none of them could tell
};

/// Asks resolvers, and remembers what they said for as long as they allow. One question is asked once, however many wait for it.
/// Lives on the io_context's thread, until that has ended.
class Upstream {
 public:
  struct Answer {
    std::string_view reply;  ///< empty: no resolver could tell
    std::chrono::seconds age{};
    Instant until{};  ///< may be given again until then
  };
  using Done = std::function<void(const Answer&)>;

  /// The resolver that answered last is asked first.
  Upstream(asio::io_context& io, std::vector<asio::ip::udp::endpoint> resolvers);
  /// `done` is called once: at once if it is known, or within some seconds.
  void ask(const OutsideQuestion& question, Done done);
  [[nodiscard]] const UpstreamCounts& counts() const { return counts_; }

 private:
  using Endpoint = asio::ip::udp::endpoint;

  [[nodiscard]] asio::awaitable<void> look_up(std::string key, OutsideQuestion question);
  [[nodiscard]] asio::awaitable<std::string> ask_resolvers(OutsideQuestion question);
  [[nodiscard]] asio::awaitable<std::string> ask_over_udp(Endpoint resolver, OutsideQuestion question);
  [[nodiscard]] asio::awaitable<std::string> ask_over_tcp(Endpoint resolver, OutsideQuestion question);
  [[nodiscard]] std::uint16_t next_id() { return static_cast<std::uint16_t>(random_()); }

  asio::io_context& io_;
  std::vector<Endpoint> resolvers_;
  std::size_t first_ = 0;
  std::random_device random_;  // ids that nobody can foresee keep others from answering in a resolver's name
  ExpiringCache cache_;
  std::map<std::string, std::vector<Done>> waiting_;  ///< by question
  std::size_t waiting_count_ = 0;
  UpstreamCounts counts_;
};

}  // namespace conclave::discovery
