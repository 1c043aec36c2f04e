#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace conclave::net {

/// Bounds the output that the kernel holds for a client that does not read, which counts against the memory limit of a container.
///
/// TCP_NOTSENT_LOWAT alone is not enough: the kernel fills its last segment up to 64 KiB without looking at that option. So the
/// writer also stops after each window until the socket is writable, and the kernel holds at most one and a half windows.
class SendWindow {
 public:
  /// Without a bound.
  SendWindow() = default;
  /// The socket must stay open for as long as room() is called.
  SendWindow(int descriptor, std::size_t bytes);

  /// How much of `wanted` may be written now. Zero: wait until the socket is writable. The result does not shrink before sent(), so
  /// a TLS write can be repeated with the same size.
  [[nodiscard]] std::size_t room(std::size_t wanted);
  void sent(std::size_t bytes) { left_ -= std::min(left_, bytes); }

 private:
  int descriptor_ = -1;
  std::size_t bytes_ = SIZE_MAX;
  std::size_t left_ = SIZE_MAX;
};

}  // namespace conclave::net
