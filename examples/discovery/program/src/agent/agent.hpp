#pragma once

#include <asio/awaitable.hpp>
#include <asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "check_runner.hpp"
#include "conclave/client.hpp"
#include "conclave/discovery_core/maintenance.hpp"
#include "conclave/discovery_core/reboot_step.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/discovery_fleet/reboot_guard.hpp"
#include "conclave/http/metrics.hpp"
#include "live_view.hpp"
#include "service_directory.hpp"
#include "service_file.hpp"

namespace conclave::discovery {

struct AgentOptions {
  std::string host;     ///< this machine's name in records, and the prefix of default instance ids
  std::string address;  ///< default address of services; may be empty
  std::chrono::milliseconds ttl{10'000};
  /// The time for which a service drains before it is deregistered.
  std::chrono::milliseconds leave_after{1000};
  /// The time for which the instances drain before a reboot. The default covers render's interval and reload, the TTL of DNS
  /// records, and the 10 s for which a replaced HAProxy process keeps idle connections.
  std::chrono::milliseconds drain_time{15'000};
  /// False for an agent that the reboot step cannot reach, as in a container, whose entries nobody would ever remove.
  bool keeps_roster = false;
};

/// Registers the services of this machine's files with the results of their checks. Lives on the io_context's thread.
class Agent {
 public:
  Agent(asio::io_context& io, Client& client, const Replacements& replacements, AgentOptions options);
  ~Agent();
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  /// Applies the current set of files. An invalid file leaves its service unchanged.
  void apply(const ServiceDirectory::Files& files);
  /// Drains every service, removes it, and calls `then`.
  void leave(std::function<void()> then);
  /// Leaves the services registered as they are for `within`, for the next agent to take over. Blocks; call it after the
  /// io_context has stopped. After an error some records are still on the leases that closing the client revokes.
  [[nodiscard]] Result<void> hand_over(std::chrono::milliseconds within);

  /// Drains the instances that the state covers. When the drain ends, they get traffic only after new results of their checks.
  void set_reboot_state(const RebootState& state);
  /// Runs RebootGuard::check_service or claim_service for the current instances. After an answer, status() has every request for
  /// maintenance that was made before this call.
  void ask_guard(decltype(&RebootGuard::check_service) question, const std::string& service,
                 std::function<void(const Result<Refusal>&)> done);
  /// Runs forget_if_known() with this agent's rights.
  void forget(const std::string& machine, std::function<void(const Result<std::string>&)> done);

  [[nodiscard]] AgentStatus status() const;
  void fill(http::MetricsPage& page) const;

 private:
  struct Served;
  using ServedPtr = std::shared_ptr<Served>;
  using ChecksPtr = std::shared_ptr<const std::vector<Check>>;

  void apply_file(const std::string& name, const std::optional<std::string>& text);
  [[nodiscard]] Result<ServiceFile> parse(const std::string& name, const std::optional<std::string>& text) const;
  void serve(const std::string& name, ServiceFile file);
  void change(const ServedPtr& served, ServiceFile file);
  void start_checks(const ServedPtr& served);
  [[nodiscard]] asio::awaitable<void> follow_check(ServedPtr served, ChecksPtr checks, std::size_t number);
  void publish(Served& served);
  [[nodiscard]] Maintenance maintenance_of(const Served& served) const;
  [[nodiscard]] bool is_drained_by_operator(const Served& served) const;
  /// Counts the instances again, and tells the guard.
  void update_guard();
  void set_maintenance(Maintenance maintenance);
  void drains_changed(const recipes::ViewStep& step);
  [[nodiscard]] asio::awaitable<void> retire(ServedPtr served);
  void start_retiring(ServedPtr served);

  asio::io_context& io_;
  Client& client_;
  const Replacements& replacements_;
  AgentOptions options_;
  CheckRunner runner_;
  RebootGuard::Ptr guard_;  ///< used only on the client's thread
  RebootState step_;
  std::set<InstanceName> counted_;              ///< see counted_instances()
  std::set<InstanceName> returned_;             ///< served since the last drain, so no reboot is to blame if their files go
  std::map<std::string, ServedPtr> served_;     ///< by file
  std::map<std::string, std::string> invalid_;  ///< the reported error of each invalid file
  std::set<InstanceName> drains_;               ///< drain requests in the store
  Maintenance maintenance_;                     ///< see maintenance_of() for what applies to an instance
  bool drains_known_ = false;
  ServiceDirectory::Files waiting_;  ///< files held back until the drain requests are known
  std::size_t registrations_ = 0;
  std::size_t retiring_ = 0;
  std::function<void()> left_;
  LiveView drain_view_;
};

}  // namespace conclave::discovery
