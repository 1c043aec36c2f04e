#pragma once

#include <asio/io_context.hpp>
#include <chrono>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "conclave/net/lookups.hpp"
#include "template_data.hpp"

namespace conclave::discovery::templates {

/// The IP addresses of instances that registered a host name. A name keeps its last addresses while the name servers fail. For use
/// by one thread.
class HostResolver {
 public:
  /// Forgets all other names, and waits up to `timeout` for those that are new.
  [[nodiscard]] std::map<std::string, ResolvedHost> resolve(const std::set<std::string>& names, std::chrono::milliseconds timeout);
  /// Collects late answers and repeats old lookups, without blocking. Returns whether resolve() would now give another result.
  [[nodiscard]] bool refresh();
  /// Makes the next refresh() look up every name again.
  void expire();

 private:
  using Clock = std::chrono::steady_clock;
  struct Entry {
    ResolvedHost host{.addresses = {}, .error = "no answer yet"};
    Clock::time_point expires;
    bool queued = false;
  };

  void start_lookups();
  void note_answer(const std::string& name, const Result<net::Lookups::Endpoints>& answer);

  asio::io_context io_{1};
  net::Lookups lookups_{io_};
  std::map<std::string, Entry> entries_;
  std::deque<std::string> queue_;
  std::set<std::string> awaited_;  ///< by the current resolve()
  std::size_t running_ = 0;
  bool changed_ = false;
};

}  // namespace conclave::discovery::templates
