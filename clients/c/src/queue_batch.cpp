#include <algorithm>

#include "item.hpp"

namespace conclave::c {
namespace {

using CountDone = std::function<void(Result<std::uint64_t>)>;

auto push_batch_of(conclave_queue* queue, const conclave_new_item* given, std::size_t count) {
  return [=](Arguments& in) {
    in.require(given != nullptr || count == 0, "items is NULL but its size is not 0");
    std::vector<recipes::NewItem> items;
    for (std::size_t i = 0; given != nullptr && i < count; ++i)
      items.push_back({in.bytes(given[i].body, "a body"), push_options(in, given[i].options)});
    return [queue, items = std::move(items)](const recipes::Wait& wait, CountDone done) mutable {
      const auto count_new = [done = std::move(done)](const Result<std::vector<recipes::Pushed>>& pushed) {
        if (!pushed) return done(fail(pushed.error()));
        done(static_cast<std::uint64_t>(std::ranges::count(*pushed, true, &recipes::Pushed::is_new)));
      };
      queue->recipe.push_batch(std::move(items), count_new, wait);
    };
  };
}

auto take_batch_of(conclave_queue* queue, std::size_t count, std::int64_t hold_for_ms) {
  return [=](Arguments& in) {
    return [queue, count, options = take_options(in, hold_for_ms)](
               const recipes::Wait& wait, std::function<void(Result<std::vector<recipes::WorkItem>>)> done) {
      queue->recipe.take_batch(count, options, std::move(done), wait);
    };
  };
}

auto acknowledge_batch_of(conclave_queue* queue, conclave_item* const* given, std::size_t count) {
  return [=](Arguments& in) {
    in.require(given != nullptr || count == 0, "items is NULL but its size is not 0");
    std::vector<recipes::WorkItem*> items;
    for (std::size_t i = 0; given != nullptr && i < count; ++i) items.push_back(given[i] == nullptr ? nullptr : &given[i]->thing);
    return [queue, items](const recipes::Wait& wait, CountDone done) {
      const auto count_lost = [done = std::move(done)](const Result<std::vector<std::string>>& lost) {
        if (!lost) return done(fail(lost.error()));
        done(lost->size());
      };
      queue->recipe.acknowledge_batch(items, count_lost, wait);
    };
  };
}

auto purge_of(conclave_queue* queue, bool dead) {
  return [queue, dead](const recipes::Wait& wait, CountDone done) {
    queue->recipe.purge(dead ? recipes::Purge::dead : recipes::Purge::waiting, std::move(done), wait);
  };
}

template <class How>
conclave_code count_items(conclave_queue* queue, std::int64_t timeout_ms, std::uint64_t* to, conclave_error* error, How how) {
  return learn<std::uint64_t>(queue, timeout_ms, nullptr, error, std::move(how), [to](std::uint64_t count) {
    if (to != nullptr) *to = count;
  });
}

template <class How>
conclave_code count_items_async(conclave_queue* queue, std::int64_t timeout_ms, conclave_count_callback done, void* user, How how) {
  return learn_async<std::uint64_t>(
      queue, timeout_ms, nullptr, std::move(how), done, user,
      [done, user](const conclave_error* error, const std::uint64_t* count) { done(user, error, count == nullptr ? 0 : *count); });
}

}  // namespace
}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

conclave_code conclave_queue_push_batch(conclave_queue* queue, const conclave_new_item* items, size_t count, int64_t timeout_ms,
                                        uint64_t* added, conclave_error* error) {
  return count_items(queue, timeout_ms, added, error, push_batch_of(queue, items, count));
}
conclave_code conclave_queue_push_batch_async(conclave_queue* queue, const conclave_new_item* items, size_t count,
                                              int64_t timeout_ms, conclave_count_callback done, void* user) {
  return count_items_async(queue, timeout_ms, done, user, push_batch_of(queue, items, count));
}
conclave_code conclave_queue_take_batch(conclave_queue* queue, size_t count_max, int64_t hold_for_ms, int64_t timeout_ms,
                                        conclave_stop* stop, conclave_item** items, size_t* count, conclave_error* error) {
  return take_all<conclave::recipes::WorkItem>(queue, timeout_ms, stop, items, count, error,
                                               take_batch_of(queue, count_max, hold_for_ms));
}
conclave_code conclave_queue_take_batch_async(conclave_queue* queue, size_t count_max, int64_t hold_for_ms, int64_t timeout_ms,
                                              conclave_stop* stop, conclave_items_callback done, void* user) {
  return take_all_async<conclave::recipes::WorkItem>(queue, timeout_ms, stop, take_batch_of(queue, count_max, hold_for_ms), done,
                                                     user);
}
conclave_code conclave_queue_acknowledge_batch(conclave_queue* queue, conclave_item* const* items, size_t count, int64_t timeout_ms,
                                               uint64_t* lost, conclave_error* error) {
  return count_items(queue, timeout_ms, lost, error, acknowledge_batch_of(queue, items, count));
}
conclave_code conclave_queue_acknowledge_batch_async(conclave_queue* queue, conclave_item* const* items, size_t count,
                                                     int64_t timeout_ms, conclave_count_callback done, void* user) {
  return count_items_async(queue, timeout_ms, done, user, acknowledge_batch_of(queue, items, count));
}
conclave_code conclave_queue_purge(conclave_queue* queue, bool dead, int64_t timeout_ms, uint64_t* purged, conclave_error* error) {
  return count_items(queue, timeout_ms, purged, error, purge_of(queue, dead));
}
conclave_code conclave_queue_purge_async(conclave_queue* queue, bool dead, int64_t timeout_ms, conclave_count_callback done,
                                         void* user) {
  return count_items_async(queue, timeout_ms, done, user, purge_of(queue, dead));
}

}  // extern "C"
