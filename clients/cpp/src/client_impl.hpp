#pragma once

#include "channel.hpp"

#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <unordered_map>
#include <vector>

#include "conclave/callback_gate.hpp"
#include "conclave/client.hpp"
#include "conclave/client/session_core.hpp"
#include "conclave/client_loop.hpp"
#include "io_thread_state.hpp"
#include "program_loop.hpp"

namespace conclave {

/// The glue between the program's threads, the pure core and the network. The event loop runs everything but the public functions,
/// which post, and the program's callbacks (LoopRunner).
struct Client::Impl final : ClientLoop, std::enable_shared_from_this<Client::Impl> {
  explicit Impl(ClientOptions options);
  ~Impl() override;
  [[nodiscard]] Result<void> start();
  void stop();
  [[nodiscard]] bool has_sent_all();
  void await_cleanup();

  /// `done` runs in the loop. False, and nothing is done, once the client is closed.
  [[nodiscard]] bool try_execute(Request&& request, std::optional<std::chrono::milliseconds> timeout, Callback&& done, std::stop_token stop);
  /// `done` is the program's.
  void execute(Request&& request, std::optional<std::chrono::milliseconds> timeout, Callback&& done, std::stop_token stop = {});
  /// Runs `work` on the client's thread and waits for it; at once if it is that thread. False, and nothing is run, once the client
  /// is closed.
  bool run_and_wait(const std::function<void()>& work);
  /// Begins to run it there; it lives until that is done.
  [[nodiscard]] std::future<void> begin(const std::function<void()>& work);
  /// For the steps of closing, which also end the program's own recipes: runs `work` with the loop held, after the callbacks that are
  /// queued, and waits for it. At once on the client's thread.
  void run_in_turn(const std::function<void()>& work);
  void end_calls();
  void await_revocations();
  void close_core();

  /// Pumps soon: what is done until then shares one pass.
  void pump_later();

  // On the client's thread.
  void pump();
  [[nodiscard]] Instant deadline_after(std::optional<std::chrono::milliseconds> timeout) const;
  void rotate(const std::string& endpoint, net::Lookups::Endpoints& addresses);
  void drain_inbox();
  void carry_out(client::Action& action);
  void connect(const client::Connect& connect);
  void arm_timer();

  // ClientLoop
  bool post(Work task) override;
  [[nodiscard]] bool is_this_thread() const override;
  [[nodiscard]] bool is_closed() const override { return closed || runner.forks.in_child(); }
  [[nodiscard]] Error why_closed() const override;
  [[nodiscard]] Instant now() const override;  ///< CLOCK_BOOTTIME
  [[nodiscard]] std::int64_t wall_millis() const override;
  [[nodiscard]] std::uint64_t random() override;
  client::OperationId submit(Request request, Instant deadline, Callback done) override;
  void cancel(client::OperationId operation) override;
  client::LocalWatchId watch(WatchOptions watch_options, Notice notice) override;
  client::LocalWatchId watch_turn(TurnOptions turn, Notice notice) override;
  client::QueuedUp queue_up(Write place, Instant deadline, Callback done, TurnOptions turn, Notice notice) override;
  void unwatch(client::LocalWatchId id) override;
  void keep_alive(LeaseId lease, milliseconds ttl, Instant granted_at, std::shared_ptr<client::LeaseObserver> observer) override;
  void forget_lease(LeaseId lease) override;
  client::TimerId call_at(Instant when, Work task) override;
  void cancel_timer(client::TimerId id) override;
  void on_close(Work task) override;
  void delay_close(std::function<bool()> busy) override;
  void submit_within(Request&& request, std::optional<milliseconds> timeout, Callback&& done,
                     const std::stop_token& stop) override;
  void warn(const std::string& text) override;
  [[nodiscard]] std::string trouble() const override;
  [[nodiscard]] std::shared_ptr<ClientLoop> recipe_loop() override { return shared_from_this(); }
  void call_back(Work callback) override;
  void hand_over(Work wake) override { runner.turns.hand_over(std::move(wake)); }
  void request_stop(std::stop_source source) override { runner.turns.request_stop(std::move(source)); }
  [[nodiscard]] std::shared_ptr<void> attachment(const std::function<std::shared_ptr<void>(ClientLoop&)>& make) override;
  void refresh_kept();
  /// Runs the calls that are due; whether there were any.
  bool ring_due();

