#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/locksmith_fleet/group.hpp"
#include "conclave/locksmith_fleet/host.hpp"

namespace conclave::locksmith::fleet {

struct AgentOptions {
  LifeOptions life;
  Claim machine;                       ///< its ids and names
  std::string system_host;             ///< what the system calls itself, if that is another name than the claim has
  std::vector<Window> windows;         ///< of the machine: these and the group's must be open
  std::string zone = "UTC";            ///< of the machine's windows
  Duration check_pause = seconds(60);  ///< between two looks at the machine's need and health
  milliseconds presence_ttl{30'000};
  Safeguards safeguards{};  ///< what save_safeguards() wrote last
};

struct AgentCore;

/// A machine's daemon without its machine: drives its Life, between the group in the store and a Host. All on the store's thread.
class Agent {
 public:
  Agent(Group group, Host& host, AgentOptions options);

  /// `journal`: what save() wrote last.
  void start(std::optional<Journal> journal);
  /// Like stop(), but first tells the group that the silence to come is on purpose. Calls `done` within two seconds.
  void leave(std::function<void()> done);
  /// Nothing is done any more, and no answer waited for.
  void stop();
  /// The machine's own need is looked at now and not at the next time.
  void look_now();
  /// The client has found its cluster restored, recreated or rolled back.
  void on_cluster_replaced();
  [[nodiscard]] const Life& life() const;

 private:
  std::shared_ptr<AgentCore> core_;
};

}  // namespace conclave::locksmith::fleet
