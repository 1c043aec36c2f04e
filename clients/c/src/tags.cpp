#include "tags.hpp"

#include <pthread.h>
#include <sys/eventfd.h>

#include <atomic>
#include <cerrno>
#include <system_error>

#include "client.hpp"
#include "completion_queue.hpp"
#include "txn.hpp"

struct conclave_completions {
  conclave_tag first_tag = 0;
  std::shared_ptr<conclave::c::CompletionQueue> queue;
};

namespace conclave::c {
namespace {

constexpr bool pointers_carry_tags = sizeof(void*) >= sizeof(conclave_tag);

// A tag is a top bit that no pointer of a program has, the number of its queue, and a number below CONCLAVE_TAG_COUNT.
constexpr conclave_tag tag_bit = conclave_tag{1} << 63U;
constexpr conclave_tag tag_count = CONCLAVE_TAG_COUNT;
/// The last number is left out, for programs that pass small negative numbers as `user`.
constexpr conclave_tag queue_numbers = tag_bit / tag_count - 1;

/// The queues of this process by their first tag, which lets a tag outlive its queue.
class QueueRegistry {
 public:
  /// Never destroyed: clients' threads may still deliver while the process exits.
  static QueueRegistry& instance() {
    static auto* const registry = [] {
      auto* made = new QueueRegistry;
      const auto unlock = [] { instance().mutex_.unlock(); };
      pthread_atfork([] { instance().mutex_.lock(); }, unlock, unlock);
      return made;
    }();
    return *registry;
  }

  /// Numbers go round, so that what arrives for a freed queue does not reach a new one. 0: all are in use.
  conclave_tag add(const std::shared_ptr<CompletionQueue>& queue) {
    const std::lock_guard lock(mutex_);
    while (queues_.size() < queue_numbers) {
      const conclave_tag first = tag_bit + added_++ % queue_numbers * tag_count;
      if (queues_.try_emplace(first, queue).second) return first;
    }
    return 0;
  }
  void remove(conclave_tag first) {
    const std::lock_guard lock(mutex_);
    queues_.erase(first);
  }
  std::shared_ptr<CompletionQueue> find(conclave_tag tag) {
    const std::lock_guard lock(mutex_);
    const auto found = queues_.find(tag - tag % tag_count);
    return found == queues_.end() || found->second->in_child() ? nullptr : found->second;
  }

 private:
  std::mutex mutex_;
  std::unordered_map<conclave_tag, std::shared_ptr<CompletionQueue>> queues_;
  conclave_tag added_ = 0;
};

conclave_tag tag_of(const void* user) { return reinterpret_cast<std::uintptr_t>(user); }

std::shared_ptr<CompletionQueue> queue_of(conclave_tag tag) {
  return tag < tag_bit ? nullptr : QueueRegistry::instance().find(tag);
}
CompletionQueue* usable(const conclave_completions* handle) {
  return handle == nullptr || handle->queue->in_child() ? nullptr : handle->queue.get();
}

/// The callers ask again, so a long wait may be cut to what poll() accepts.
std::chrono::milliseconds wait_span(std::int64_t timeout_ms) {
  return std::chrono::milliseconds(std::clamp<std::int64_t>(timeout_ms, 0, INT32_MAX));
}

conclave_code new_queue(conclave_completions** queue, conclave_error* error) {
  if (queue == nullptr) return report(error, Error{Errc::invalid_argument, "the out parameter is NULL"});
  if (!pointers_carry_tags)
    return report(error, Error{Errc::unsupported, "completion queues need a platform with 64-bit pointers"});
  auto made = std::make_unique<conclave_completions>();
  const int descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor < 0)
    return report(error, Error{Errc::io_error, "cannot create an eventfd: " + std::generic_category().message(errno)});
  made->queue = std::make_shared<CompletionQueue>(descriptor);
  made->first_tag = QueueRegistry::instance().add(made->queue);
  if (made->first_tag == 0) return report(error, Error{Errc::overloaded, "the process has too many completion queues"});
  *queue = made.release();
  return report_success(error);
}

}  // namespace

