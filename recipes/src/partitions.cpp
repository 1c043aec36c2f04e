#include "conclave/recipes/partitions.hpp"

#include <algorithm>

#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/partitions.hpp"
#include "hold_access.hpp"

namespace conclave::recipes {
namespace {

/// `parts` is sorted.
Result<void> check_parts(const std::vector<std::string>& parts, const PartitionOptions& options) {
  if (options.ttl < std::chrono::seconds(2)) return fail(Errc::invalid_argument, "the TTL must be at least 2s");
  return core::check_parts(parts);
}

std::vector<PartitionOwner> owners_in(const core::PartitionKeys& keys, core::Listing listing) {
  const core::KeyMap all(std::move(listing.kvs));
  const core::PartitionState state(keys, all);
  std::vector<PartitionOwner> owners;
  std::map<LeaseId, std::size_t> positions;
  for (const KeyValue* member : state.members) {
    positions.emplace(member->lease, owners.size());
    owners.push_back({holders_of({core::seat_of(*member)}).front(), {}});
  }
  for (const auto& [part, kv] : state.owners) {
    const auto [position, is_leaving] = positions.emplace(kv->lease, owners.size());
    if (is_leaving) owners.emplace_back().member.lease = kv->lease;
    owners[position->second].parts.push_back(part);
  }
  return owners;
}

core::Task<Result<bool>> await_stop(std::shared_ptr<ClientLoop> loop, std::stop_token stop, core::Call call) {
  if (stop.stop_requested()) co_return true;
  core::Waiting waiting(*loop, call);
  const auto stopped = std::make_shared<core::Signal>();
  const core::Subscription on_stop = stopped->on_raise([promise = waiting.promise()] { promise->set(true); });
  const StopBridge bridge(stop, loop, stopped);
  Result<bool> result = co_await waiting.wait();
  co_return loop->is_closed() ? Result<bool>(true) : result;
}

}  // namespace

void Part::wait_stop(std::function<void(Result<void>)> done, Wait wait) {
  if (token().is_zero()) return done(fail(Errc::invalid_argument, "the part handle is empty"));
  const auto& loop = HoldAccess::loop_of(hold_);
  run_to_end(
      loop, wait, [loop, stop = stop_](core::Call call) { return await_stop(loop, stop, std::move(call)); }, std::move(done));
}

Result<void> Part::wait_stop(Wait wait) {
  if (token().is_zero()) return fail(Errc::invalid_argument, "the part handle is empty");
  return blocking<void>(*HoldAccess::loop_of(hold_), [&](auto done) { wait_stop(std::move(done), wait); });
}

struct Partitions::State {
  State(Client& client, const std::string& name, std::vector<std::string> parts, const PartitionOptions& options)
      : base(client.loop()->recipe_loop()),
        valid_name(core::check_name(name)),
        keys{core::directory_of(core::kind::partition, name)} {
    std::ranges::sort(parts);
    valid = valid_name ? check_parts(parts, options) : valid_name;
    const core::KeeperOptions keeper{options.ttl, options.owner.empty() ? default_owner() : options.owner};
    member = std::make_shared<core::PartitionMember>(
        base.hub, core::PartitionRequest{keys, std::move(parts), keeper, options.note, client::clamp_span(options.release_timeout),
                                         options.member_id});
  }
  ~State() {
    base.loop->post([member = std::move(member)] { member->stop(); });
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  Base base;
  Result<void> valid_name, valid;
  core::PartitionKeys keys;
  core::PartitionMember::Self member;
};

Partitions::Partitions(Client& client, std::string name, std::vector<std::string> parts, PartitionOptions options)
    : state_(std::make_unique<State>(client, name, std::move(parts), options)) {}
Partitions::Partitions(Partitions&&) noexcept = default;
Partitions& Partitions::operator=(Partitions&&) noexcept = default;
Partitions::~Partitions() = default;

void Partitions::next(std::function<void(Acquired<Part>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  const auto make = [member = state_->member](core::Call call) { return core::PartitionMember::next(member, std::move(call)); };
  const auto to_part = [loop = state_->base.loop](core::AssignedPart part) {
    Hold hold = HoldAccess::make(loop, std::move(part.place), false);
    std::stop_token stop = HoldAccess::follow(hold, part.stop);
    return Part(std::move(part.name), std::move(hold), std::move(stop));
  };
  run_to_acquire<core::AssignedPart>(state_->base.loop, wait, make, std::move(done), to_part);
}

Acquired<Part> Partitions::next(Wait wait) {
  return blocking<Part>(*state_->base.loop, [&](auto done) { next(std::move(done), wait); });
}

void Partitions::leave(std::function<void(Result<void>)> done, Wait wait) {
  const auto make = [member = state_->member](core::Call call) { return core::PartitionMember::leave(member, std::move(call)); };
  run_to_end(state_->base.loop, wait, make, std::move(done));
}

Result<void> Partitions::leave(Wait wait) {
  return blocking<void>(*state_->base.loop, [&](auto done) { leave(std::move(done), wait); });
}

void Partitions::status(std::function<void(Result<std::vector<PartitionOwner>>)> done, Wait wait) {
  if (!state_->valid_name) return done(fail(state_->valid_name.error()));
  const auto make = [hub = state_->base.hub, keys = state_->keys](core::Call call) {
    return core::list_prefix(hub->store(), keys.directory, std::move(call));
  };
  run_and_convert<core::Listing>(state_->base.loop, wait, make, std::move(done),
                                 [keys = state_->keys](core::Listing listing) { return owners_in(keys, std::move(listing)); });
}

Result<std::vector<PartitionOwner>> Partitions::status(Wait wait) {
  return blocking<std::vector<PartitionOwner>>(*state_->base.loop, [&](auto done) { status(std::move(done), wait); });
}

}  // namespace conclave::recipes
