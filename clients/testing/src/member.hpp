#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>
#include <vector>

#include "conclave/base/result.hpp"

namespace conclave::testing {

/// A free port of 127.0.0.1 that stays bound but does not listen. The system gives it to nobody else, also while its member is
/// down, and the member can bind it too because both sockets have SO_REUSEADDR.
class ReservedPort {
 public:
  ReservedPort();
  ~ReservedPort();
  ReservedPort(const ReservedPort&) = delete;
  ReservedPort& operator=(const ReservedPort&) = delete;
  /// HOST:PORT; empty if no port could be reserved.
  [[nodiscard]] const std::string& address() const { return address_; }

 private:
  int socket_ = -1;
  std::string address_;
};

/// One conclaved process, which is killed when this is destroyed.
struct MemberProcess {
  ~MemberProcess() { kill(); }

  /// The process dies with the calling thread.
  [[nodiscard]] Result<void> spawn();
  void kill();
  /// False once it has exited or was killed.
  [[nodiscard]] bool runs();

  ReservedPort client_port, peer_port;
  std::vector<std::string> command;
  std::filesystem::path log;
  ::pid_t pid = 0;
  bool paused = false;
};

}  // namespace conclave::testing
