#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "conclave/recipes_core/hub.hpp"
#include "recipes/sim_store.hpp"

namespace conclave::sim::rollout {

/// Runs `task` in the background, and calls `done` with its result.
template <class T, class Done>
recipes::core::Detached spawn(recipes::core::Task<T> task, Done done) {
  const T result = co_await std::move(task);
  done(result);
}

/// Starts and kills the processes of one program, as a unit of systemd does. Each unit has its own connection to the cluster.
template <class Process>
class Unit {
 public:
  explicit Unit(EngineWorld& shared) : shared_(shared), endpoint_(client_endpoint_first + shared.clients.size()) {
    for (const auto& node : shared.nodes) options_.endpoints.push_back("client" + to_string(node.first));
    // With the defaults, pings and the renewals of sessions would be most of the work of a seed.
    options_.ping_interval = seconds(4);
    options_.silence_max = seconds(8);
    options_.session_ttl = seconds(60);
    options_.may_end_session = [this] {
      shared_.store.end_requested(client().core().session());
      return true;
    };
    shared.clients[endpoint_] = std::make_unique<SimClient>(shared, endpoint_, options_, 0);
  }
  Unit(const Unit&) = delete;
  Unit& operator=(const Unit&) = delete;
  ~Unit() { kill(); }

  /// Does nothing if a process runs.
  template <class... Arguments>
  void start(Arguments&... arguments) {
    if (running_ != nullptr) return;
    client().restart_with(options_);
    stores_.push_back(std::make_unique<SimStore>(shared_, client()));
    processes_.push_back(std::make_unique<Process>(std::make_shared<recipes::core::Hub>(*stores_.back()), arguments...));
    running_ = processes_.back().get();
  }
  void kill() {
    if (running_ == nullptr) return;
    client().stop();
    stores_.back()->close();
    running_ = nullptr;
  }

  /// Null while no process runs.
  [[nodiscard]] Process* running() const { return running_; }
  [[nodiscard]] SimClient& client() const { return *shared_.clients.at(endpoint_); }

 private:
  EngineWorld& shared_;
  Endpoint endpoint_;
  client::SessionOptions options_;
  // Dead processes stay in memory, because their callbacks may still be on their way.
  std::vector<std::unique_ptr<SimStore>> stores_;
  std::vector<std::unique_ptr<Process>> processes_;
  Process* running_ = nullptr;
};

}  // namespace conclave::sim::rollout
