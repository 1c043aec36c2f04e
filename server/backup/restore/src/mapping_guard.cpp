#include "mapping_guard.hpp"

#include <sys/mman.h>

#include <cstdint>
#include <mutex>
#include <utility>

namespace conclave::restore {
namespace {

/// Global, because a signal handler has no other way to find it. A handler must not wait for a mutex, so the lock spins. Its holder
/// reads no mapping, and is therefore never the thread that faults.
struct GuardList {
  std::atomic_flag locked;
  MappingGuard* first = nullptr;
  struct ::sigaction previous_action{};

  void lock() {
    while (locked.test_and_set()) {
    }
  }
  void unlock() { locked.clear(); }
};
constinit GuardList guard_list;

}  // namespace

MappingGuard::MappingGuard(ByteView mapping) : mapping_(mapping) {
  const std::scoped_lock lock(guard_list);
  if (guard_list.first == nullptr) {
    struct ::sigaction action{};
    action.sa_sigaction = on_bus_error;
    action.sa_flags = SA_SIGINFO;
    ::sigaction(SIGBUS, &action, &guard_list.previous_action);
  }
  next_ = std::exchange(guard_list.first, this);
}

MappingGuard::~MappingGuard() {
  const std::scoped_lock lock(guard_list);
  MappingGuard** link = &guard_list.first;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
  if (guard_list.first == nullptr) ::sigaction(SIGBUS, &guard_list.previous_action, nullptr);
}

void MappingGuard::on_bus_error(int signal, ::siginfo_t* info, void*) {
  if (info->si_code == BUS_ADRERR) {
    const std::scoped_lock lock(guard_list);
    for (MappingGuard* guard = guard_list.first; guard != nullptr; guard = guard->next_) {
      char* const start = const_cast<char*>(guard->mapping_.data());
      const std::size_t size = guard->mapping_.size();
      if (reinterpret_cast<std::uintptr_t>(info->si_addr) - reinterpret_cast<std::uintptr_t>(start) >= size) continue;
      guard->faulted_ = true;
      if (::mmap(start, size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) != MAP_FAILED) return;
    }
  }
  ::sigaction(signal, &guard_list.previous_action, nullptr);
  ::raise(signal);
}

}  // namespace conclave::restore
