#include "conclave/fork_detector.hpp"

#include <pthread.h>

#include <atomic>
#include <utility>

namespace conclave {
namespace {

struct KeptForEver {
  std::shared_ptr<void> what;
  KeptForEver* next;
};

/// How many forks lie between this process and the first one.
std::atomic<std::uint64_t> forks_so_far{0};
std::atomic<KeptForEver*> kept_for_ever{nullptr};

std::uint64_t count_forks() {
  static const int registered = pthread_atfork(nullptr, nullptr, [] { ++forks_so_far; });
  static_cast<void>(registered);
  return forks_so_far;
}

}  // namespace

ForkDetector::ForkDetector() : forks_(count_forks()) {}

bool ForkDetector::in_child() const { return forks_ != forks_so_far; }

void ForkDetector::abandon_all() { ++forks_so_far; }

void ForkDetector::keep(std::shared_ptr<void> what) {
  auto* node = new KeptForEver{std::move(what), kept_for_ever};
  while (!kept_for_ever.compare_exchange_weak(node->next, node)) {
  }
}

}  // namespace conclave
