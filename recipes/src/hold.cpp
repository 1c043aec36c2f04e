#include "conclave/recipes/hold.hpp"

#include <utility>

#include "conclave/callback_gate.hpp"
#include "conclave/recipes/own/shared_hold.hpp"
#include "hold_access.hpp"

namespace conclave::recipes {

struct Hold::State {
  std::shared_ptr<ClientLoop> loop;
  core::PlacePtr place;
  CallbackGate gate;
  /// On the client's thread alone.
  std::shared_ptr<std::vector<core::Subscription>> told = std::make_shared<std::vector<core::Subscription>>();
  std::once_flag follows;
  std::shared_ptr<LossStop> stop;
  std::optional<std::stop_callback<std::function<void()>>> followed;
};

Hold::Hold(std::unique_ptr<State> state) : state_(std::move(state)) {}
Hold::Hold() = default;
Hold::Hold(Hold&&) noexcept = default;
Hold& Hold::operator=(Hold&& other) noexcept {
  if (this != &other) {
    const Hold old(std::move(*this));
    state_ = std::move(other.state_);
  }
  return *this;
}

/// The last reference is let go of on the client's thread, where the place is left; if that has ended there is nothing to be left.
Hold::~Hold() {
  if (!state_) return;
  state_->gate.close();
  const auto loop = state_->loop;
  loop->post([state = std::shared_ptr<State>(std::move(state_))] {
    state->told->clear();
    state->place.reset();
  });
}

bool Hold::is_held() const { return state_ && !state_->loop->is_closed() && state_->place->is_kept(); }

std::chrono::milliseconds Hold::certain_for() const {
  if (!is_held()) return std::chrono::milliseconds::zero();
  const auto left = std::chrono::floor<std::chrono::milliseconds>(state_->place->lease()->until() - state_->loop->now());
  return std::max(left, std::chrono::milliseconds::zero());
}

const Guard& Hold::guard() const {
  static const Guard none;
  return state_ ? state_->place->guard() : none;
}
Revision Hold::token() const { return guard().create_revision; }
const std::string& Hold::key() const { return guard().key; }

void Hold::on_lost(std::function<void()> handler) {
  if (!state_) return;
  state_->loop->post([place = state_->place, told = state_->told, handler = state_->gate.queued(*state_->loop, std::move(handler))] {
    if (place->lost().raised()) return handler();
    told->push_back(place->lost().on_raise(handler));
  });
}

void Hold::on_jeopardy(std::function<void()> handler) {
  if (!state_) return;
  state_->loop->post([place = state_->place, told = state_->told, handler = state_->gate.queued(*state_->loop, std::move(handler))] {
    told->push_back(place->lease()->on_health([handler](client::LeaseHealth health) {
      if (health == client::LeaseHealth::jeopardy) handler();
    }));
  });
}

void wait_for_loss(const std::shared_ptr<ClientLoop>& loop, core::PlacePtr place, std::function<void(Result<void>)> done,
                   const Wait& wait) {
  run_to_end(
      loop, wait, [place = std::move(place)](core::Call call) { return core::Place::await_loss(place, std::move(call)); },
      std::move(done));
}

std::stop_token stop_token_of(const std::shared_ptr<ClientLoop>& loop, const core::PlacePtr& place, std::once_flag& once,
                              std::shared_ptr<LossStop>& stop) {
  std::call_once(once, [&] {
    stop = std::make_shared<LossStop>();
    const auto make = [place](core::Call call) { return core::Place::await_loss(place, std::move(call)); };
    if (!start_in_loop<bool>(loop, {}, make, [loop = loop.get(), stop](const Result<bool>&) { stop->request(*loop); })) stop->request_here();
  });
  if (loop->is_closed() || !place->is_kept()) stop->request_here();
  return stop->token();
}

std::stop_token Hold::stop_token() const {
  if (state_) return stop_token_of(state_->loop, state_->place, state_->follows, state_->stop);
  std::stop_source stopped;
  stopped.request_stop();
  return stopped.get_token();
}

void Hold::wait_lost(std::function<void(Result<void>)> done, Wait wait) {
  if (!state_) return done(fail(Errc::invalid_argument, "the handle is empty"));
  wait_for_loss(state_->loop, state_->place, std::move(done), wait);
}
Result<void> Hold::wait_lost(Wait wait) {
  if (!state_) return fail(Errc::invalid_argument, "the handle is empty");
  return blocking<void>(*state_->loop, [&](auto done) { wait_lost(std::move(done), wait); });
}

void Hold::release(std::function<void(Result<void>)> done, Wait wait) { give_back(std::move(done), std::move(wait), {}); }

void Hold::release_guarded(std::function<void(Result<void>)> done, Wait wait) {
  give_back(std::move(done), std::move(wait), state_ ? std::vector{guard()} : std::vector<Guard>());
}

void Hold::give_back(std::function<void(Result<void>)> done, Wait wait, std::vector<Guard> guards) {
  if (!state_) return done(Result<void>{});
  const auto loop = state_->loop;
  const auto place = state_->place;
  place->stop_keeping();
  state_->gate.close();
  run_to_end(
      loop, wait,
      [place, told = state_->told, guards = std::move(guards)](core::Call call) {
        told->clear();
        return core::Place::leave(place, std::move(call), guards);
      },
      std::move(done));
}

Result<void> Hold::release(Wait wait) {
  if (!state_) return {};
  state_->place->stop_keeping();
  return blocking<void>(*state_->loop, [&](auto done) { release(std::move(done), wait); });
}

Hold HoldAccess::make(std::shared_ptr<ClientLoop> loop, core::PlacePtr place, bool watch_key) {
  if (watch_key) place->watch_key();
  auto state = std::make_unique<Hold::State>();
  state->loop = std::move(loop);
  state->place = std::move(place);
  return Hold(std::move(state));
}

Hold shared_hold(std::shared_ptr<ClientLoop> loop, core::PlacePtr place) {
  return HoldAccess::make(std::move(loop), std::move(place), false);
}

std::stop_token HoldAccess::follow(Hold& hold, const std::stop_token& stop) {
  Hold::State& state = *hold.state_;
  const auto own = std::make_shared<LossStop>();
  if (stop.stop_requested()) own->request_here();  // it has no callbacks yet
  state.followed.emplace(stop, [loop = state.loop.get(), own] { own->request(*loop); });
  return own->token();
}

const core::PlacePtr& HoldAccess::place_of(const Hold& hold) { return hold.state_->place; }

const std::shared_ptr<ClientLoop>& HoldAccess::loop_of(const Hold& hold) { return hold.state_->loop; }

std::vector<Holder> holders_of(const std::vector<core::Seat>& seats) {
  std::vector<Holder> holders;
  for (const core::Seat& seat : seats) {
    const std::chrono::system_clock::time_point since(std::chrono::milliseconds(seat.record.at_millis));
    holders.push_back({seat.key, seat.token, seat.lease, seat.record.owner, seat.record.note, since, seat.record.weight});
  }
  return holders;
}

}  // namespace conclave::recipes
