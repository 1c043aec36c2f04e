#include "process_exit.hpp"

#include <openssl/crypto.h>
#include <unistd.h>

#include <asio/post.hpp>
#include <future>
#include <vector>

namespace conclave::client {
namespace {

constexpr std::chrono::seconds freeze_timeout{2};

struct TlsThreads {
  ForkDetector forks;
  std::mutex mutex;
  std::vector<std::weak_ptr<IoThread::State>> states;
};
std::atomic<TlsThreads*> tls_threads{nullptr};  // never destroyed

void freeze_tls_threads() {
  TlsThreads& threads = *tls_threads;
  if (threads.forks.in_child()) return;
  const std::lock_guard lock(threads.mutex);
  for (const auto& weak : threads.states) {
    const auto state = weak.lock();
    if (!state || state->is_this_thread()) continue;
    const auto frozen = std::make_shared<std::promise<void>>();
    asio::post(state->io, [frozen] {
      frozen->set_value();
      while (true) ::pause();
    });
    frozen->get_future().wait_for(freeze_timeout);
    ForkDetector::keep(state);
    ForkDetector::abandon_all();
  }
}

}  // namespace

void guard_tls_at_exit(const std::shared_ptr<IoThread::State>& thread) {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  TlsThreads* threads = tls_threads;
  if (threads == nullptr || threads->forks.in_child()) {
    auto fresh = std::make_unique<TlsThreads>();
    if (tls_threads.compare_exchange_strong(threads, fresh.get())) threads = fresh.release();
  }
  [[maybe_unused]] static const int is_registered = OPENSSL_atexit(freeze_tls_threads);
  const std::lock_guard lock(threads->mutex);
  std::erase_if(threads->states, [&](const auto& known) { return known.expired() || known.lock() == thread; });
  threads->states.push_back(thread);
}

}  // namespace conclave::client
