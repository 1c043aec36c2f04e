#pragma once

#include <memory>
#include <string>
#include <vector>

#include "site/listed_machine.hpp"

namespace conclave::sim {

/// Destroys disks, keeps backups and restores them: when it is needed, when it is not, and sometimes forgetting a machine.
class SiteOperator {
 public:
  explicit SiteOperator(Site& site) : site_(site), prng_(site.world.stream(8300)) {}

  /// Disasters and reactions until `until`.
  void start(Instant until);
  /// Wipes the directories of all histories but one, as the members' errors advise. False: there were none.
  bool settle_on_one_history();
  /// Wipes all machines, and restores a backup if there is one.
  void start_over() { restore(nullptr); }

  /// The cluster must become whole without help: all machines are empty, or a majority of one history's voters is left.
  [[nodiscard]] bool can_recover() const;

 private:
  void schedule_disaster();
  void look();
  void interrupt(ListedMachine& stepping);
  void lose_disks(std::size_t count);
  /// `forgotten` (may be null) is restarted with its directory.
  void restore(ListedMachine* forgotten);
  void restore_alone(ListedMachine& target, const SavedState& saved);
  void restore_on_all(const SavedState& saved);
  void boot_later(ListedMachine& machine);
  [[nodiscard]] ListedMachine& any_machine() { return *site_.machines[prng_.below(site_.machines.size())]; }

  Site& site_;
  Prng prng_;
  Instant until_{};
  Duration interval_{};
  std::vector<std::shared_ptr<const SavedState>> backups_;
  std::shared_ptr<const SavedState> restored_last_;
  int hopeless_looks_ = 0;
};

}  // namespace conclave::sim
