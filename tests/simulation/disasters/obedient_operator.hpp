#pragma once

#include <optional>
#include <string>
#include "conclave/advice/last_word.hpp"
#include "site/listed_machine.hpp"

namespace conclave::sim {

/// Types what the doctor advises, and never looks at the network. The calls run the world.
class ObedientOperator {
 public:
  explicit ObedientOperator(Site& site) : site_(site), prng_(site.world.stream(8500)) {}

  /// Otherwise it reaches only the members that the machine on which it types does reach.
  bool reaches_all = false;
  /// Sees what the doctor advises by default, before the operator acts.
  std::function<void(const advice::Report&)> on_advice = [](const advice::Report&) {};

  /// Runs the doctor on `machine`, and takes its step or one of its choices. Returns the problem; empty: the doctor is content.
  std::string consult(ListedMachine& machine);
  /// Those of `conclavectl recover` that a member has accepted, apart from the operator's own `--keep`.
  [[nodiscard]] int commands() const { return commands_; }
  /// From now on it overrules the doctor once at most. Each change of mind costs commands that the doctor did not advise.
  void allow_one_more_choice() { choices_max_ = site_.report.choices + 1; }
  void never_overrule() { choices_max_ = site_.report.choices; }
  /// Carries the requests of advice::last_word(), as conclavectl does.
  [[nodiscard]] Result<advice::Report> run_doctor(const ListedMachine& from);

 private:
  /// Null: the operator on `from` gets no connection to that client address.
  [[nodiscard]] ListedMachine* reach(const ListedMachine& from, const std::string& address) const;
  [[nodiscard]] std::optional<lifecycle::Findings> diagnose(ListedMachine& machine);
  [[nodiscard]] bool submit(ListedMachine& target, const std::string& plan);
  /// If the doctor cannot tell a drill in the backup from a real restore, it names a remedy for each case. This takes it for a
  /// drill.
  void discard_drill(ListedMachine& machine);

  Site& site_;
  Prng prng_;
  std::optional<HistoryId> keep_;
  int commands_ = 0;
  std::optional<std::uint64_t> choices_max_;
};

}  // namespace conclave::sim
