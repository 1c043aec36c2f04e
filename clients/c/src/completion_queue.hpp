#pragma once

#include <chrono>
#include <list>
#include <mutex>
#include <optional>
#include <unordered_map>

#include "conclave/fork_detector.hpp"
#include "tags.hpp"

namespace conclave::c {

/// The open tags of one queue; conclave/c/completions.h has the contract. Payloads are destroyed, stops raised and hooks called
/// without the lock, because they may wait for a client's thread, which delivers here.
class CompletionQueue {
 public:
  /// Takes over `descriptor`, an eventfd that does not block.
  explicit CompletionQueue(int descriptor) : descriptor_(descriptor) {}
  CompletionQueue(const CompletionQueue&) = delete;
  CompletionQueue& operator=(const CompletionQueue&) = delete;
  ~CompletionQueue();

  /// If so, nothing else may be called.
  [[nodiscard]] bool in_child() const { return forks_.in_child(); }

  [[nodiscard]] std::stop_token open(conclave_tag tag, TagUse use, TagHooks hooks, const std::stop_token& also_stopped_by);
  void deliver(conclave_tag tag, Completion completion);

  [[nodiscard]] int descriptor();
  [[nodiscard]] std::size_t open_tags();
  [[nodiscard]] int take(conclave_completion* to, int room, std::chrono::milliseconds timeout);
  void mark_seen(conclave_tag tag, std::uint64_t seen);
  [[nodiscard]] conclave_code wait(conclave_tag tag, std::chrono::milliseconds timeout, conclave_completion* to);
  [[nodiscard]] void* claim(conclave_tag tag, std::size_t position);
  void answer(conclave_tag tag, std::vector<Op> changes);
  void cancel(conclave_tag tag);
  void abandon(conclave_tag tag);
  void close();

 private:
  class Waiter;
  using Waiters = std::vector<std::shared_ptr<Waiter>>;
  struct Tag {
    TagUse use = TagUse::operation;
    TagHooks hooks;
    std::stop_source stop;
    std::optional<std::stop_callback<std::function<void()>>> stopped_by_thread;
    std::list<Completion> backlog;  ///< the first is the current one
    std::uint64_t given = 0;        ///< how many completions were given out
    bool ended = false;             ///< the last completion has arrived
    bool awaits_answer = false;     ///< set when a question is given out, so that a repeated answer cannot answer the next one
    Waiters waiters;
    std::optional<std::list<conclave_tag>::iterator> place;  ///< in ready_
  };
  using Tags = std::unordered_map<conclave_tag, Tag>;

  static void end(Tag& tag);
  static void append(Tag& tag, Completion& completion, std::list<Completion>& replaced);
  /// The following need the lock. give() moves a tag that it closes into `closed`.
  void announce(conclave_tag number, Tag& tag);
  void withdraw(Tag& tag);
  void update_descriptor();
  [[nodiscard]] conclave_completion give(Tags::iterator tag, Tags::node_type& closed);

  const ForkDetector forks_;
  const int descriptor_;
  std::mutex mutex_;
  Tags tags_;
  std::list<conclave_tag> ready_;  ///< tags whose current completion take() has to give
  bool polled_ = false;            ///< somebody uses the descriptor; until then it costs no system calls
  bool readable_ = false;
  bool closed_ = false;
};

}  // namespace conclave::c