  /// Any thread: why a call that waits for the client's thread may not be made here.
  [[nodiscard]] std::optional<Error> why_not_wait() const;

  ClientOptions options;
  std::shared_ptr<client::TlsSetup> tls;
  std::shared_ptr<IoThread> io_thread;  ///< let go of by stop()
  std::shared_ptr<IoThread::State> io_state;
  IoThread::State& runner;  ///< in io_state
  std::optional<asio::steady_timer> timer{runner.io};
  std::optional<Instant> timer_at;  ///< what the timer is set to
  std::unique_ptr<client::SessionCore> core;
  std::map<client::LinkId, std::shared_ptr<client::Channel>> channels;
  std::unordered_map<client::OperationId, Callback> waiting;
  struct WatchEntry {
    enum class Delivery : std::uint8_t { in_loop, callback };
    explicit WatchEntry(WatchHandler handler_in) : handler(std::move(handler_in)) {}
    WatchHandler handler;
    Delivery delivery = Delivery::in_loop;
    CallbackGate gate;
    std::atomic<bool> is_ended = false;  ///< notices that are queued are dropped
  };

  // Callbacks (client_callbacks.cpp).
  void tell_news(const ClientNews& news);
  void tell_watches(client::WatchTold& told);
  void resume_watches();
  std::function<void(const ClientNews&)> on_news;  ///< queues ClientOptions::on_news
  std::atomic<std::size_t> callbacks_waiting{0};
  bool has_warned = false;  ///< of the last callback
  std::atomic<std::size_t> watch_backlog_bytes{0};
  std::set<client::LocalWatchId> paused_watches;
  std::atomic<bool> has_paused_watches{false};

  std::map<client::LocalWatchId, std::shared_ptr<WatchEntry>> watches;
  std::map<LeaseId, LeaseHandler> leases;
  /// Ends the calls of Lease::wait_lost() for a lease.
  void end_loss_waits(LeaseId lease, const Result<void>& outcome);
  std::map<std::pair<LeaseId, std::uint64_t>, std::function<void(Result<void>)>> loss_waits;
  std::map<std::string, asio::ip::tcp::endpoint> last_addresses;  ///< tried first, of each endpoint
  std::atomic<std::uint64_t> session_id{0};
  std::atomic<std::uint64_t> idle_session_id{0};  ///< the session that was let go for idleness, until there is another
  std::mutex session_mutex;       ///< so that the program never learns the id of a session that has just been let go
  bool is_session_known = false;  ///< the program has asked for the id, and may have attached keys to it
  bool pumping = false;
  bool pump_is_posted = false;
  std::atomic<bool> open{false};
  std::atomic<bool> closed{false};  ///< the core is closed

  std::map<LeaseId, std::shared_ptr<client::LeaseObserver>> kept;
  std::map<std::pair<Instant, client::TimerId>, Work> calls;
  std::map<client::TimerId, Instant> call_times;
  std::uint64_t calls_made = 0;
  std::vector<Work> closers;
  std::vector<std::function<bool()>> close_delays;

  struct Submission {
    Request request;
    std::optional<std::chrono::milliseconds> timeout;
    Callback done;
    std::stop_token stop;
  };
  std::mutex inbox_mutex;
  std::vector<Submission> inbox;  ///< of other threads; one wake-up takes all that is there
  /// Nothing is taken from other threads any more, so that whatever was taken is run before the client is closed.
  bool refusing = false;
  bool ended = false;         ///< nothing of this client runs on its thread any more
  std::vector<Work> refused;  ///< until then: what they hold may be in use there
  /// Afterwards: handles that share recipe state take turns to destroy it.
  std::recursive_mutex ended_mutex;
  std::mutex attach_mutex;    ///< not the inbox's: what is attached may post
  std::shared_ptr<void> attached;
  ProgramLoop program_loop{*this};  ///< last, as `attached`: a hub that goes still uses the rest
};

}  // namespace conclave
