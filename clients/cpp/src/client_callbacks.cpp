// How a client's results and notices reach the program's callbacks.
#include <utility>

#include "client_impl.hpp"

namespace conclave {
namespace {

/// Beyond this, watches pause, and their events wait in the servers' history.
constexpr std::size_t watch_backlog_bytes_max = std::size_t{16} << 20U;

std::size_t bytes_of(const WatchNotice& notice) {
  std::size_t bytes = 256;
  if (const auto* revision = std::get_if<WatchEvents>(&notice))
    for (const Event& event : revision->events)
      bytes += sizeof event + event.kv.key.size() + event.kv.value.size() + (event.previous ? event.previous->value.size() : 0);
  return bytes;
}

}  // namespace

void Client::Impl::call_back(Work callback) {
  ++callbacks_waiting;
  runner.turns.call_back([self = shared_from_this(), callback = std::move(callback)]() mutable {
    std::exchange(callback, nullptr)();
    const milliseconds blocked = self->runner.turns.blocked_for();
    // Not twice in a row, or a slow on_news would be told of itself forever.
    if (!std::exchange(self->has_warned, blocked.count() != 0) && self->has_warned)
      self->warn("a callback blocked for " + std::to_string(blocked.count() / 1000) + " s, and all other callbacks waited for it");
    --self->callbacks_waiting;
  });
}

void Client::Impl::run_in_turn(const std::function<void()>& work) {
  const auto run = [this, &work] {
    const client::LoopRunner::Lock lock(runner.turns);
    work();
  };
  if (runner.is_this_thread()) return run();
  const auto done = std::make_shared<std::promise<void>>();
  asio::post(runner.io, [this, run, done] {
    const auto finish = [run, done] {
      run();
      done->set_value();
    };
    runner.turns.is_delivering() ? runner.turns.call_back(finish) : finish();
  });
  done->get_future().wait();
}

void Client::Impl::tell_news(const ClientNews& news) {
  if (on_news) on_news(news);
}

void Client::Impl::warn(const std::string& text) { tell_news({ClientNews::Kind::warning, text}); }

void Client::Impl::tell_watches(client::WatchTold& told) {
  const auto notice = std::make_shared<const WatchNotice>(std::move(told.notice));
  const bool is_full = watch_backlog_bytes >= watch_backlog_bytes_max;
  std::vector<std::shared_ptr<WatchEntry>> queued;
  queued.reserve(told.watches.size());
  for (const client::LocalWatchId watch : told.watches) {
    const auto found = watches.find(watch);  // each anew: a handler may end watches
    if (found == watches.end()) continue;
    std::shared_ptr<WatchEntry> entry = found->second;
    if (entry->delivery == WatchEntry::Delivery::in_loop) {
      entry->handler(*notice);
      continue;
    }
    queued.push_back(std::move(entry));
    if (is_full && paused_watches.insert(watch).second) core->pause_watch(watch);
  }
  if (queued.empty()) return;
  const std::size_t bytes = bytes_of(*notice) + queued.size() * sizeof queued.front();
  watch_backlog_bytes += bytes;
  if (is_full) has_paused_watches = true;
  call_back([this, notice, queued = std::move(queued), bytes] {
    for (const auto& entry : queued)
      if (!entry->is_ended) entry->gate.pass([&] { entry->handler(*notice); });
    if ((watch_backlog_bytes -= bytes) <= watch_backlog_bytes_max / 2 && has_paused_watches) resume_watches();
  });
}

void Client::Impl::resume_watches() {
  const client::LoopRunner::Lock lock(runner.turns);
  has_paused_watches = false;
  for (const client::LocalWatchId watch : std::exchange(paused_watches, {})) core->resume_watch(watch);
  pump_later();
}

}  // namespace conclave
