#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::app {

class PasswordQueue;

/// Hashes passwords on a thread of its own, one at a time. Each takes 16 MiB and a noticeable time, so that a stolen verifier is
/// slow to crack. PasswordQueue decides the order, and which checks need no hash. `deliver` is called on that thread or the
/// caller's.
class PasswordWorker final : public engine::Passwords {
 public:
  explicit PasswordWorker(std::function<void(engine::Event)> deliver);
  ~PasswordWorker() override;

  void check(std::uint64_t token, engine::PasswordCheck login) override;
  void make(std::uint64_t token, std::string password) override;
  [[nodiscard]] std::string sign(ByteView key, ByteView text) const override;

 private:
  void deliver(std::vector<engine::PasswordDone> answers) const;
  void run();

  std::function<void(engine::Event)> deliver_;
  std::mutex mutex_;
  std::condition_variable changed_;
  const std::unique_ptr<PasswordQueue> queue_;
  bool stopped_ = false;
  const std::string secret_;  // of this process: keys the fingerprints of passwords that were checked
  std::thread thread_;
};

/// "scrypt$LOG2(N)$R$P$SALT$HASH", the last two in hexadecimal digits (RFC 7914), with a new salt. A bcrypt hash for an export
/// to etcd follows, if bcrypt can hold the whole password (conclave/codec/verifier.hpp).
[[nodiscard]] std::string make_verifier(const std::string& password);
/// A wrong password takes the same time for every verifier, including an empty one and one with an older, lower cost. For a
/// bcrypt hash from etcd that holds roughly, and only at its default cost.
[[nodiscard]] bool is_password_of(const std::string& verifier, const std::string& password);

}  // namespace conclave::app
