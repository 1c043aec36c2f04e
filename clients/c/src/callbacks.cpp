// The ready-made callbacks of completion queues.
#include <map>

#include "instance.hpp"
#include "item.hpp"
#include "notice.hpp"
#include "tags.hpp"
#include "view_step.hpp"

namespace conclave::c {
namespace {

/// Handles that can be claimed. `object` is the array of them, or the only one.
template <class H>
class OwnedHandles final : public Payload {
 public:
  using Free = void (*)(H*);
  OwnedHandles(H* const* handles, std::size_t count, Free free, bool as_array)
      : handles_(handles, handles + count), free_(free), as_array_(as_array) {}
  ~OwnedHandles() override {
    for (H* handle : handles_) free_(handle);
  }
  void describe(conclave_completion& to) override {
    to.object = as_array_ ? static_cast<const void*>(handles_.data()) : handles_.front();
  }
  void* claim(std::size_t position) override {
    return position < handles_.size() ? std::exchange(handles_[position], nullptr) : nullptr;
  }

 private:
  std::vector<H*> handles_;
  Free free_;
  bool as_array_;
};

template <class H>
Completion with_handle(conclave_completion_kind kind, const conclave_error* error, H* handle, void (*free)(H*)) {
  Completion made(kind, error);
  if (handle != nullptr) made.payload = std::make_unique<OwnedHandles<H>>(&handle, 1, free, false);
  return made;
}

template <class H>
Completion with_handles(conclave_completion_kind kind, const conclave_error* error, H* const* handles, std::size_t count,
                        void (*free)(H*)) {
  Completion made(kind, error);
  made.fields.value = static_cast<std::int64_t>(count);
  if (count > 0) made.payload = std::make_unique<OwnedHandles<H>>(handles, count, free, true);
  return made;
}

/// For a struct without pointers.
template <class T>
Completion with_copy(conclave_completion_kind kind, const conclave_error* error, const T* value) {
  Completion made(kind, error);
  if (value != nullptr) made.payload = std::make_unique<Copied<T>>(std::in_place, *value);
  return made;
}

Completion with_value(conclave_completion_kind kind, const conclave_error* error, std::int64_t value) {
  Completion made(kind, error);
  made.fields.value = value;
  return made;
}

std::string copy_of(conclave_bytes bytes) { return {static_cast<const char*>(bytes.data), bytes.size}; }

class CopiedGuard final : public Payload {
 public:
  explicit CopiedGuard(Guard guard) : source_(std::move(guard)), view_(guard_of(source_)) {}
  void describe(conclave_completion& to) override { to.object = &view_; }

 private:
  Guard source_;
  conclave_guard view_;
};

class CopiedLeader final : public Payload {
 public:
  explicit CopiedLeader(const conclave_leader& leader)
      : key_(copy_of(leader.key)),
        value_(copy_of(leader.value)),
        owner_(leader.owner),
        view_{bytes_of(key_), bytes_of(value_), leader.token, leader.lease, owner_.c_str()} {}
  void describe(conclave_completion& to) override { to.object = &view_; }

 private:
  std::string key_, value_, owner_;
  conclave_leader view_;
};

/// A step of a view. Merged steps have one change for each key that differs, so they never outgrow two copies of the view.
class CopiedStep final : public Payload {
 public:
  explicit CopiedStep(recipes::ViewStep step) : step_(std::move(step)) {}

  bool merge(Payload& later) override {
    recipes::ViewStep& next = static_cast<CopiedStep&>(later).step_;
    for (auto* changes : {&step_.changes, &next.changes}) {
      for (recipes::ViewChange& change : *changes) add(change);
      changes->clear();
    }
    step_.revision = next.revision;
    return true;
  }
  void describe(conclave_completion& to) override {
    for (auto& [key, change] : merged_) step_.changes.push_back(std::move(change));
    merged_.clear();
    to.object = &view_.emplace(step_);
    to.revision = step_.revision.value();
    to.value = static_cast<std::int64_t>(step_.changes.size());
  }

