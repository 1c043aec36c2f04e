#pragma once

#include <mutex>
#include <set>

#include "conclave/client.hpp"
#include "conclave/client_loop.hpp"

namespace conclave {

/// What Client::loop() gives to the program. All that is given to it runs as a callback of the program, so it may share data
/// with the other callbacks, and cannot hold up the loop.
class ProgramLoop final : public ClientLoop {
 public:
  explicit ProgramLoop(Client::Impl& client) : client_(client) {}

  bool post(Work work) override;
  client::OperationId submit(Request request, Instant deadline, Callback done) override;
  void submit_within(Request&& request, std::optional<milliseconds> timeout, Callback&& done, const std::stop_token& stop) override;
  client::LocalWatchId watch(WatchOptions options, Notice notice) override;
  client::LocalWatchId watch_turn(TurnOptions options, Notice notice) override;
  client::QueuedUp queue_up(Write place, Instant deadline, Callback done, TurnOptions turn, Notice notice) override;
  void keep_alive(LeaseId lease, milliseconds ttl, Instant granted_at, std::shared_ptr<client::LeaseObserver> observer) override;
  client::TimerId call_at(Instant when, Work work) override;
  void cancel_timer(client::TimerId timer) override;

  /// In the loop: Store::on_fenced.
  void tell_fenced(const Guard& guard);

  // These only pass the call on.
  void cancel(client::OperationId operation) override { recipes().cancel(operation); }
  void unwatch(client::LocalWatchId watch) override { recipes().unwatch(watch); }
  void forget_lease(LeaseId lease) override { recipes().forget_lease(lease); }
  [[nodiscard]] Instant now() const override { return recipes().now(); }
  [[nodiscard]] std::int64_t wall_millis() const override { return recipes().wall_millis(); }
  [[nodiscard]] std::uint64_t random() override { return recipes().random(); }
  [[nodiscard]] bool is_closed() const override { return recipes().is_closed(); }
  [[nodiscard]] std::string trouble() const override { return recipes().trouble(); }
  void warn(const std::string& text) override { recipes().warn(text); }
  [[nodiscard]] bool is_this_thread() const override { return recipes().is_this_thread(); }
  [[nodiscard]] Error why_closed() const override { return recipes().why_closed(); }
  void on_close(Work work) override { recipes().on_close(std::move(work)); }
  void delay_close(std::function<bool()> busy) override { recipes().delay_close(std::move(busy)); }
  [[nodiscard]] std::shared_ptr<void> attachment(const std::function<std::shared_ptr<void>(ClientLoop&)>& make) override;
  [[nodiscard]] std::shared_ptr<ClientLoop> recipe_loop() override { return recipes().recipe_loop(); }
  void call_back(Work callback) override { recipes().call_back(std::move(callback)); }
  void hand_over(Work wake) override { wake(); }  // its caller has waited for the earlier callbacks itself
  void request_stop(std::stop_source source) override { recipes().request_stop(std::move(source)); }

 private:
  [[nodiscard]] ClientLoop& recipes() const;
  [[nodiscard]] Callback deferred(Callback done);

  Client::Impl& client_;
  std::set<client::TimerId> timers_;  // neither run nor cancelled
  std::mutex attach_mutex_;
  std::shared_ptr<void> attached_;
};

}  // namespace conclave
