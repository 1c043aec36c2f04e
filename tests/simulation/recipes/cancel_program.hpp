#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "conclave/recipes_core/work_queue.hpp"
#include "core/runner.hpp"
#include "recipes/mortal.hpp"

namespace conclave::sim {

/// What the programs of one world have in common.
struct CancelWorld {
  std::set<std::string> seen_claims;  ///< the keys of the claims that a program was given
  std::set<std::string> seen_items;
  std::uint64_t cut_short = 0;  ///< calls that were cancelled or timed out
};

/// A program that makes every call of every recipe, and cancels most of them or lets them time out, within about a round trip. It
/// never dies and lets go of no lease, so that whatever a call leaves behind stays until the end.
class CancelProgram final : public Program {
 public:
  CancelProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<CancelWorld> common);
  ~CancelProgram() override { life_.store.close(); }

  void start() override;
  void stop() override { stopped_ = true; }
  void prove_life() override { queue_.stop(); }
  [[nodiscard]] bool alive() const override;
  void judge(Revision revision) const override;
  [[nodiscard]] bool watched_up_to(Revision) const override { return true; }
  void lease_ended(LeaseId) const override {}

 private:
  using Done = recipes::core::Task<Result<bool>>;

  [[nodiscard]] bool goes_on() const { return !stopped_ && !life_.store.is_closed(); }
  [[nodiscard]] Revision newest() const { return Revision(shared_.store.reference().size()); }
  recipes::core::Call hasty_call();
  recipes::core::Detached act(Done (CancelProgram::*step)());
  template <class T>
  Done drop(recipes::core::Task<Result<T>> task);
  Done hold(recipes::core::Task<Result<recipes::core::PlacePtr>> taking);
  Done use_locks();
  Done use_gates();
  Done use_reboot_lock();
  Done use_members();
  Done manage_queue();
  Done consume();
  Done settle(recipes::core::TakenItemPtr item);
  void judge_attempts() const;

  EngineWorld& shared_;
  std::shared_ptr<CancelWorld> common_;
  Prng prng_;
  Life life_;
  recipes::core::WorkQueue queue_;
  std::set<recipes::core::KeptLeasePtr> leases_;
  std::uint64_t items_ = 0;
  unsigned actors_ = 0;
  bool stopped_ = false;
  mutable std::optional<Instant> idle_since_;
};

void run_cancel_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
