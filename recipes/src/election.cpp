#include "conclave/recipes/election.hpp"

#include "calling_thread.hpp"
#include "conclave/callback_gate.hpp"
#include "conclave/recipes_core/election.hpp"
#include "conclave/recipes_core/names.hpp"
#include "hold_access.hpp"

namespace conclave::recipes {
namespace {

std::optional<Leader> leader_of(const std::optional<core::Seat>& seat) {
  if (!seat) return std::nullopt;
  return Leader{seat->key, seat->token, seat->lease, seat->record.owner, seat->record.value.value_or(std::string())};
}

using Term = std::function<void(std::stop_token stop, const Guard& guard)>;

core::Task<Result<bool>> work_as_leader(std::shared_ptr<CallingThread> thread, const Term* work, Guard guard,
                                        std::shared_ptr<core::Signal> stop) {
  const LossStop source;
  const core::Subscription on_stop = stop->on_raise([&] { source.request(thread->loop()); });
  Result<bool> worked = co_await CallingThread::call<bool>(thread, [work, guard, token = source.token()] {
    (*work)(token, guard);
    return Result<bool>(true);
  });
  source.request(thread->loop());
  co_return worked;
}

core::Task<Result<std::optional<Leader>>> await_other_leader(core::Election election, std::optional<Leader> known, core::Call call) {
  const auto found = std::make_shared<std::optional<Leader>>();
  const auto stop = std::make_shared<core::Signal>();
  core::Waiting waiting(election.store(), call);
  election.observe(
      [promise = waiting.promise(), found, known](const Result<std::optional<core::Seat>>& seat) {
        if (!seat) return promise->set(fail(seat.error()));
        *found = leader_of(*seat);
        const bool same = *found && known ? (*found)->key == known->key && (*found)->value == known->value : !*found && !known;
        if (!same) promise->set(true);
      },
      stop);
  const Result<bool> changed = co_await waiting.wait();
  stop->raise();
  if (!changed) co_return fail(changed.error());
  co_return *found;
}

}  // namespace

struct Election::State {
  State(Client& client, const std::string& name, const ElectionOptions& options)
      : base(client.loop()->recipe_loop()),
        valid(core::check_name(name)),
        election(base.hub, {options.ttl, options.owner.empty() ? default_owner() : options.owner},
                 core::directory_of(core::kind::election, name), options.note) {}
  Base base;
  Result<void> valid;
  core::Election election;
};

Election::Election(Client& client, std::string name, ElectionOptions options)
    : state_(std::make_unique<State>(client, name, options)) {}
Election::Election(Election&&) noexcept = default;
Election& Election::operator=(Election&&) noexcept = default;
Election::~Election() = default;

void Election::campaign(std::string value, std::function<void(Acquired<Leadership>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_to_hold(
      state_->base.loop, wait,
      [election = state_->election, value = std::move(value)](core::Call call) {
        return election.campaign(value, std::move(call));
      },
      std::move(done));
}
Acquired<Leadership> Election::campaign(std::string value, Wait wait) {
  return blocking<Leadership>(*state_->base.loop, [&](auto done) { campaign(std::move(value), std::move(done), wait); });
}

Result<void> Election::run(const Work& work, const RunOptions& options) {
  if (!state_->valid) return state_->valid;
  if (!work) return fail(Errc::invalid_argument, "the leader's work is an empty function");
  const auto thread = std::make_shared<CallingThread>(state_->base.loop);
  Result<void> outcome;
  const Term term = [&](std::stop_token stop, const Guard& guard) { outcome = work(std::move(stop), guard); };
  const auto on_thread = [thread, &term](const core::PlacePtr& place, std::shared_ptr<core::Signal> stop) {
    return work_as_leader(thread, &term, place->guard(), std::move(stop));
  };
  const auto make = [election = state_->election, loop = core::LeaderLoop{options.value, on_thread, options.stop_in_jeopardy}](
                        core::Call call) { return core::lead(election, loop, std::move(call)); };
  const Result<bool> done = CallingThread::block_on<bool>(thread, {{}, options.stop}, make);
  if (!done && options.stop.stop_requested() && done.error().code == called_off) return {};
  return done ? outcome : fail(done.error());
}

void Election::next_leader(std::optional<Leader> known, std::function<void(Result<std::optional<Leader>>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  recipes::run<std::optional<Leader>>(
      state_->base.loop, wait,
      [election = state_->election, known = std::move(known)](core::Call call) {
        return await_other_leader(election, known, std::move(call));
      },
      std::move(done));
}
Result<std::optional<Leader>> Election::next_leader(std::optional<Leader> known, Wait wait) {
  return blocking<std::optional<Leader>>(*state_->base.loop, [&](auto done) { next_leader(std::move(known), std::move(done), wait); });
}

void Election::leader(std::function<void(Result<std::optional<Leader>>)> done, Wait wait) {
  if (!state_->valid) return done(fail(state_->valid.error()));
  run_and_convert<std::optional<core::Seat>>(
      state_->base.loop, wait, [election = state_->election](core::Call call) { return election.leader(std::move(call)); },
      std::move(done), leader_of);
}
Result<std::optional<Leader>> Election::leader(Wait wait) {
  return blocking<std::optional<Leader>>(*state_->base.loop, [&](auto done) { leader(std::move(done), wait); });
}

void Election::proclaim(std::function<void(Result<void>)> done, Guard leader, std::string value, Wait wait) {
  if (!state_->valid) return done(state_->valid);
  run_to_end(
      state_->base.loop, wait,
      [election = state_->election, leader = std::move(leader), value = std::move(value)](core::Call call) {
        return election.proclaim_as(leader, value, std::move(call));
      },
      std::move(done));
}
Result<void> Election::proclaim(Guard leader, std::string value, Wait wait) {
  return blocking<void>(*state_->base.loop,
                        [&](auto done) { proclaim(std::move(done), std::move(leader), std::move(value), wait); });
}

// --- Observation
// ------------------------------------------------------------------------------------------------------------------

struct Observation::State {
  std::shared_ptr<ClientLoop> loop;
  std::shared_ptr<core::Signal> stop = std::make_shared<core::Signal>();
  CallbackGate gate;
};

Observation::Observation() = default;
Observation::Observation(std::unique_ptr<State> state) : state_(std::move(state)) {}
Observation::Observation(Observation&&) noexcept = default;
Observation& Observation::operator=(Observation&& other) noexcept {
  if (this != &other) {
    const Observation old(std::move(*this));
    state_ = std::move(other.state_);
  }
  return *this;
}
Observation::~Observation() {
  if (!state_) return;
  state_->gate.close();
  state_->loop->post([stop = state_->stop] { stop->raise(); });
}

Observation Election::observe(OnLeader on_leader) {
  if (!state_->valid) {
    on_leader(fail(state_->valid.error()));
    return {};
  }
  auto state = std::make_unique<Observation::State>();
  state->loop = state_->base.loop;
  const auto told = [on_leader = state->gate.queued(*state->loop, std::move(on_leader))](const Result<std::optional<core::Seat>>& seat) {
    if (!seat) return on_leader(fail(seat.error()));
    on_leader(leader_of(*seat));
  };
  state_->base.loop->post([election = state_->election, told, stop = state->stop] { election.observe(told, stop); });
  return Observation(std::move(state));
}

// --- Leadership
// -------------------------------------------------------------------------------------------------------------------

void Leadership::proclaim(std::string value, std::function<void(Result<void>)> done, Wait wait) {
  if (!hold_.is_held()) return done(fail(lease_lost, "the leadership was lost"));
  const auto place = HoldAccess::place_of(hold_);
  run_to_end(
      HoldAccess::loop_of(hold_), wait,
      [place, value = std::move(value)](core::Call call) { return core::Election::proclaim(place, value, std::move(call)); },
      std::move(done));
}
Result<void> Leadership::proclaim(std::string value, Wait wait) {
  if (!hold_.is_held()) return fail(lease_lost, "the leadership was lost");
  return blocking<void>(*HoldAccess::loop_of(hold_), [&](auto done) { proclaim(std::move(value), std::move(done), wait); });
}

}  // namespace conclave::recipes
