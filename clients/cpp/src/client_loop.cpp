#include <utility>

#include "client_impl.hpp"

namespace conclave {

bool Client::Impl::post(Work task) {
  if (runner.forks.in_child()) {
    ForkDetector::keep(std::make_shared<Work>(std::move(task)));
    return false;
  }
  std::unique_lock lock(inbox_mutex);
  if (refusing && !ended) {
    refused.push_back(std::move(task));
    return false;
  }
  if (refusing) {
    lock.unlock();
    const auto self = shared_from_this();  // the task may hold the last other reference
    const std::lock_guard turn(ended_mutex);
    task = nullptr;
    return false;
  }
  asio::post(runner.io, [self = shared_from_this(), task = std::move(task)] {
    task();
    self->pump();
  });
  return true;
}

bool Client::Impl::is_this_thread() const { return !is_closed() && runner.is_this_thread(); }

Error Client::Impl::why_closed() const {
  if (runner.forks.in_child()) return {Errc::shutting_down, made_by_parent};
  return {Errc::shutting_down, "the client is closed"};
}

std::optional<Error> Client::Impl::why_not_wait() const {
  if (runner.forks.in_child()) return why_closed();
  if (runner.is_this_thread()) return Error{Errc::invalid_argument, blocking_in_callback};
  return std::nullopt;
}

client::OperationId Client::Impl::submit(Request request, Instant deadline, Callback done) {
  const client::LoopRunner::Lock lock(runner.turns);
  // Of several guards any may have failed, and a read may be answered by a member that lags.
  if (const auto* write = std::get_if<Write>(&request); write != nullptr && write->guards.size() == 1) {
    done = [this, guard = write->guards.front(), done = std::move(done)](Result<Reply> reply) {
      if (!reply && reply.error().code == Errc::fenced) {
        if (on_fenced) on_fenced(guard);
        program_loop.tell_fenced(guard);
      }
      done(std::move(reply));
    };
  }
  const client::OperationId id = core->submit(std::move(request), deadline, now());
  waiting.emplace(id, std::move(done));
  pump_later();
  return id;
}

void Client::Impl::cancel(client::OperationId operation) {
  const client::LoopRunner::Lock lock(runner.turns);
  core->cancel(operation);
  pump_later();
}

client::LocalWatchId Client::Impl::watch(WatchOptions watch_options, Notice notice) {
  const client::LoopRunner::Lock lock(runner.turns);
  const client::LocalWatchId id = core->watch(std::move(watch_options), now());
  watches[id] = std::make_shared<WatchEntry>(std::move(notice));
  pump_later();
  return id;
}

client::LocalWatchId Client::Impl::watch_turn(TurnOptions turn, Notice notice) {
  const client::LoopRunner::Lock lock(runner.turns);
  const client::LocalWatchId id = core->watch_turn(std::move(turn), now());
  watches[id] = std::make_shared<WatchEntry>(std::move(notice));
  pump_later();
  return id;
}

client::QueuedUp Client::Impl::queue_up(Write place, Instant deadline, Callback done, TurnOptions turn, Notice notice) {
  const client::LoopRunner::Lock lock(runner.turns);
  const client::QueuedUp both = core->queue_up(std::move(place), deadline, std::move(turn), now());
  waiting.emplace(both.place, std::move(done));
  watches[both.turn] = std::make_shared<WatchEntry>(std::move(notice));
  pump_later();
  return both;
}

void Client::Impl::unwatch(client::LocalWatchId id) {
  const client::LoopRunner::Lock lock(runner.turns);
  if (const auto entry = watches.extract(id)) entry.mapped()->is_ended = true;
  core->unwatch(id);
  pump_later();
}

void Client::Impl::keep_alive(LeaseId lease, milliseconds ttl, Instant granted_at, std::shared_ptr<client::LeaseObserver> observer) {
  const client::LoopRunner::Lock lock(runner.turns);
  core->keep_alive(lease, ttl, granted_at);
  kept[lease] = std::move(observer);
  refresh_kept();
  pump_later();
}

void Client::Impl::forget_lease(LeaseId lease) {
  const client::LoopRunner::Lock lock(runner.turns);
  kept.erase(lease);
  core->forget_lease(lease);
}

void Client::Impl::refresh_kept() {
  for (const LeaseId lease : core->take_extended_leases()) {
    const auto mine = kept.find(lease);
    if (mine == kept.end()) continue;
    const auto deadline = core->lease_deadline(lease);
    const auto health = core->lease_health(lease, now());
    if (deadline && health && *health != client::LeaseHealth::lost) mine->second->on_deadline(*deadline);
  }
}

client::TimerId Client::Impl::call_at(Instant when, Work task) {
  const client::LoopRunner::Lock lock(runner.turns);
  const client::TimerId id(++calls_made);
  calls.emplace(std::pair(when, id), std::move(task));
  call_times.emplace(id, when);
  pump_later();
  return id;
}

void Client::Impl::cancel_timer(client::TimerId id) {
  const client::LoopRunner::Lock lock(runner.turns);
  const auto found = call_times.find(id);
  if (found == call_times.end()) return;
  calls.erase({found->second, id});
  call_times.erase(found);
}

void Client::Impl::on_close(Work task) {
  const client::LoopRunner::Lock lock(runner.turns);
  closers.push_back(std::move(task));
}

void Client::Impl::delay_close(std::function<bool()> busy) {
  const client::LoopRunner::Lock lock(runner.turns);
  close_delays.push_back(std::move(busy));
}

std::string Client::Impl::trouble() const {
  const client::LoopRunner::Lock lock(runner.turns);
  return core->last_link_error();
}

bool Client::Impl::ring_due() {
  const Instant at = now();
  bool rang = false;
  while (!calls.empty() && (closed || calls.begin()->first.first <= at)) {
    const auto due = calls.extract(calls.begin());
    call_times.erase(due.key().second);
    due.mapped()();
    rang = true;
  }
  return rang;
}

std::shared_ptr<void> Client::Impl::attachment(const std::function<std::shared_ptr<void>(ClientLoop&)>& make) {
  if (runner.forks.in_child()) return make(*this);
  const std::lock_guard lock(attach_mutex);
  if (!attached) attached = make(*this);
  return attached;
}

}  // namespace conclave
