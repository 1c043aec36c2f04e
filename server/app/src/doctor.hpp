#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "conclave/transport/transport.hpp"
#include "survey.hpp"

namespace conclave::app {

/// Answers `conclavectl doctor` and `recover` on a thread of its own, and keeps the deadline of --recover-after. It lasts as long
/// as the process, whether the member runs or waits. What it accepts becomes an order, which the main thread carries out.
/// Thread-safe.
class Doctor {
 public:
  struct Order {
    enum class Kind : std::uint8_t { recover, set_aside };
    Kind kind = Kind::recover;
    lifecycle::RecoveryOrder recovery{};
    std::string reason{};  ///< for the log
  };

  /// `log` is thread-safe.
  explicit Doctor(LogSink& log);
  ~Doctor();
  Doctor(const Doctor&) = delete;
  Doctor& operator=(const Doctor&) = delete;

  [[nodiscard]] Surveyor& surveyor() { return surveyor_; }

  /// Adds to a report what it knows beside the member's own data.
  void complete(PeerReport& report) const;
  /// Called before each start of the member.
  void prepare(const Options& options, std::optional<StateCopy> set_aside);
  /// Replies to `call` now or later. `post` gives the engine an event, on any thread, unless withdraw() has been called before.
  void take(transport::OperatorCall call, OwnView view, std::function<void(engine::Event)> post = {});
  /// The member is about to close what the calls to take() refer to.
  void withdraw();
  /// For --recover-after, at least once an election timeout while the member has no leader. Nothing: it has one.
  void observe(std::optional<OwnView> view);

  [[nodiscard]] std::optional<Order> order() const;
  /// From now on reports say that this member recovers the cluster.
  void begin(Order order);
  /// `refusal` says why the order was not carried out, or is empty.
  void finish(std::string refusal);

 private:
  struct Task {
    transport::OperatorCall call;
    OwnView view;
  };
  void run();
  [[nodiscard]] Result<std::string> answer(const Task& task);
  [[nodiscard]] Result<std::string> accept_plan(const Task& task);
  [[nodiscard]] Result<std::string> follow_scrub(const Task& task);
  void check_deadline(const OwnView& view);

  LogSink& log_;
  Surveyor surveyor_;

  mutable std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  std::deque<Task> tasks_;
  std::optional<OwnView> observed_;
  std::optional<Instant> certain_since_;  // that --recover-after may act
  std::vector<StateCopy> stored_;         // at the last check for --recover-after
  bool growth_logged_ = false;
  std::function<void(engine::Event)> post_;
  std::optional<Order> order_;
  std::string refusal_;
  std::string client_address_;
  std::optional<StateCopy> set_aside_;
  bool closing_ = false;
  std::thread thread_;
};

/// The diagnosis as the JSON of docs/internals/protocol.md. `refusal`: why this member's last recovery did not take place, or
/// empty.
[[nodiscard]] std::string diagnosis_json(const OwnView& view, const Surveyor::Findings& findings, const std::string& refusal = {});
/// Identifies what an operator accepts. It is the same in the surveys of all members that agree.
[[nodiscard]] std::string plan_of(const lifecycle::Diagnosis& diagnosis);

/// What would fail at this running member on a bad day, one sentence for each; empty: nothing. Blocks.
[[nodiscard]] std::vector<std::string> rehearse(const OwnView& view);

/// conclaved --doctor: prints the diagnosis for a stopped member, and returns the exit code.
[[nodiscard]] int diagnose_stopped_member(Options options, LogSink& log);

}  // namespace conclave::app
