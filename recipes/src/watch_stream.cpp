#include "conclave/recipes/watch_stream.hpp"

#include <deque>

#include "conclave/recipes/own/run.hpp"
#include "conclave/recipes_core/waiting.hpp"

namespace conclave::recipes {
namespace {

constexpr std::size_t buffered_revisions_max = 1024;
constexpr std::size_t buffered_bytes_max = std::size_t{16} << 20U;

std::size_t bytes_of(const WatchEvents& revision) {
  std::size_t bytes = 0;
  for (const Event& event : revision.events)
    bytes += sizeof event + event.kv.key.size() + event.kv.value.size() + (event.previous ? event.previous->value.size() : 0);
  return bytes;
}

}  // namespace

/// All but `loop` on the client's thread.
struct WatchStream::State : std::enable_shared_from_this<State> {
  State(std::shared_ptr<ClientLoop> loop_in, WatchOptions options_in) : loop(std::move(loop_in)), options(std::move(options_in)) {}

  void watch() {
    is_paused = false;
    hold = core::WatchHold(*loop,
                           loop->watch(options, [self = shared_from_this()](const WatchNotice& notice) { self->take(notice); }));
  }

  void take(const WatchNotice& notice) {
    if (const auto* ended = std::get_if<WatchEnded>(&notice)) return end(ended->reason);
    if (const auto* progress = std::get_if<WatchProgress>(&notice)) options.from = progress->revision.next();
    if (const auto* events = std::get_if<WatchEvents>(&notice)) {
      options.from = events->revision.next();
      bytes += bytes_of(*events);
      buffer.push_back(*events);
      is_paused = buffer.size() >= buffered_revisions_max || bytes >= buffered_bytes_max;
      if (is_paused) hold.end();
    }
    changed.tell();
  }

  void end(const Error& why) {
    if (!failure) failure = why;
    hold.end();
    changed.tell();
  }

  StreamEvents pop() {
    const auto unread = [self = shared_from_this()](WatchEvents events) {
      self->loop->post([self, events = std::move(events)] {
        self->bytes += bytes_of(events);
        self->buffer.push_front(events);
        self->changed.tell();
      });
    };
    StreamEvents events{std::move(buffer.front()), unread};
    buffer.pop_front();
    bytes -= bytes_of(events);
    if (is_paused && !failure && buffer.size() <= buffered_revisions_max / 2 && bytes <= buffered_bytes_max / 2) watch();
    return events;
  }

  /// Until there are events, or with `start_only` until the first revision is known.
  static core::Task<Result<bool>> await(std::shared_ptr<State> self, bool start_only, core::Call call) {
    if (call.stop->raised()) co_return fail(Errc::cancelled, "the caller cancelled the wait");
    while (start_only ? self->options.from.is_zero() : self->buffer.empty()) {
      if (self->failure) co_return fail(*self->failure);
      core::Waiting waiting(*self->loop, call);
      const core::Subscription on_change = self->changed.add([promise = waiting.promise()] { promise->set(true); });
      Result<bool> told = co_await waiting.wait();
      if (!told) co_return told;
    }
    co_return true;
  }

  std::shared_ptr<ClientLoop> loop;
  WatchOptions options;  ///< `from` is the first revision that is not buffered yet
  core::WatchHold hold;
  std::deque<WatchEvents> buffer;
  std::size_t bytes = 0;
  bool is_paused = false;
  std::optional<Error> failure;
  core::Listeners<> changed;
};

WatchStream::WatchStream(Client& client, WatchOptions options)
    : state_(std::make_shared<State>(client.loop()->recipe_loop(), std::move(options))) {
  state_->loop->post([state = state_] { state->watch(); });
}
WatchStream::WatchStream(WatchStream&&) noexcept = default;
WatchStream& WatchStream::operator=(WatchStream&& other) noexcept {
  if (this == &other) return *this;
  const WatchStream old(std::move(*this));
  state_ = std::move(other.state_);
  return *this;
}
WatchStream::~WatchStream() {
  if (state_) state_->loop->post([state = state_] { state->end({Errc::cancelled, "the stream was destroyed"}); });
}

void WatchStream::ready(std::function<void(Result<void>)> done, Wait wait) {
  const auto make = [state = state_](core::Call call) { return State::await(state, true, std::move(call)); };
  run_to_end(state_->loop, wait, make, std::move(done));
}

Result<void> WatchStream::ready(Wait wait) {
  return blocking<void>(*state_->loop, [&](auto done) { ready(std::move(done), wait); });
}

void WatchStream::next(std::function<void(Result<StreamEvents>)> done, Wait wait) {
  const auto make = [state = state_](core::Call call) { return State::await(state, false, std::move(call)); };
  run_and_convert<bool>(state_->loop, wait, make, std::move(done), [state = state_](bool) { return state->pop(); });
}

Result<StreamEvents> WatchStream::next(Wait wait) {
  return blocking<StreamEvents>(*state_->loop, [&](auto done) { next(std::move(done), wait); });
}

}  // namespace conclave::recipes
