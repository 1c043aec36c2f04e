#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "conclave/recipes_core/partitions.hpp"
#include "core/runner.hpp"
#include "recipes/mortal.hpp"
#include "recipes/recipe_oracle.hpp"

namespace conclave::sim {

/// What the programs of one world have in common.
struct GroupWorld {
  RecipeOracle oracle;
  std::vector<std::string> parts;
  std::map<Endpoint, std::size_t> owned;  ///< how many parts each program works on
  std::set<std::string> updated;          ///< the ids of updates that succeeded
  std::set<std::string> not_updated;      ///< of those that failed for certain
};

/// A program that shares parts, leads in a loop, takes several locks at once, and moves money between accounts with updates.
class GroupProgram final : public MortalProgram {
 public:
  GroupProgram(EngineWorld& shared, SimClient& client, std::shared_ptr<GroupWorld> common);
  ~GroupProgram() override;

  [[nodiscard]] bool alive() const override;
  void judge(Revision revision) const override;

 private:
  using Done = recipes::core::Task<Result<bool>>;

  void live(const LifePtr& life) override;
  void prove(const LifePtr& life) override { prove_locks(life); }
  void died() override { common_->owned[client_.endpoint()] = 0; }
  recipes::core::Detached share_parts(LifePtr life);
  recipes::core::Detached work_on(LifePtr life, recipes::core::AssignedPart part);
  recipes::core::Detached lead(LifePtr life);
  Done serve_term(LifePtr life, recipes::core::PlacePtr place, std::shared_ptr<recipes::core::Signal> stop);
  recipes::core::Detached lock_several(LifePtr life);
  recipes::core::Detached transfer(LifePtr life);
  recipes::core::Detached prove_locks(LifePtr life);
  /// If the write is accepted, `place` must be the oldest key under `directory`.
  Done write_guarded(LifePtr life, std::string directory, recipes::core::PlacePtr place);
  void judge_parts() const;
  void judge_accounts() const;

  std::shared_ptr<GroupWorld> common_;
  std::uint64_t updates_ = 0;
};

void run_group_world(World& world, const RunOptions& options);

}  // namespace conclave::sim
