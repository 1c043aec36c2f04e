#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "conclave/lifecycle_core/start_plan.hpp"
#include "founding/site.hpp"

namespace conclave::sim {

/// A process with an empty data directory: it asks its peers and carries out the real StartPlan as app::start_as_listed does.
class EmptyStart {
 public:
  EmptyStart(Site& site, ListedMachine& machine);

  void begin(Incarnation incarnation);
  /// The process has ended.
  void end();
  /// A member with data has dialed this one.
  void on_called();
  /// What it waits for or does.
  [[nodiscard]] const std::string& reason() const { return reason_; }

 private:
  void ask_peers();
  void ask_peer(std::size_t slot);
  [[nodiscard]] peering::PeerAnswer answer_to(MemberId asker) const;
  void decide();
  void carry_out(const lifecycle::start::Wait& step);
  void carry_out(const lifecycle::start::Found& step);
  void carry_out(const lifecycle::start::Join& step);
  void carry_out(const lifecycle::start::RequestAdmission& step);
  void add_self(bool standby);
  void request_ended(Duration pause);
  /// Closes the ports, and runs `create` a little later.
  void create_directory(std::function<void()> create);
  [[nodiscard]] std::string obstacle() const;
  [[nodiscard]] SimClient& client() const;

  Site& site_;
  ListedMachine& machine_;
  Prng prng_;
  Incarnation incarnation_;
  std::shared_ptr<const SavedState> restore_from_;
  std::optional<lifecycle::StartPlan> plan_;  // nothing: the ports are closed
  std::uint64_t round_ = 0;
  Instant round_began_{};
  std::vector<peering::PeerAnswer> answers_;
  std::vector<ClusterLife*> lives_;  // of those that answered
  std::size_t open_answers_ = 0;
  std::optional<Instant> called_;
  bool in_step_ = false;
  std::string reason_;
  Duration pause_{};
};

}  // namespace conclave::sim
