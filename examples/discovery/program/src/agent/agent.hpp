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
  std::string host;     ///< begins the ids of services that name none
  std::string address;  ///< of services that name none; may be empty
  std::chrono::milliseconds ttl{10'000};
  /// Between the word that a service drains and its end in the store.
  std::chrono::milliseconds leave_after{1000};
};

/// Registers the services of this machine's files while their checks pass. Lives on the io_context's thread.
class Agent {
 public:
  Agent(asio::io_context& io, Client& client, AgentOptions options);
  ~Agent();
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  /// All files there are now. One that cannot be understood leaves its service as it was.
  void take(const ServiceDirectory::Files& files);
  /// Drains every service, removes it, and calls `then`.
  void leave(std::function<void()> then);

 private:
  struct Served;
  using ServedPtr = std::shared_ptr<Served>;

  void take_file(const std::string& name, const std::string& text);
  void serve(const std::string& name, ServiceFile file);
  void change(Served& served, ServiceFile file);
  void start_checks(const ServedPtr& served);
  [[nodiscard]] asio::awaitable<void> follow_check(ServedPtr served, std::size_t number);
  void judge(Served& served);
  void tell(Served& served);
  void settle_drain(Served& served);
  void drains_changed(const recipes::ViewStep& step);
  [[nodiscard]] asio::awaitable<void> retire(ServedPtr served);
  void let_go(ServedPtr served);

  asio::io_context& io_;
  Client& client_;
  AgentOptions options_;
  net::Lookups lookups_;
  std::map<std::string, ServedPtr> served_;     ///< by file
  std::map<std::string, std::string> refused_;  ///< texts of files that were complained about
  std::set<InstanceName> drains_;               ///< asked for in the store
  bool drains_known_ = false;
  ServiceDirectory::Files waiting_;  ///< until they are
  std::size_t registrations_ = 0;
  std::size_t retiring_ = 0;
  std::function<void()> left_;
  std::unique_ptr<recipes::CachedView> drain_view_;
};

}  // namespace conclave::discovery
