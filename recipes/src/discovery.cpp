#include "conclave/recipes/discovery.hpp"

#include "conclave/recipes_core/names.hpp"
#include "hold_access.hpp"
#include "roster.hpp"
#include "view_handle.hpp"

namespace conclave::recipes {

struct Discovery::State {
  State(Client& client, const std::string& service, const DiscoveryOptions& options)
      : valid(core::check_name(service)),
        roster(std::make_shared<Roster>(core::directory_of("service", service), options, client.loop()->random())),
        handle(client, core::directory_of("service", service), options.confirm_every,
               [roster = roster, on_change = options.on_change](const core::MirrorChange& change) {
                 roster->take(change);
                 if (on_change) on_change(roster->list());
               },
               options.on_change != nullptr, options.on_error) {}
  Result<void> valid;
  std::shared_ptr<Roster> roster;
  ViewHandle handle;
};

Discovery::Discovery(Client& client, std::string service, DiscoveryOptions options)
    : state_(std::make_unique<State>(client, service, options)) {}
Discovery::Discovery(Discovery&&) noexcept = default;
Discovery& Discovery::operator=(Discovery&&) noexcept = default;
Discovery::~Discovery() = default;

void Discovery::ready(std::function<void(Result<void>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  state_->handle.ready(std::move(done), wait);
}
Result<void> Discovery::ready(Wait wait) {
  return blocking<void>(*state_->handle.loop(), [&](auto done) { ready(std::move(done), wait); });
}
void Discovery::sync(std::function<void(Result<Revision>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  state_->handle.sync(std::move(done), wait);
}
Result<Revision> Discovery::sync(Wait wait) {
  return blocking<Revision>(*state_->handle.loop(), [&](auto done) { sync(std::move(done), wait); });
}

std::vector<ServiceInstance> Discovery::instances() const {
  return state_->handle.in_child() ? std::vector<ServiceInstance>() : state_->roster->all();
}
std::optional<ServiceInstance> Discovery::pick() { return state_->handle.in_child() ? std::nullopt : state_->roster->pick(); }
std::optional<std::chrono::milliseconds> Discovery::age() const { return state_->handle.age(); }

}  // namespace conclave::recipes
