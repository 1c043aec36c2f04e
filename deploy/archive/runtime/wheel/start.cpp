// Makes the copies of OpenSSL and libstdc++ in the wheel's library independent of the machine.
#include <openssl/crypto.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace {

/// The machine's openssl.cnf is written for another OpenSSL, and may name modules that link to that one. OpenSSL must not clean up
/// at exit, because Python can exit while the thread of a client still runs.
__attribute__((constructor(101))) void start_wheel_library() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, nullptr);
}

}  // namespace

/// std::random_device calls arc4random, which glibc has only since 2.36. That one also ends the process if it gets no entropy.
extern "C" std::uint32_t __wrap_arc4random() {
  std::uint32_t number = 0;
  if (::getentropy(&number, sizeof number) != 0) {
    std::perror("conclave: cannot get random bytes from the kernel");
    std::abort();
  }
  return number;
}
