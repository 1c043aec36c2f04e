#pragma once

// The program's own Asio: the standalone one, or Boost.Asio if CONCLAVE_BOOST_ASIO is defined or no other is in sight.
#if !defined(CONCLAVE_BOOST_ASIO) && (!__has_include(<asio/version.hpp>) || (defined(BOOST_ASIO_DETAIL_CONFIG_HPP) && !defined(ASIO_DETAIL_CONFIG_HPP)))
#define CONCLAVE_BOOST_ASIO
#endif

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <type_traits>
#include <utility>

#ifdef CONCLAVE_BOOST_ASIO
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/system_executor.hpp>
#if __has_include(<boost/asio/associated_cancellation_slot.hpp>)
#include <boost/asio/associated_cancellation_slot.hpp>
#define CONCLAVE_ASIO_HAS_SLOTS
#endif
#else
#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/dispatch.hpp>
#include <asio/execution_context.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <asio/system_executor.hpp>
#if __has_include(<asio/associated_cancellation_slot.hpp>)
#include <asio/associated_cancellation_slot.hpp>
#define CONCLAVE_ASIO_HAS_SLOTS
#endif
#endif

#include "conclave/base/result.hpp"
#include "conclave/prompt_results.hpp"

/// Turns a call with a callback and a stop token into an Asio operation. Programs include client_asio.hpp or recipes/asio.hpp.
namespace conclave::detail {
#ifdef CONCLAVE_BOOST_ASIO
inline namespace with_boost {
namespace io = ::boost::asio;
#else
inline namespace standalone {
namespace io = ::asio;
#endif

/// An operation whose handler has not been passed to its executor yet.
class PendingOperation {
 public:
  virtual ~PendingOperation() = default;
  /// Destroys the handler without calling it, and cancels the call.
  virtual void abandon() = 0;
};

/// The pending operations of one execution context. They may outlive it, so they share this list with its service.
struct PendingList {
  std::mutex mutex;
  std::set<std::shared_ptr<PendingOperation>> operations;
};

/// Drops the pending operations when their context shuts down, as Asio does with its own.
class PendingService : public io::execution_context::service {
 public:
  static inline io::execution_context::id id;
  explicit PendingService(io::execution_context& context) : io::execution_context::service(context) {}
  const std::shared_ptr<PendingList> list = std::make_shared<PendingList>();

 private:
  void shutdown() override {
    std::unique_lock lock(list->mutex);
    const auto operations = std::exchange(list->operations, {});
    lock.unlock();
    for (const auto& operation : operations) operation->abandon();
  }
};

/// The result on its way to the handler. A work item that never gets there goes back without using an attempt.
template <class T>
class Delivery {
 public:
  explicit Delivery(Result<T> result) : result_(std::make_unique<Result<T>>(std::move(result))) {}
  Delivery(Delivery&&) noexcept = default;
  ~Delivery() { take_back(); }

  /// After a cancellation the handler may throw the result away, as the operator || of awaitables does.
  Result<T> deliver(bool cancelled) {
    if (cancelled && take_back()) return fail(Errc::cancelled, "the caller cancelled the wait; nothing was acquired");
    return std::move(*std::exchange(result_, nullptr));
  }

 private:
  bool take_back() {
    if constexpr (requires(Result<T>& result) { give_back_unseen(*result); }) {
      if (result_ && *result_) {
        give_back_unseen(**std::exchange(result_, nullptr));
        return true;
      }
    }
    return false;
  }
  std::unique_ptr<Result<T>> result_;
};

template <class T, class Outcome, class Handler>
class Operation final : public PendingOperation, public std::enable_shared_from_this<Operation<T, Outcome, Handler>> {
 public:
  Operation(Handler handler, const std::stop_token& outer) : forward_(outer, [this] { stop_.request_stop(); }) {
    const Executor executor = io::get_associated_executor(handler);
    waiter_ = std::make_unique<Waiter>(Waiter{io::make_work_guard(executor), std::move(handler)});
  }

  template <class Start>
  void begin(Start& start) {
#ifdef CONCLAVE_ASIO_HAS_SLOTS
    if (auto slot = io::get_associated_cancellation_slot(waiter_->handler); slot.is_connected())
      slot.assign([stop = stop_](io::cancellation_type) mutable { stop.request_stop(); });
#endif
    // The system's executor outlives every client, and asking for its context would start threads.
    if constexpr (io::can_query<Executor, io::execution::context_t>::value && !std::is_same_v<Executor, io::system_executor>) {
      io::execution_context& context = io::query(waiter_->work.get_executor(), io::execution::context);
      list_ = io::use_service<PendingService>(context).list;
      const std::lock_guard lock(list_->mutex);
      list_->operations.insert(this->shared_from_this());
    }
    // Without an executor of its own, the handler runs on the client's thread like any callback.
    const PromptResults prompt(list_ != nullptr);
    start([self = this->shared_from_this()](Result<T> result) { self->complete(std::move(result)); }, stop_.get_token());
    begun_ = true;
  }

  void abandon() override {
    std::unique_lock lock(mutex_);
    const auto waiter = std::move(waiter_);
    lock.unlock();
    stop_.request_stop();
  }

 private:
  using Executor = io::associated_executor_t<Handler>;
  struct Waiter {
    io::executor_work_guard<Executor> work;
    Handler handler;
  };

  void complete(Result<T> result) {
    Delivery<T> delivery(std::move(result));
    {
      const std::lock_guard lock(mutex_);  // keeps the context from shutting down while its executor is used
      if (const auto waiter = std::move(waiter_)) {
        auto call = [handler = std::move(waiter->handler), delivery = std::move(delivery), stop = stop_]() mutable {
          std::move(handler)(Outcome(delivery.deliver(stop.stop_requested())));
        };
        // A handler with an executor of its own must not run inside the initiating function.
        if (list_ && !begun_)
          io::post(waiter->work.get_executor(), std::move(call));
        else
          io::dispatch(waiter->work.get_executor(), std::move(call));
      }
    }
    if (!list_) return;
    const std::lock_guard lock(list_->mutex);
    list_->operations.erase(this->shared_from_this());
  }

  std::stop_source stop_;
  std::stop_callback<std::function<void()>> forward_;
  std::shared_ptr<PendingList> list_;
  std::atomic<bool> begun_{false};
  std::mutex mutex_;
  std::unique_ptr<Waiter> waiter_;
};

/// `start(callback, stop_token)` begins the call, whose callback takes a Result<T>. The stop token is raised by `stop`, by the
/// cancellation slot of `token`, and when the execution context shuts down. The handler gets the result as an Outcome.
template <class T, class Outcome = Result<T>, class Start, class Token>
auto initiate(Start start, std::stop_token stop, Token&& token) {
  const auto begin = [](auto handler, Start how, const std::stop_token& outer) {
    std::make_shared<Operation<T, Outcome, decltype(handler)>>(std::move(handler), outer)->begin(how);
  };
  return io::async_initiate<Token, void(Outcome)>(begin, token, std::move(start), std::move(stop));
}

}  // namespace with_boost or standalone
}  // namespace conclave::detail
