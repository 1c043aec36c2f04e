#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include "conclave/lifecycle_core/lifecycle.hpp"
#include "conclave/peering/peers.hpp"
#include "site/site.hpp"

namespace conclave::sim {

namespace action = lifecycle::action;

/// Carries out the actions of the product's Lifecycle on a simulated machine. Each takes time, and a crash may come in between.
class SimDriver final : private LogSink {
 public:
  using OnFindings = std::function<void(const lifecycle::Findings&)>;

  SimDriver(Site& site, ListedMachine& machine);

  void begin();
  /// The process has ended.
  void end();
  /// The engine ends by itself.
  void stop_engine(const Error& why, std::optional<peering::Disowned> how = {});
  /// A member with data has dialled this one while its engine does not run.
  void on_called(const protocol::PeerHello& hello);
  /// A member has called this one, and gets no link.
  void on_visit(const protocol::PeerHello& hello) { lifecycle_->note_visitor({hello.name, hello.address}, site_.world.now()); }

  /// What it tells an operator of itself. Nothing: its ports are closed.
  [[nodiscard]] std::optional<lifecycle::OwnView> view() const;
  /// As for `conclavectl doctor`. There is no call if the ports are closed, or if the process ends.
  void diagnose(std::optional<HistoryId> keep, OnFindings done);
  void take(const lifecycle::Order& order);

  /// Its last line in the log.
  [[nodiscard]] const std::string& last_words() const { return last_words_; }
  /// How often it has exited with an error since its engine last had a leader.
  [[nodiscard]] int failures() const { return failures_; }

 private:
  using OnAnswers = std::function<void(const std::vector<peering::PeerAnswer>&)>;

  [[nodiscard]] bool enabled(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view event, std::initializer_list<LogField> fields) override;

  void next(const lifecycle::Event& event);
  /// Gives the outcome after up to `longest`, unless the engine or the process ends before.
  template <class Request>
  void finish(Duration longest, std::function<typename Request::Outcome()> outcome);
  void begin_step();
  void create_directory(const action::Serve& request);
  void check_founding() const;

  void execute(const action::Pause& request);
  void execute(const action::Inspect& request);
  void execute(const action::ReserveIncarnation& request);
  void execute(const action::Remember& request);
  void execute(const action::UseRecoveryId& request);
  void execute(const action::RecordPeers& request);
  void execute(const action::Load& request);
  void execute(const action::ReadData& request);
  void execute(const action::InspectDamage& request);
  void execute(const action::GiveUp& request);
  void execute(const action::Probe& request);
  void execute(const action::Discover& request);
  void execute(const action::ListMembers& request);
  void execute(const action::ChangeMembers& request);
  void execute(const action::CheckBackup& request);
  void execute(const action::FindSuccessors& request);
  void execute(const action::TakeSurvey& request);
  void execute(const action::Restore& request);
  void execute(const action::Recover& request);
  void execute(const action::Serve& request);
  void execute(const action::Observe& request);
  void execute(const action::Stop& request);
  void execute(const action::Exit& request);

  // sim_driver_peers.cpp
  /// Without endpoints it connects to those of --join, which are all the other machines.
  void connect_client(std::vector<std::string> endpoints);
  void close_client(lifecycle::Event outcome);
  void probe(const action::Probe& request, OnAnswers done);
  [[nodiscard]] peering::Greeting greet(const protocol::PeerHello& hello);
  [[nodiscard]] doctor::Survey list_backup() const;
  void survey(const lifecycle::OwnView& view, std::optional<HistoryId> keep, OnFindings done);
  void continue_survey(const std::shared_ptr<doctor::SurveyPlan>& plan, const OnFindings& done);
  [[nodiscard]] SimClient& client() const { return *site_.clients.at(client_endpoint_); }

  Site& site_;
  ListedMachine& machine_;
  Endpoint client_endpoint_;
  Prng prng_;
  lifecycle::StartMode mode_{};
  lifecycle::Config config_;
  std::shared_ptr<const SavedState> restore_from_;
  std::optional<lifecycle::Lifecycle> lifecycle_;
  std::uint64_t actions_ = 0;
  std::string last_words_;
  int failures_ = 0;

  // For the checks.
  Instant probed_{};
  std::vector<peering::PeerAnswer> answers_;
  std::map<ClusterId, ClusterLife*> lives_;  // of those that have answered
  lifecycle::Findings findings_;
  ClusterId ordered_away_;
  bool has_command_ = false;
  const DataDirectory* saw_successor_of_ = nullptr;
  bool in_step_ = false;
};

}  // namespace conclave::sim
