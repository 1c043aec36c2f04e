#include "operations.hpp"

#include <algorithm>
#include <vector>

namespace conclave::c {

std::stop_token& bound_stop() {
  thread_local std::stop_token token;
  SignalStop::flush();  // every operation asks here, so none overtakes a stop that was raised before it
  return token;
}

Operations::Number Operations::next() {
  const std::lock_guard lock(mutex_);
  return ++last_;
}

std::stop_token Operations::add(Number number, const conclave_stop* stop, const std::stop_token& also,
                                std::function<void(Error)> refuse) {
  const auto operation = std::make_shared<Operation>();
  operation->refuse = std::move(refuse);
  {
    const std::lock_guard lock(mutex_);
    under_way_.emplace(number, operation);
  }
  if (stop != nullptr)
    operation->stopped_by_program.emplace(stop->token(), [source = operation->stop]() mutable { source.request_stop(); });
  operation->stopped_by_thread.emplace(also, [source = operation->stop]() mutable { source.request_stop(); });
  return operation->stop.get_token();
}

bool Operations::finish(Number number) {
  std::shared_ptr<Operation> ended;  // goes without the lock: its end may wait for a stop that is being raised
  const std::lock_guard lock(mutex_);
  const auto found = under_way_.find(number);
  if (found == under_way_.end()) return false;
  ended = std::move(found->second);
  under_way_.erase(found);
  ++telling_;
  return true;
}

void Operations::told() {
  const std::lock_guard lock(mutex_);
  if (--telling_ == 0) all_told_.notify_all();
}

void Operations::on_loop(std::function<void()> work, bool wait_for_it) {
  if (InCallback::of(client_) || loop_->is_this_thread()) return work();
  const auto done = std::make_shared<std::promise<void>>();
  const auto shared = std::make_shared<std::function<void()>>(std::move(work));
  const bool posted = loop_->post([loop = loop_.get(), shared, done] {
    loop->call_back([shared, done] {
      (*shared)();
      done->set_value();
    });
  });
  if (!posted) return (*shared)();
  if (wait_for_it) done->get_future().wait();
}

void Operations::end() {
  if (forks_.in_child()) return;
  std::map<Number, std::shared_ptr<Operation>> left;
  {
    const std::lock_guard lock(mutex_);
    left.swap(under_way_);
  }
  for (const auto& [number, operation] : left) operation->stop.request_stop();
  const auto refuse = [this, &left] {
    const InCallback scope(client_);
    for (const auto& [number, operation] : left) operation->refuse({Errc::cancelled, "the handle was freed"});
  };
  // Only the handle's own callbacks are waited for: another one may be blocked by the caller.
  const bool calls_program = std::ranges::any_of(left, [](const auto& each) { return !each.second->is_prompt; });
  calls_program ? on_loop(refuse, true) : refuse();
  if (InCallback::of(client_) || loop_->is_this_thread()) return;
  std::unique_lock lock(mutex_);
  all_told_.wait(lock, [this] { return telling_ == 0; });
}

void Attempt::set_timeout(std::int64_t timeout_ms) {
  if (timeout_ms == CONCLAVE_FOREVER || operations_ == nullptr) return;
  timeout = in.timeout(timeout_ms);
  if (!timeout) timeout = operations_->default_timeout();
}

std::optional<Error> Attempt::refusal(bool blocking) const {
  if (in.error()) return in.error();
  if (operations_->loop()->is_closed()) return operations_->loop()->why_closed();
  if (blocking && (InCallback::of(operations_->client()) || operations_->loop()->is_this_thread()))
    return Error{would_deadlock, "cannot make a blocking call from a callback; use the _async form"};
  return std::nullopt;
}

}  // namespace conclave::c

std::stop_token conclave_stop::token() const {
  if (!followed.stop_possible()) return raised.token();
  std::call_once(joined_, [this] {
    either_ = std::stop_source();
    by_raising_.emplace(raised.token(), [this] { either_.request_stop(); });
    by_following_.emplace(followed, [this] { either_.request_stop(); });
  });
  if (is_raised()) either_.request_stop();
  return either_.get_token();
}

extern "C" {

conclave_stop* conclave_stop_new(void) {
  try {
    return new conclave_stop;
  } catch (...) {
    return nullptr;
  }
}
void conclave_stop_raise(conclave_stop* stop) {
  if (stop != nullptr) stop->raised.request();
}
bool conclave_stop_is_raised(const conclave_stop* stop) { return stop != nullptr && stop->is_raised(); }
void conclave_stop_bind(const conclave_stop* stop) {
  conclave::c::bound_stop() = stop == nullptr ? std::stop_token() : stop->token();
}
void conclave_stop_free(conclave_stop* stop) {
  if (stop != nullptr && !stop->is_lent) delete stop;
}

}  // extern "C"