 private:
  void add(recipes::ViewChange& change) {
    const auto [found, is_new] = merged_.try_emplace(change.key, recipes::ViewChange{change.key, std::move(change.before), {}});
    found->second.after = std::move(change.after);
    if (!found->second.before && !found->second.after) merged_.erase(found);
  }

  recipes::ViewStep step_;
  std::map<std::string, recipes::ViewChange> merged_;
  std::optional<conclave_view_step> view_;
};

}  // namespace

Completion reply_completion(const conclave_error* error, const conclave_reply* reply) {
  Completion made = with_handle(CONCLAVE_COMPLETION_REPLY, error, conclave_reply_keep(reply), conclave_reply_free);
  if (reply == nullptr) return made;
  made.fields.revision = reply->header.revision;
  made.fields.value = static_cast<std::int64_t>(reply->kvs.size());
  return made;
}

Completion notice_completion(WatchNotice notice) {
  auto payload = std::make_unique<Copied<conclave_notice>>(std::in_place, std::move(notice));
  const conclave_notice& kept = payload->value;
  Completion made = with_value(CONCLAVE_COMPLETION_NOTICE, &kept.error, static_cast<std::int64_t>(kept.events.size()));
  made.fields.revision = kept.revision;
  made.fields.last = kept.kind == CONCLAVE_NOTICE_ENDED || kept.kind == CONCLAVE_NOTICE_TURN;
  made.payload = std::move(payload);
  return made;
}

Completion term_completion(conclave_leadership* leadership) {
  Completion made = with_handle(CONCLAVE_COMPLETION_TERM, nullptr, leadership, conclave_leadership_free);
  made.fields.revision = conclave_leadership_token(leadership);
  return made;
}

}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

void conclave_complete_done(void* tag, const conclave_error* error) { deliver(tag, Completion(CONCLAVE_COMPLETION_DONE, error)); }
void conclave_complete_reply(void* tag, const conclave_error* error, const conclave_reply* reply) {
  deliver(tag, reply_completion(error, reply));
}
void conclave_complete_reply_revision(void* tag, const conclave_error* error, const conclave_reply* reply) {
  Completion made = with_value(CONCLAVE_COMPLETION_REVISION, error, static_cast<int64_t>(conclave_reply_count(reply)));
  if (reply != nullptr) made.fields.revision = reply->header.revision;
  deliver(tag, std::move(made));
}
void conclave_complete_revision(void* tag, const conclave_error* error, conclave_revision revision) {
  Completion made(CONCLAVE_COMPLETION_REVISION, error);
  made.fields.revision = revision;
  deliver(tag, std::move(made));
}
void conclave_complete_counter(void* tag, const conclave_error* error, int64_t value) {
  deliver(tag, with_value(CONCLAVE_COMPLETION_NUMBER, error, value));
}
void conclave_complete_count(void* tag, const conclave_error* error, uint64_t count) {
  conclave_complete_counter(tag, error, static_cast<int64_t>(count));
}
void conclave_complete_lease(void* tag, const conclave_error* error, conclave_lease* lease) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_LEASE, error, lease, conclave_lease_free));
}
void conclave_complete_hold(void* tag, const conclave_error* error, conclave_hold* hold) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_HOLD, error, hold, conclave_hold_free));
}
void conclave_complete_holds(void* tag, const conclave_error* error, conclave_hold* const* holds, size_t count) {
  deliver(tag, with_handles(CONCLAVE_COMPLETION_HOLDS, error, holds, count, conclave_hold_free));
}
void conclave_complete_line(void* tag, const conclave_error* error, conclave_line* line) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_LINE, error, line, conclave_line_free));
}
void conclave_complete_leadership(void* tag, const conclave_error* error, conclave_leadership* leadership) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_LEADERSHIP, error, leadership, conclave_leadership_free));
}
void conclave_complete_leader(void* tag, const conclave_error* error, const conclave_leader* leader) {
  Completion made(CONCLAVE_COMPLETION_LEADER, error);
  if (leader != nullptr) made.payload = std::make_unique<CopiedLeader>(*leader);
  deliver(tag, std::move(made));
}
void conclave_complete_pushed(void* tag, const conclave_error* error, const conclave_pushed* pushed) {
  deliver(tag, with_copy(CONCLAVE_COMPLETION_PUSHED, error, pushed));
}
void conclave_complete_item(void* tag, const conclave_error* error, conclave_item* item) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_ITEM, error, item, conclave_item_free_unseen));
}
void conclave_complete_items(void* tag, const conclave_error* error, conclave_item* const* items, size_t count) {
  deliver(tag, with_handles(CONCLAVE_COMPLETION_ITEMS, error, items, count, conclave_item_free_unseen));
}
void conclave_complete_guard(void* tag, const conclave_error* error, const conclave_guard* guard) {
  Completion made(CONCLAVE_COMPLETION_GUARD, error);
  if (guard != nullptr) {
    made.fields.revision = guard->create_revision;
    made.payload = std::make_unique<CopiedGuard>(Arguments().guard(guard));
  }
  deliver(tag, std::move(made));
}
void conclave_complete_queue_counts(void* tag, const conclave_error* error, const conclave_queue_counts* counts) {
  deliver(tag, with_copy(CONCLAVE_COMPLETION_QUEUE_COUNTS, error, counts));
}
void conclave_complete_queue_page(void* tag, const conclave_error* error, conclave_queue_page* page) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_QUEUE_PAGE, error, page, conclave_queue_page_free));
}
void conclave_complete_reboot_slot(void* tag, const conclave_error* error, conclave_reboot_slot* slot) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_REBOOT_SLOT, error, slot, conclave_reboot_slot_free));
}
void conclave_complete_reboot_status(void* tag, const conclave_error* error, conclave_reboot_status* status) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_REBOOT_STATUS, error, status, conclave_reboot_status_free));
}
void conclave_complete_part(void* tag, const conclave_error* error, conclave_part* part) {
  deliver(tag, with_handle(CONCLAVE_COMPLETION_PART, error, part, conclave_part_free));
}

