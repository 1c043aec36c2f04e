#pragma once

#include <asio/io_context.hpp>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "conclave/base/time.hpp"
#include "conclave/discovery_core/dns_zone.hpp"
#include "conclave/net/lookups.hpp"
#include "upstream.hpp"

namespace conclave::discovery {

/// Keeps the addresses of instances' host names in the zone current. It works in the background, so no query waits for a resolver.
/// Lives on the io_context's thread, and must exist until the io_context has stopped.
class HostResolver {
 public:
  /// Names with a dot go to `upstream` unless it is null, and all others to the system's resolver. `changed` is called after each
  /// change to the zone.
  HostResolver(asio::io_context& io, DnsZone& zone, Upstream* upstream, std::function<void()> changed);

  /// Call with each host name that DnsZone::apply() returns.
  void add(const std::string& name);
  /// Repeats the lookups that are due, and forgets names that no instance has. Call about once a second.
  void refresh();
  /// The number of names whose latest lookup gave no address.
  [[nodiscard]] std::size_t unresolved() const;

 private:
  struct Host {
    std::vector<std::string> addresses;
    Instant due{};
    bool is_busy = false;  ///< queued, or being looked up
    bool is_failing = false;
  };
  struct Outcome {
    std::vector<std::string> addresses{};
    std::string error = "it has no address";  ///< the reason, if `addresses` is empty
    bool is_temporary = false;                ///< a resolver failed, so earlier addresses may still be right
  };

  void start_queued();
  void look_up(const std::string& name);
  void ask_upstream(const std::string& name);
  void finish(const std::string& name, Outcome outcome);

  asio::io_context& io_;
  DnsZone& zone_;
  Upstream* upstream_;
  std::function<void()> changed_;
  net::Lookups system_;
  std::map<std::string, Host> hosts_;
  std::deque<std::string> queue_;
  std::size_t running_ = 0;
};

}  // namespace conclave::discovery
