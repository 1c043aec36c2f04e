#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "conclave/client/store.hpp"

namespace conclave::sim {

/// Passes every call on. A test overrides the calls that it wants to observe or disturb.
class ForwardingStore : public client::Store {
 public:
  explicit ForwardingStore(Store& store) : store_(store) {}

  client::OperationId submit(Request request, Instant deadline, Callback done) override {
    return store_.submit(std::move(request), deadline, std::move(done));
  }
  [[nodiscard]] Instant now() const override { return store_.now(); }
  [[nodiscard]] std::int64_t wall_millis() const override { return store_.wall_millis(); }
  [[nodiscard]] std::uint64_t random() override { return store_.random(); }
  [[nodiscard]] bool is_closed() const override { return store_.is_closed(); }
  void cancel(client::OperationId operation) override { store_.cancel(operation); }
  client::LocalWatchId watch(WatchOptions options, Notice notice) override { return store_.watch(options, notice); }
  client::LocalWatchId watch_turn(TurnOptions options, Notice notice) override { return store_.watch_turn(options, notice); }
  client::QueuedUp queue_up(Write place, Instant deadline, Callback done, TurnOptions turn, Notice notice) override {
    return store_.queue_up(place, deadline, done, turn, notice);
  }
  void unwatch(client::LocalWatchId watch) override { store_.unwatch(watch); }
  void keep_alive(LeaseId lease, milliseconds ttl, Instant granted_at, std::shared_ptr<client::LeaseObserver> observer) override {
    store_.keep_alive(lease, ttl, granted_at, observer);
  }
  void forget_lease(LeaseId lease) override { store_.forget_lease(lease); }
  client::TimerId call_at(Instant when, std::function<void()> work) override { return store_.call_at(when, work); }
  void cancel_timer(client::TimerId timer) override { store_.cancel_timer(timer); }

 private:
  Store& store_;
};

/// Keeps one transaction back, and tells its sender that the outcome is unknown. The test may send the transaction later.
class DelayingStore final : public ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;

  void delay_next_put(std::string key) { key_ = std::move(key); }

  client::OperationId submit(Request request, Instant deadline, Callback done) override {
    if (delayed || !puts_key(request)) return ForwardingStore::submit(std::move(request), deadline, std::move(done));
    delayed = std::move(request);
    done(fail(Errc::unknown_outcome));
    return {};
  }

  std::optional<Request> delayed;

 private:
  [[nodiscard]] bool puts_key(const Request& request) const {
    const auto* const write = std::get_if<Write>(&request);
    const auto* const txn = write != nullptr ? std::get_if<Txn>(&write->body) : nullptr;
    return txn != nullptr && std::ranges::any_of(txn->success, [&](const Op& op) {
             const auto* const put = std::get_if<PutOp>(&op.body);
             return put != nullptr && put->key == key_;
           });
  }

  std::string key_;
};

}  // namespace conclave::sim
