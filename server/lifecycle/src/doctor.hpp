#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include "conclave/lifecycle/driver.hpp"
#include "shared_lifecycle.hpp"
#include "survey.hpp"

namespace conclave::lifecycle {

/// Answers `conclavectl doctor`, `recover`, `scrub` and `clients` on a thread of its own, whether the member runs or waits. What it
/// accepts becomes an Order for the Lifecycle. Thread-safe.
class Doctor {
 public:
  /// All of these outlive it.
  Doctor(const Options& options, const Program& program, SharedLifecycle& lifecycle, Surveyor& surveyor, LogSink& log);
  ~Doctor();
  Doctor(const Doctor&) = delete;
  Doctor& operator=(const Doctor&) = delete;

  /// Replies to `call` now or later. `post` gives the engine an event, on any thread, unless withdraw() has been called before.
  void take(transport::OperatorCall call, OwnView view, std::function<void(engine::Event)> post = {},
            engine::ClientList clients = {});
  /// The member is about to close what the calls to take() refer to.
  void withdraw();

 private:
  struct Task {
    transport::OperatorCall call;
    OwnView view;
    engine::ClientList clients;
  };
  void run();
  [[nodiscard]] Result<void> authorize(const Task& task, const std::optional<Administrators>& administrators) const;
  [[nodiscard]] Result<std::string> answer(const Task& task);
  [[nodiscard]] Result<std::string> accept_plan(const Task& task);
  [[nodiscard]] Result<std::string> follow_scrub(const Task& task);

  const Options& options_;
  const Program& program_;
  SharedLifecycle& lifecycle_;
  Surveyor& surveyor_;
  LogSink& log_;

  std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  std::deque<Task> tasks_;
  std::function<void(engine::Event)> post_;
  bool closing_ = false;
  std::thread thread_;
};

/// The diagnosis as the JSON of docs/internals/protocol.md. `refusal`: why this member's last recovery did not take place, or
/// empty.
[[nodiscard]] std::string diagnosis_json(const Options& options, const OwnView& view, const Findings& findings,
                                         const std::string& refusal = {});

/// Names the client addresses beyond loopback at which this member demands neither a login nor a certificate. Nothing: it has none.
/// Blocks while it resolves host names.
[[nodiscard]] std::optional<std::string> open_access_problem(const Options& options, const OwnView& view);

struct Rehearsal {
  std::vector<std::string> problems;         ///< one sentence for each
  std::map<std::string, std::string> risks;  ///< those of `problems` that an operator may accept, by the name for --accept
  bool needs_replace = false;                ///< with a wholly empty data directory it joins only after `member replace`
  bool unfinished = false;                   ///< one of `problems` is only that a check is still under way
};
/// What would fail at this running member on a bad day. Blocks.
[[nodiscard]] Rehearsal rehearse(const Options& options, const OwnView& view);

}  // namespace conclave::lifecycle