Completion::Completion(conclave_completion_kind kind, const conclave_error* error) {
  fields.kind = kind;
  if (error == nullptr || error->code == CONCLAVE_OK) return;
  fields.code = error->code;
  message = error->message;
}

bool is_tag(const void* user) { return queue_of(tag_of(user)) != nullptr; }

std::optional<Error> check_tag(conclave_tag tag) {
  if (queue_of(tag)) return std::nullopt;
  return Error{Errc::invalid_argument, "the tag belongs to no completion queue"};
}

std::stop_token open_tag(const void* user, TagUse use, TagHooks hooks) {
  const auto queue = queue_of(tag_of(user));
  return queue ? queue->open(tag_of(user), use, std::move(hooks), bound_stop()) : bound_stop();
}

void deliver(const void* user, Completion completion) {
  if (const auto queue = queue_of(tag_of(user))) queue->deliver(tag_of(user), std::move(completion));
}

}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

conclave_code conclave_completions_new(conclave_completions** queue, conclave_error* error) {
  return guarded(error, [&] { return new_queue(queue, error); });
}
void conclave_completions_close(conclave_completions* queue) {
  if (auto* const open = usable(queue)) open->close();
}
void conclave_completions_free(conclave_completions* queue) {
  if (usable(queue) == nullptr) return;
  queue->queue->close();
  QueueRegistry::instance().remove(queue->first_tag);
  delete queue;
}
conclave_tag conclave_completions_first_tag(const conclave_completions* queue) { return queue == nullptr ? 0 : queue->first_tag; }
int conclave_completions_fd(conclave_completions* queue) {
  auto* const open = usable(queue);
  return open == nullptr ? -1 : open->descriptor();
}
size_t conclave_completions_open_tags(const conclave_completions* queue) {
  auto* const open = usable(queue);
  return open == nullptr ? 0 : open->open_tags();
}
int conclave_completions_take(conclave_completions* queue, conclave_completion* completions, int room, int64_t timeout_ms) {
  if (completions == nullptr || room <= 0) return -1;
  completions->tag = 0;
  if (usable(queue) == nullptr) return -1;
  int count = 0;
  guarded(nullptr, [&, kept = queue->queue] {
    count = kept->take(completions, room, wait_span(timeout_ms));
    return CONCLAVE_OK;
  });
  return count;
}

conclave_code conclave_tag_wait(conclave_tag tag, uint64_t seen, int64_t timeout_ms, conclave_completion* completion) {
  return guarded(nullptr, [&] {
    const auto queue = queue_of(tag);
    if (!queue) return CONCLAVE_SHUTTING_DOWN;
    if (seen > 0) queue->mark_seen(tag, seen);
    return queue->wait(tag, wait_span(timeout_ms), completion);
  });
}
conclave_code conclave_tag_claim(conclave_tag tag, size_t position, void** handle) {
  const auto queue = queue_of(tag);
  void* const claimed = queue && handle != nullptr ? queue->claim(tag, position) : nullptr;
  if (claimed == nullptr) return CONCLAVE_INVALID_ARGUMENT;
  *handle = claimed;
  return CONCLAVE_OK;
}
void conclave_tag_cancel(conclave_tag tag) {
  if (const auto queue = queue_of(tag)) queue->cancel(tag);
}
void conclave_tag_abandon(conclave_tag tag) {
  if (const auto queue = queue_of(tag)) queue->abandon(tag);
}
conclave_code conclave_tag_answer(conclave_tag tag, const conclave_txn* changes) {
  return guarded(nullptr, [&] {
    if (changes != nullptr && (!changes->txn.compares.empty() || !changes->txn.failure.empty()))
      return report(nullptr, conclave::Error{conclave::Errc::invalid_argument,
                                             "the changes of an update must have no conditions and no ELSE branch"});
    if (const auto queue = queue_of(tag))
      queue->answer(tag, changes == nullptr ? std::vector<conclave::Op>() : changes->txn.success);
    return CONCLAVE_OK;
  });
}

void conclave_free_and_clear(void** handle, conclave_free_function free_function) {
  if (handle == nullptr || free_function == nullptr) return;
  if (void* const taken = std::atomic_ref(*handle).exchange(nullptr)) free_function(taken);
}

}  // extern "C"
