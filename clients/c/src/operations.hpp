#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "client.hpp"
#include "conclave/c/hold.h"
#include "conclave/client_loop.hpp"
#include "conclave/recipes/wait.hpp"
#include "conclave/signal_stop.hpp"

/// The library's own stops follow a token; the program's are raised.
struct conclave_stop {
  conclave_stop() = default;
  explicit conclave_stop(std::stop_token token) : followed(std::move(token)), is_lent(true) {}
  [[nodiscard]] bool is_raised() const { return raised.is_requested() || followed.stop_requested(); }
  /// Requested when either is.
  [[nodiscard]] std::stop_token token() const;

  conclave::SignalStop raised;
  const std::stop_token followed{};
  const bool is_lent = false;

 private:
  using Forward = std::stop_callback<std::function<void()>>;
  mutable std::once_flag joined_;
  mutable std::stop_source either_{std::nostopstate};
  mutable std::optional<Forward> by_raising_, by_following_;
};

namespace conclave::c {

/// Requested when `stop`, which may be NULL, or the stop that is bound to this thread is raised, as long as this lives.
class EitherStop {
 public:
  explicit EitherStop(const conclave_stop* stop)
      : by_argument_(stop == nullptr ? std::stop_token() : stop->token(), [this] { source_.request_stop(); }),
        by_thread_(bound_stop(), [this] { source_.request_stop(); }) {}
  [[nodiscard]] std::stop_token token() const { return source_.get_token(); }

 private:
  std::stop_source source_;
  std::stop_callback<std::function<void()>> by_argument_, by_thread_;
};

template <class T>
void drop_unseen(Result<T>& outcome) {
  if constexpr (requires { give_back_unseen(*outcome); })
    if (outcome) give_back_unseen(*outcome);
}

/// The operations that are under way on a handle of a recipe. Each is told to the program once, on the client's thread: when it
/// ends, or that it was called off when the handle is freed. What comes after that is given back unseen.
class Operations : public std::enable_shared_from_this<Operations> {
 public:
  explicit Operations(conclave_client* client)
      : client_(client), loop_(client->client.loop()->recipe_loop()), default_timeout_(client->request_timeout) {}

  Operations(const conclave_client* client, std::shared_ptr<ClientLoop> loop, std::chrono::milliseconds default_timeout)
      : client_(client), loop_(std::move(loop)), default_timeout_(default_timeout) {}
  /// For another handle of the same client, which may be gone.
  [[nodiscard]] std::shared_ptr<Operations> another() const {
    return std::make_shared<Operations>(client_, loop_, default_timeout_);
  }

  [[nodiscard]] const std::shared_ptr<ClientLoop>& loop() const { return loop_; }
  [[nodiscard]] const conclave_client* client() const { return client_; }
  [[nodiscard]] std::chrono::milliseconds default_timeout() const { return default_timeout_; }

  /// `begin(wait, done)` begins it; `tell` learns the outcome, and is the program's callback unless PromptResults are wanted. Both
  /// `stop` and `also` cancel it.
  template <class T, class Begin>
  void start(std::optional<std::chrono::milliseconds> timeout, const conclave_stop* stop, const std::stop_token& also, Begin begin,
             std::function<void(Result<T>)> tell);
  /// The same, and waits for the outcome.
  template <class T, class Begin>
  [[nodiscard]] Result<T> wait(std::optional<std::chrono::milliseconds> timeout, const conclave_stop* stop, Begin begin);
  /// The handle is freed: nothing is told after it returned.
  void end();

 private:
  struct Operation {
    std::stop_source stop;
    std::optional<std::stop_callback<std::function<void()>>> stopped_by_program, stopped_by_thread;
    std::function<void(Error)> refuse;
    bool is_prompt = PromptResults::are_wanted();
  };
  using Number = std::uint64_t;

  [[nodiscard]] std::stop_token add(Number number, const conclave_stop* stop, const std::stop_token& also,
                                    std::function<void(Error)> refuse);
  /// False if it was told already. Else told() must follow.
  [[nodiscard]] bool finish(Number number);
  void told();
  [[nodiscard]] Number next();
  /// Runs it as a callback on the client's thread: at once if this is it, or if there is none any more.
  void on_loop(std::function<void()> work, bool wait_for_it);

  const ForkDetector forks_;
  const conclave_client* const client_;  ///< only compared
  const std::shared_ptr<ClientLoop> loop_;
  const std::chrono::milliseconds default_timeout_;
  std::mutex mutex_;
  Number last_ = 0;
  std::size_t telling_ = 0;
  std::condition_variable all_told_;
  std::map<Number, std::shared_ptr<Operation>> under_way_;
};

template <class T, class Begin>
void Operations::start(std::optional<std::chrono::milliseconds> timeout, const conclave_stop* stop, const std::stop_token& also,
                       Begin begin, std::function<void(Result<T>)> tell) {
  const Number number = next();
  const std::stop_token token = add(number, stop, also, [tell](Error error) { tell(fail(std::move(error))); });
  begin(recipes::Wait{timeout, token}, [self = shared_from_this(), number, tell, is_prompt = PromptResults::are_wanted()](Result<T> outcome) {
    const auto give = [self, number, tell, shared = std::make_shared<Result<T>>(std::move(outcome))] {
      if (!self->finish(number)) return drop_unseen(*shared);
      const InCallback scope(self->client_);
      tell(std::move(*shared));
      self->told();
    };
    is_prompt ? give() : self->on_loop(give, false);
  });
}

template <class T, class Begin>
Result<T> Operations::wait(std::optional<std::chrono::milliseconds> timeout, const conclave_stop* stop, Begin begin) {
  const auto promise = std::make_shared<std::promise<Result<T>>>();
  auto future = promise->get_future();
  const PromptResults prompt;
  start<T>(timeout, stop, bound_stop(), std::move(begin), [promise](Result<T> outcome) { promise->set_value(std::move(outcome)); });
  return future.get();
}

/// What the two forms of a recipe's functions have in common: their arguments, and what is refused at once.
class Attempt {
 public:
  explicit Attempt(std::shared_ptr<Operations> operations) : operations_(std::move(operations)) {
    in.require(operations_ != nullptr, "the handle is NULL");
  }
  /// Of a wait: nothing means as long as it takes.
  void set_timeout(std::int64_t timeout_ms);
  /// Why it may not begin.
  [[nodiscard]] std::optional<Error> refusal(bool blocking) const;
  [[nodiscard]] Operations& operations() const { return *operations_; }

  Arguments in;
  std::optional<std::chrono::milliseconds> timeout;

 private:
  std::shared_ptr<Operations> operations_;
};

/// What a handle of a recipe consists of: the C++ object and its operations.
template <class Recipe>
struct RecipeHandle {
  template <class... Arguments>
  explicit RecipeHandle(conclave_client* client, Arguments&&... arguments)
      : operations(std::make_shared<Operations>(client)), recipe(client->client, std::forward<Arguments>(arguments)...) {}
  ~RecipeHandle() { operations->end(); }
  RecipeHandle(const RecipeHandle&) = delete;
  RecipeHandle& operator=(const RecipeHandle&) = delete;

  std::shared_ptr<Operations> operations;
  Recipe recipe;
};

}  // namespace conclave::c
