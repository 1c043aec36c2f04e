#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "conclave/engine/event.hpp"
#include "conclave/engine/ports.hpp"

namespace conclave::app {

/// Looks at passwords on a thread of its own, one after the other: each takes some hundredths of a second and 16 MiB, so that a
/// stolen verifier tells nobody a password. One that was right is known again at once, by a code that only this process can make:
/// some clients show it with every request. What waits beyond a limit is refused as overloaded. `deliver` is called on that thread.
class PasswordDesk final : public engine::Passwords {
 public:
  explicit PasswordDesk(std::function<void(engine::Event)> deliver);
  ~PasswordDesk() override;

  void check(std::uint64_t token, engine::PasswordCheck login) override;
  void make(std::uint64_t token, std::string password) override;
  [[nodiscard]] std::string sign(ByteView key, ByteView text) const override;

 private:
  struct Work {
    std::uint64_t token = 0;
    std::string verifier;  // of a check
    std::string password;
    bool is_check = false;
  };
  void add(Work work);
  void run();
  [[nodiscard]] bool is_right(const Work& work);

  std::function<void(engine::Event)> deliver_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Work> waiting_;
  bool stopped_ = false;
  const std::string secret_;     // of this process
  std::set<std::string> known_;  // the thread's: codes of passwords that were right
  std::thread thread_;
};

/// "scrypt$LOG2(N)$R$P$SALT$HASH", the last two in hexadecimal digits (RFC 7914), with a new salt.
[[nodiscard]] std::string make_verifier(const std::string& password);
/// Takes as long for a verifier that is none.
[[nodiscard]] bool is_password_of(const std::string& verifier, const std::string& password);

}  // namespace conclave::app
