#pragma once

#include <sys/mman.h>

#include <memory>
#include <new>
#include <span>
#include <type_traits>

namespace conclave::sim {

/// An array that a process shares with the children that it forks later. Their writes stay even if they crash.
template <class T>
class SharedArray : public std::span<T> {
  static_assert(std::is_trivially_destructible_v<T>);

 public:
  explicit SharedArray(std::size_t count) : std::span<T>(allocate(count), count) {}
  ~SharedArray() { munmap(this->data(), this->size_bytes()); }
  SharedArray(const SharedArray&) = delete;
  SharedArray& operator=(const SharedArray&) = delete;

 private:
  static T* allocate(std::size_t count) {
    void* const memory = mmap(nullptr, count * sizeof(T), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) throw std::bad_alloc();
    std::uninitialized_value_construct_n(static_cast<T*>(memory), count);
    return static_cast<T*>(memory);
  }
};

}  // namespace conclave::sim
