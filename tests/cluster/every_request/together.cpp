#include "together.hpp"

#include <utility>

namespace conclave::test {

using Clock = std::chrono::steady_clock;

struct Together::Pending {
  std::string verb;
  Clock::time_point since;
  bool ended = false;
};

std::shared_ptr<Together::Pending> Together::begin(const std::string& verb) {
  const std::lock_guard lock(mutex_);
  ++open_;
  return pending_.emplace_back(std::make_shared<Pending>(Pending{verb, Clock::now(), false}));
}

void Together::end(Pending& pending, const std::string& error) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(pending.ended, true)) return;
  tally_.add(pending.verb, Clock::now() - pending.since, error);
  if (--open_ == 0) ended_.notify_all();
}

void Together::ask(const std::string& verb, Request request, Check check) {
  client_.execute(std::move(request), std::nullopt, [this, pending = begin(verb), check = std::move(check)](Result<Reply> reply) {
    if (!reply) return end(*pending, reply.error().message());
    if (std::holds_alternative<AppliedEarlier>(reply->body)) return end(*pending, "outcome forgotten");
    end(*pending, check(*reply));
  });
}

void Together::watch(const std::string& key, Revision revision) {
  WatchOptions options;
  options.keys = Keys::one(key);
  options.from = revision;
  watches_.push_back(client_.watch(std::move(options), [this, pending = begin("watch"), revision](const WatchNotice& notice) {
    if (const auto* ended = std::get_if<WatchEnded>(&notice)) end(*pending, ended->reason.message());
    if (const auto* events = std::get_if<WatchEvents>(&notice))
      end(*pending, events->revision == revision ? "" : "begins with another revision");
  }));
}

void Together::queue_up(const std::string& prefix) {
  PutOp place;
  place.key = prefix;
  place.sequence = true;
  const auto taken = begin("queue up");
  watches_.push_back(client_.queue_up(
      Write{std::move(place), {}}, {prefix, {}, 1}, std::nullopt,
      [this, taken](const Result<Reply>& reply) { end(*taken, reply ? "" : reply.error().message()); },
      [this, pending = begin("turn")](const WatchNotice& notice) {
        const auto* fired = std::get_if<TurnFired>(&notice);
        const auto* ended = std::get_if<WatchEnded>(&notice);
        if (fired != nullptr) end(*pending, fired->gone ? "the place is gone" : "");
        if (ended != nullptr) end(*pending, ended->reason.message());
      }));
}

void Together::wait(std::chrono::milliseconds patience) {
  std::unique_lock lock(mutex_);
  const bool all = ended_.wait_for(lock, patience, [this] { return open_ == 0; });
  lock.unlock();
  if (!all)
    for (const auto& pending : pending_) end(*pending, "no answer");
  watches_.clear();
}

}  // namespace conclave::test
