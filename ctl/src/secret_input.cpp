#include "secret_input.hpp"

#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/ui.h>
#include <termios.h>
#include <unistd.h>

#include <array>

namespace conclave::ctl {
namespace {

constexpr int secret_bytes_max = 1024;
constexpr int interrupted = -2;  // as UI_process() has it

/// The terminal, which shows nothing of what is typed while this lives: OpenSSL hides it only once the question is there.
class HiddenTyping {
 public:
  HiddenTyping() : terminal_(open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)) {
    if (terminal_ < 0 || tcgetattr(terminal_, &before_) != 0) return;
    termios hidden = before_;
    hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    changed_ = tcsetattr(terminal_, TCSANOW, &hidden) == 0;
  }
  ~HiddenTyping() {
    if (changed_) tcsetattr(terminal_, TCSANOW, &before_);
    if (terminal_ >= 0) close(terminal_);
  }
  HiddenTyping(const HiddenTyping&) = delete;
  HiddenTyping& operator=(const HiddenTyping&) = delete;
  [[nodiscard]] bool works() const { return changed_; }

 private:
  int terminal_;
  termios before_{};
  bool changed_ = false;
};

}  // namespace

Result<std::string> ask_secret(const std::string& what, bool twice) {
  const HiddenTyping hidden;  // without a terminal OpenSSL would read standard input, which belongs to the verb
  if (!hidden.works()) return fail(Errc::invalid_argument, what + ": cannot prompt without a terminal; use --password-file");
  std::array<char, secret_bytes_max> typed{};
  const int outcome =
      UI_UTIL_read_pw_string(typed.data(), static_cast<int>(typed.size()) - 1, (what + ": ").c_str(), twice ? 1 : 0);
  std::string secret(typed.data());
  OPENSSL_cleanse(typed.data(), typed.size());
  if (outcome == interrupted) return fail(Errc::cancelled, what + ": interrupted");
  if (outcome != 0)
    return fail(Errc::invalid_argument,
                what + (twice ? ": the two passwords do not match" : ": cannot read the password from the terminal"));
  if (secret.empty()) return fail(Errc::invalid_argument, what + ": the password must not be empty");
  return secret;
}

}  // namespace conclave::ctl
