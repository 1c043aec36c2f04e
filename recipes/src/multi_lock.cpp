#include "conclave/recipes/multi_lock.hpp"

#include <set>

#include "conclave/recipes_core/multi_lock.hpp"
#include "conclave/recipes_core/names.hpp"
#include "hold_access.hpp"

namespace conclave::recipes {
namespace {

Result<void> check_lock_names(const std::vector<std::string>& names, const MutexOptions& options) {
  if (names.empty() || names.size() > core::locks_at_once_max)
    return fail(Errc::invalid_argument, "name 1 to " + std::to_string(core::locks_at_once_max) + " locks to take at once");
  std::set<std::string> seen;
  for (const std::string& name : names) {
    if (auto valid = check_mutex(name, options); !valid) return valid;
    if (!seen.insert(name).second) return fail(Errc::invalid_argument, "the lock '" + name + "' is named twice");
  }
  return {};
}

}  // namespace

struct MultiLock::State {
  Base base;
  Result<void> valid;
  core::KeeperOptions keeper;
  std::string note;
  std::vector<std::string> directories{};
};

MultiLock::MultiLock(Client& client, std::vector<std::string> names, MutexOptions options)
    : state_(new State{Base(client.loop()->recipe_loop()),
                       check_lock_names(names, options),
                       {options.ttl, options.owner.empty() ? default_owner() : options.owner, options.lock_delay},
                       options.note}) {
  for (const std::string& name : names) state_->directories.push_back(core::directory_of(core::kind::lock, name));
}
MultiLock::MultiLock(MultiLock&&) noexcept = default;
MultiLock& MultiLock::operator=(MultiLock&&) noexcept = default;
MultiLock::~MultiLock() = default;

void MultiLock::lock(std::function<void(Acquired<std::vector<Hold>>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  const auto make = [state = *state_](core::Call call) {
    return core::lock_all(state.base.hub, state.keeper, state.directories, state.note, std::move(call));
  };
  const auto to_holds = [loop = state_->base.loop](std::vector<core::PlacePtr> places) {
    std::vector<Hold> holds;
    for (core::PlacePtr& place : places) holds.push_back(HoldAccess::make(loop, std::move(place)));
    return holds;
  };
  run_to_acquire<std::vector<core::PlacePtr>>(state_->base.loop, wait, make, std::move(done), to_holds);
}

Acquired<std::vector<Hold>> MultiLock::lock(Wait wait) {
  return blocking<std::vector<Hold>>(*state_->base.loop, [&](auto done) { lock(std::move(done), wait); });
}

}  // namespace conclave::recipes
