#include "completion_queue.hpp"

#include <poll.h>
#include <semaphore.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>

namespace conclave::c {
namespace {

static_assert(sizeof(void*) != 8 || sizeof(conclave_completion) == 64, "part of the binary interface");

constexpr std::size_t backlog_max = 1024;

}  // namespace

/// A thread in wait(). It uses a semaphore because a signal handler does not end the wait for a condition variable.
class CompletionQueue::Waiter {
 public:
  Waiter() { sem_init(&semaphore_, 0, 0); }
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  ~Waiter() { sem_destroy(&semaphore_); }

  void wake() { sem_post(&semaphore_); }
  void sleep(std::chrono::milliseconds timeout) {
    timespec until{};
    clock_gettime(CLOCK_MONOTONIC, &until);
    const std::int64_t nanos = until.tv_nsec + timeout.count() % 1000 * 1'000'000;
    until.tv_sec += static_cast<std::time_t>(timeout.count() / 1000 + nanos / 1'000'000'000);
    until.tv_nsec = static_cast<decltype(until.tv_nsec)>(nanos % 1'000'000'000);
    sem_clockwait(&semaphore_, CLOCK_MONOTONIC, &until);
  }

 private:
  sem_t semaphore_{};
};

CompletionQueue::~CompletionQueue() { ::close(descriptor_); }

std::stop_token CompletionQueue::open(conclave_tag tag, TagUse use, TagHooks hooks, const std::stop_token& also_stopped_by) {
  const std::lock_guard lock(mutex_);
  if (closed_) {
    std::stop_source stopped;
    stopped.request_stop();
    return stopped.get_token();
  }
  const auto [found, is_new] = tags_.try_emplace(tag);
  Tag& opened = found->second;
  if (is_new) {
    opened.use = use;
    opened.hooks = std::move(hooks);
    if (also_stopped_by.stop_possible())
      opened.stopped_by_thread.emplace(also_stopped_by, [source = opened.stop]() mutable { source.request_stop(); });
  }
  return opened.stop.get_token();
}

void CompletionQueue::append(Tag& tag, Completion& completion, std::list<Completion>& replaced) {
  const conclave_completion_kind kind = completion.fields.kind;
  if (tag.backlog.size() > (kind == CONCLAVE_COMPLETION_INSTANCES ? 1 : backlog_max)) {
    const auto current = std::prev(tag.backlog.rend());
    const auto newest = std::find_if(tag.backlog.rbegin(), current, [&](const Completion& one) { return one.fields.kind == kind; });
    if (newest != current) {
      if (newest->payload && completion.payload && newest->payload->merge(*completion.payload))
        std::swap(newest->payload, completion.payload);
      completion.fields.skipped = std::max(newest->fields.skipped, newest->fields.skipped + 1);
      replaced.splice(replaced.end(), tag.backlog, std::prev(newest.base()));
    }
  }
  tag.backlog.push_back(std::move(completion));
}

void CompletionQueue::deliver(conclave_tag tag, Completion completion) {
  std::list<Completion> replaced;
  Waiters waiters;
  {
    const std::lock_guard lock(mutex_);
    const auto found = tags_.find(tag);
    if (found == tags_.end() || found->second.ended) return;
    Tag& to = found->second;
    completion.fields.tag = tag;
    if (to.use != TagUse::stream) completion.fields.last = true;
    to.ended = completion.fields.last;
    append(to, completion, replaced);
    if (to.backlog.size() > 1) return;
    waiters.swap(to.waiters);
    if (waiters.empty()) announce(tag, to);
  }
  for (const auto& waiter : waiters) waiter->wake();
}

void CompletionQueue::announce(conclave_tag number, Tag& tag) {
  tag.place = ready_.insert(ready_.end(), number);
  update_descriptor();
}

void CompletionQueue::withdraw(Tag& tag) {
  if (tag.place) ready_.erase(*tag.place);
  tag.place.reset();
}

void CompletionQueue::update_descriptor() {
  const bool wanted = polled_ && (closed_ || !ready_.empty());
  if (wanted == readable_) return;
  readable_ = wanted;
  eventfd_t count = 0;
  wanted ? eventfd_write(descriptor_, 1) : eventfd_read(descriptor_, &count);
}

conclave_completion CompletionQueue::give(Tags::iterator tag, Tags::node_type& closed) {
  Tag& from = tag->second;
  withdraw(from);
  Completion& current = from.backlog.front();
  conclave_completion& fields = current.fields;
  if (fields.index == 0) {
    if (current.payload) current.payload->describe(fields);
    fields.index = ++from.given;
    if (fields.code != CONCLAVE_OK || fields.kind == CONCLAVE_COMPLETION_NEWS) fields.message = current.message.c_str();
    fields.closed = from.use != TagUse::stream && !current.payload && fields.message == nullptr;
    if (fields.kind == CONCLAVE_COMPLETION_COMPUTE || fields.kind == CONCLAVE_COMPLETION_TERM) from.awaits_answer = true;
  }
  if (fields.closed) closed = tags_.extract(tag);
  return fields;
}

int CompletionQueue::descriptor() {
  const std::lock_guard lock(mutex_);
  polled_ = true;
  update_descriptor();
  return descriptor_;
}

std::size_t CompletionQueue::open_tags() {
  const std::lock_guard lock(mutex_);
  return tags_.size();
}

int CompletionQueue::take(conclave_completion* to, int room, std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  std::vector<Tags::node_type> closed;
  while (true) {
    {
      const std::lock_guard lock(mutex_);
      closed.resize(std::min(ready_.size(), static_cast<std::size_t>(room)));
      int count = 0;
      for (Tags::node_type& node : closed) to[count++] = give(tags_.find(ready_.front()), node);
      if (count < room) to[count].tag = 0;
      if (timeout.count() > 0) polled_ = true;
      update_descriptor();
      if (closed_) return -1;
      if (count > 0 || timeout.count() == 0) return count;
    }
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    pollfd polled{descriptor_, POLLIN, 0};
    if (left.count() <= 0 || poll(&polled, 1, static_cast<int>(left.count())) <= 0) return 0;
  }
}

void CompletionQueue::mark_seen(conclave_tag tag, std::uint64_t seen) {
  std::list<Completion> gone;
  std::function<void()> on_all_seen;
  {
    const std::lock_guard lock(mutex_);
    const auto found = tags_.find(tag);
    if (found == tags_.end() || found->second.backlog.empty()) return;
    Tag& of = found->second;
    const std::uint64_t index = of.backlog.front().fields.index;
    if (index == 0 || index > seen) return;
    gone.splice(gone.end(), of.backlog, of.backlog.begin());
    if (!of.backlog.empty())
      announce(tag, of);
    else if (!of.ended)
      on_all_seen = of.hooks.on_all_seen;
  }
  if (on_all_seen) on_all_seen();
}

conclave_code CompletionQueue::wait(conclave_tag tag, std::chrono::milliseconds timeout, conclave_completion* to) {
  Tags::node_type closed;
  std::shared_ptr<Waiter> waiter;
  while (true) {
    {
      const std::lock_guard lock(mutex_);
      const auto found = tags_.find(tag);
      if (found == tags_.end()) return CONCLAVE_SHUTTING_DOWN;
      Tag& of = found->second;
      std::erase(of.waiters, waiter);
      if (!of.backlog.empty()) {
        if (to != nullptr) *to = give(found, closed);
        return CONCLAVE_OK;
      }
      if (of.ended) return CONCLAVE_SHUTTING_DOWN;
      if (waiter || to == nullptr || timeout.count() == 0) return CONCLAVE_TIMEOUT;
      waiter = of.waiters.emplace_back(std::make_shared<Waiter>());
    }
    waiter->sleep(timeout);
  }
}

void* CompletionQueue::claim(conclave_tag tag, std::size_t position) {
  const std::lock_guard lock(mutex_);
  const auto found = tags_.find(tag);
  if (found == tags_.end() || found->second.backlog.empty()) return nullptr;
  const Completion& current = found->second.backlog.front();
  return current.payload && current.fields.index != 0 ? current.payload->claim(position) : nullptr;
}

void CompletionQueue::answer(conclave_tag tag, std::vector<Op> changes) {
  decltype(TagHooks::on_answer) on_answer;
  {
    const std::lock_guard lock(mutex_);
    const auto found = tags_.find(tag);
    if (found != tags_.end() && std::exchange(found->second.awaits_answer, false)) on_answer = found->second.hooks.on_answer;
  }
  if (on_answer) on_answer(std::move(changes));
}

void CompletionQueue::cancel(conclave_tag tag) {
  std::stop_source stop(std::nostopstate);
  {
    const std::lock_guard lock(mutex_);
    if (const auto found = tags_.find(tag); found != tags_.end()) stop = found->second.stop;
  }
  stop.request_stop();
}

void CompletionQueue::end(Tag& tag) {
  if (tag.use != TagUse::lease_opening) tag.stop.request_stop();
  if (tag.hooks.on_answer) tag.hooks.on_answer(fail(Errc::cancelled, "the tag was abandoned"));
  for (const auto& waiter : tag.waiters) waiter->wake();
}

void CompletionQueue::abandon(conclave_tag tag) {
  Tags::node_type node;
  {
    const std::lock_guard lock(mutex_);
    node = tags_.extract(tag);
    if (node.empty()) return;
    withdraw(node.mapped());
  }
  end(node.mapped());
}

void CompletionQueue::close() {
  Tags abandoned;
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    abandoned.swap(tags_);
    ready_.clear();
    update_descriptor();
  }
  for (auto& [number, tag] : abandoned) end(tag);
}

}  // namespace conclave::c