void conclave_complete_lost(void* tag) { deliver(tag, Completion(CONCLAVE_COMPLETION_LOST)); }
void conclave_complete_jeopardy(void* tag) { deliver(tag, Completion(CONCLAVE_COMPLETION_JEOPARDY)); }
void conclave_complete_stop(void* tag) { deliver(tag, Completion(CONCLAVE_COMPLETION_STOP)); }
void conclave_complete_lease_state(void* tag, conclave_lease_state state) {
  deliver(tag, with_value(CONCLAVE_COMPLETION_LEASE_STATE, nullptr, state));
}
void conclave_complete_news(void* tag, conclave_news_kind kind, const char* why) {
  Completion made = with_value(CONCLAVE_COMPLETION_NEWS, nullptr, kind);
  made.message = Arguments::text(why);
  deliver(tag, std::move(made));
}
void conclave_complete_registration(void* tag, conclave_registration_state state) {
  deliver(tag, with_value(CONCLAVE_COMPLETION_REGISTRATION, nullptr, state));
}
void conclave_complete_instances(void* tag, const conclave_instances* instances) {
  Completion made = with_value(CONCLAVE_COMPLETION_INSTANCES, nullptr, static_cast<int64_t>(instances->rows.size()));
  made.payload = std::make_unique<Copied<conclave_instances>>(std::in_place, *instances);
  deliver(tag, std::move(made));
}
void conclave_complete_view_step(void* tag, const conclave_view_step* step) {
  Completion made(CONCLAVE_COMPLETION_VIEW_STEP);
  made.payload = std::make_unique<CopiedStep>(*step->source);
  deliver(tag, std::move(made));
}
void conclave_complete_notice(void* tag, const conclave_notice* notice) { deliver(tag, notice_completion(notice->source)); }

}  // extern "C"
