#include "conclave/posix/queued_output.hpp"

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <string_view>
#include <thread>
#include <type_traits>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/posix/signals.hpp"

namespace conclave::posix {
namespace {

constexpr std::size_t queued_bytes_max = std::size_t{4} << 20U;
constexpr int drain_millis_max = 2000;

/// Returns the part of `text` that the descriptor has refused, as a full disk does.
std::string_view write_output(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ::ssize_t count = ::write(descriptor, text.data(), text.size());
    if (count > 0) {
      text.remove_prefix(static_cast<std::size_t>(count));
    } else if (::pollfd writable{descriptor, POLLOUT, 0}; count == 0 || errno != EAGAIN || ::poll(&writable, 1, -1) < 0) {
      break;
    }
  }
  return text;
}

std::uint64_t count_lines(std::string_view text) { return static_cast<std::uint64_t>(std::ranges::count(text, '\n')); }

class OutputQueue {
 public:
  explicit OutputQueue(DropNotice notice) : notice_(std::move(notice)) {}

  void push(int descriptor, std::string_view text) {
    const std::scoped_lock lock(mutex_);
    if (bytes_ >= queued_bytes_max && !pieces_.empty()) {
      pieces_.back().dropped_after += count_lines(text);
      return;
    }
    bytes_ += sizeof(Piece) + text.size();
    pieces_.push_back({descriptor, std::string(text)});
    changed_.notify_one();
  }

  [[noreturn]] void run() {
    ::pthread_setname_np(::pthread_self(), "output");
    for (std::uint64_t dropped = 0;;) {
      const Piece piece = pop();
      dropped += piece.dropped_after + count_lines(write_output(piece.descriptor, piece.text));
      if (dropped != 0) {
        const std::string notice = (piece.text.ends_with('\n') ? "" : "\n") + notice_(dropped);
        if (write_output(STDERR_FILENO, notice).empty()) dropped = 0;
      }
      bytes_ -= sizeof(Piece) + piece.text.size();
    }
  }

  [[nodiscard]] bool is_drained() const { return bytes_ == 0; }

 private:
  struct Piece {
    int descriptor = STDERR_FILENO;
    std::string text;
    std::uint64_t dropped_after = 0;
  };

  Piece pop() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return !pieces_.empty(); });
    Piece piece = std::move(pieces_.front());
    pieces_.pop_front();
    return piece;
  }

  DropNotice notice_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Piece> pieces_;
  std::atomic<std::size_t> bytes_ = 0;  // including the piece that is being written
};

/// Never destroyed, because its thread may be blocked in a write when the process ends.
std::atomic<OutputQueue*> output_queue = nullptr;

/// glibc lets a program replace its standard streams. In musl they are constants, and stay as they are.
template <int Descriptor, class Stream>
void queue_stream(Stream& standard, int buffering) {
  const auto push = [](void*, const char* bytes, std::size_t count) {
    output_queue.load()->push(Descriptor, {bytes, count});
    return static_cast<::ssize_t>(count);
  };
  std::FILE* const stream = ::fopencookie(nullptr, "w", {nullptr, push, nullptr, nullptr});
  CONCLAVE_ASSERT(stream != nullptr);
  std::setvbuf(stream, nullptr, buffering, 0);
  if constexpr (!std::is_const_v<Stream>) standard = stream;
}

}  // namespace

void queue_standard_error(DropNotice notice) {
  CONCLAVE_ASSERT(output_queue == nullptr);
  output_queue = new OutputQueue(std::move(notice));
  {
    const SignalsBlocked blocked;  // the thread must not take a signal that the program waits for
    std::thread(&OutputQueue::run, output_queue.load()).detach();
  }
  queue_stream<STDERR_FILENO>(stderr, _IONBF);
  std::atexit(drain_output);
  std::signal(SIGABRT, [](int number) {
    drain_output();
    std::signal(number, SIG_DFL);
    std::raise(number);
  });
}

void queue_standard_error_of(const std::string& program) {
  queue_standard_error([program](std::uint64_t lines) {
    return program + ": dropped " + std::to_string(lines) + " log lines, which standard error did not accept\n";
  });
}

void queue_standard_output() {
  CONCLAVE_ASSERT(output_queue != nullptr);
  std::fflush(stdout);
  queue_stream<STDOUT_FILENO>(stdout, _IOLBF);
}

void drain_output() {
  const OutputQueue* const queue = output_queue;
  for (int millis = 0; queue != nullptr && !queue->is_drained() && millis < drain_millis_max; ++millis) ::poll(nullptr, 0, 1);
}

}  // namespace conclave::posix
