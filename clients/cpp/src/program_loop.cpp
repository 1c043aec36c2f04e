#include "program_loop.hpp"

#include <utility>

#include "client_impl.hpp"

namespace conclave {

using Delivery = Client::Impl::WatchEntry::Delivery;

ClientLoop& ProgramLoop::recipes() const { return client_; }

std::shared_ptr<void> ProgramLoop::attachment(const std::function<std::shared_ptr<void>(ClientLoop&)>& make) {
  if (client_.runner.forks.in_child()) return make(*this);
  const std::lock_guard lock(attach_mutex_);
  if (!attached_) attached_ = make(*this);
  return attached_;
}

void ProgramLoop::tell_fenced(const Guard& guard) {
  if (const std::lock_guard lock(attach_mutex_); !attached_) return;
  call_back([this, guard] {
    if (on_fenced) on_fenced(guard);
  });
}

ClientLoop::Callback ProgramLoop::deferred(Callback done) {
  return [this, done = std::move(done)](Result<Reply> reply) mutable {
    call_back([done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); });
  };
}

bool ProgramLoop::post(Work work) {
  return client_.post([this, work = std::move(work)]() mutable { call_back(std::move(work)); });
}

client::OperationId ProgramLoop::submit(Request request, Instant deadline, Callback done) {
  return client_.submit(std::move(request), deadline, deferred(std::move(done)));
}

void ProgramLoop::submit_within(Request&& request, std::optional<milliseconds> timeout, Callback&& done,
                                const std::stop_token& stop) {
  client_.submit_within(std::move(request), timeout, deferred(std::move(done)), stop);
}

client::LocalWatchId ProgramLoop::watch(WatchOptions options, Notice notice) {
  const client::LoopRunner::Lock lock(client_.runner.turns);
  const client::LocalWatchId id = client_.watch(std::move(options), std::move(notice));
  client_.watches.at(id)->delivery = Delivery::callback;
  return id;
}

client::LocalWatchId ProgramLoop::watch_turn(TurnOptions options, Notice notice) {
  const client::LoopRunner::Lock lock(client_.runner.turns);
  const client::LocalWatchId id = client_.watch_turn(std::move(options), std::move(notice));
  client_.watches.at(id)->delivery = Delivery::callback;
  return id;
}

client::QueuedUp ProgramLoop::queue_up(Write place, Instant deadline, Callback done, TurnOptions turn, Notice notice) {
  const client::LoopRunner::Lock lock(client_.runner.turns);
  const client::QueuedUp both =
      client_.queue_up(std::move(place), deadline, deferred(std::move(done)), std::move(turn), std::move(notice));
  client_.watches.at(both.turn)->delivery = Delivery::callback;
  return both;
}

void ProgramLoop::keep_alive(LeaseId lease, milliseconds ttl, Instant granted_at, std::shared_ptr<client::LeaseObserver> observer) {
  const client::LoopRunner::Lock lock(client_.runner.turns);
  const auto is_kept = [this, lease] {
    const client::LoopRunner::Lock held(client_.runner.turns);
    return client_.kept.contains(lease);
  };
  const std::function<void(Instant)> on_deadline = [is_kept, observer](Instant until) {
    if (is_kept()) observer->on_deadline(until);
  };
  const std::function<void(client::LeaseHealth)> on_health = [is_kept, observer](client::LeaseHealth health) {
    if (is_kept()) observer->on_health(health);
  };
  // The first deadline is told within this call, so that the lease counts as alive at once.
  client_.keep_alive(lease, ttl, granted_at, observer);
  const CallbackGate gate;
  client_.kept[lease] = std::make_shared<client::LeaseObserver>(
      client::LeaseObserver{gate.queued(client_, on_deadline), gate.queued(client_, on_health)});
}

client::TimerId ProgramLoop::call_at(Instant when, Work work) {
  const client::LoopRunner::Lock lock(client_.runner.turns);
  const auto id = std::make_shared<client::TimerId>();
  *id = client_.call_at(when, [this, id, work = std::move(work)]() mutable {
    call_back([this, id, work = std::move(work)] {
      if (timers_.erase(*id) != 0) work();
    });
  });
  timers_.insert(*id);
  return *id;
}

void ProgramLoop::cancel_timer(client::TimerId timer) {
  const client::LoopRunner::Lock lock(client_.runner.turns);
  timers_.erase(timer);
  client_.cancel_timer(timer);
}

}  // namespace conclave
