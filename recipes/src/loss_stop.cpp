#include "loss_stop.hpp"

#include <pthread.h>

#include <atomic>
#include <cstdint>
#include <cstring>
#include <mutex>
#include <set>

namespace conclave::recipes {
namespace {

#ifdef __GLIBCXX__
/// The stop callbacks belong to the parent: they may wait for locks of threads that the child lacks, or signal the parent's work.
/// The standard has no way to stop without them. libstdc++'s ABI fixes the state as a count of owners and then a word whose lowest
/// bit is the request, and whose second bit is a lock.
void stop_in_child(std::stop_source& source) {
  std::atomic<std::uint32_t>* state = nullptr;
  static_assert(sizeof source == sizeof(void*));
  std::memcpy(static_cast<void*>(&state), static_cast<const void*>(&source), sizeof source);
  state[1] = (state[1] & ~2U) | 1U;
}
#else
void stop_in_child(std::stop_source& source) { source.request_stop(); }
#endif

struct LossStops {
  /// Never destroyed, because handles may be globals.
  static LossStops& all() {
    static LossStops* const stops = [] {
      auto* const made = new LossStops;
      const auto in_child = [] {
        for (std::stop_source* source : all().sources) stop_in_child(*source);
        all().mutex.unlock();
      };
      pthread_atfork([] { all().mutex.lock(); }, [] { all().mutex.unlock(); }, in_child);
      return made;
    }();
    return *stops;
  }

  std::mutex mutex;
  std::set<std::stop_source*> sources;
};

}  // namespace

LossStop::LossStop() {
  const std::lock_guard lock(LossStops::all().mutex);
  LossStops::all().sources.insert(&source_);
}

LossStop::~LossStop() {
  const std::lock_guard lock(LossStops::all().mutex);
  LossStops::all().sources.erase(&source_);
}

}  // namespace conclave::recipes
