#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "conclave/client.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/net/lookups.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "service_directory.hpp"
#include "service_file.hpp"

namespace conclave::discovery {

struct AgentOptions {
  std::string host;     ///< prefix of default instance ids
  std::string address;  ///< default address of services; may be empty
  std::chrono::milliseconds ttl{10'000};
  /// The time for which a service drains before it is deregistered.
  std::chrono::milliseconds leave_after{1000};
};

/// Runs a check once, within its timeout. Returns the error, or an empty string if the check passed.
/// `lookups` must outlive the coroutine and belong to its thread.
[[nodiscard]] asio::awaitable<std::string> run_check(net::Lookups& lookups, Check check);

/// Registers the services of this machine's files while their checks pass. Lives on the io_context's thread.
class Agent {
 public:
  Agent(asio::io_context& io, Client& client, AgentOptions options);
  ~Agent();
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  /// Applies the current set of files. An invalid file leaves its service unchanged.
  void apply(const ServiceDirectory::Files& files);
  /// Drains every service, removes it, and calls `then`.
  void leave(std::function<void()> then);

 private:
  struct Served;
  using ServedPtr = std::shared_ptr<Served>;

  void apply_file(const std::string& name, const std::string& text);
  void serve(const std::string& name, ServiceFile file);
  void change(Served& served, ServiceFile file);
  void start_checks(const ServedPtr& served);
  [[nodiscard]] asio::awaitable<void> follow_check(ServedPtr served, std::size_t number);
  void update_health(Served& served);
  void publish(Served& served);
  void apply_drain(Served& served);
  void drains_changed(const recipes::ViewStep& step);
  [[nodiscard]] asio::awaitable<void> retire(ServedPtr served);
  void start_retiring(ServedPtr served);

  asio::io_context& io_;
  Client& client_;
  AgentOptions options_;
  net::Lookups lookups_;
  std::map<std::string, ServedPtr> served_;     ///< by file
  std::map<std::string, std::string> invalid_;  ///< contents of invalid files that were already reported
  std::set<InstanceName> drains_;               ///< drain requests in the store
  bool drains_known_ = false;
  ServiceDirectory::Files waiting_;  ///< files held back until the drain requests are known
  std::size_t registrations_ = 0;
  std::size_t retiring_ = 0;
  std::function<void()> left_;
  std::unique_ptr<recipes::CachedView> drain_view_;
};

}  // namespace conclave::discovery
