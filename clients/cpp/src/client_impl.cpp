#include "client_impl.hpp"

#include <algorithm>
#include <ctime>
#include <random>
#include <thread>

#include "conclave/connection_file.hpp"
#include "conclave/credentials.hpp"
#include "process_exit.hpp"

namespace conclave {
namespace {

/// After a sleep of the machine a timer on the monotonic clock is late by the sleep: it is never set further than this.
constexpr Duration timer_max = seconds(1);
/// How long a client that is closed waits for its socket to take what it sent last.
constexpr int last_frames_rounds = 100;
constexpr Duration last_frames_pause = milliseconds(1);
constexpr Duration cleanup_timeout = seconds(3);        ///< until the first request succeeds
constexpr Duration cleanup_stall_timeout = seconds(15);  ///< between two that do
constexpr Duration cleanup_timeout_max = seconds(60);
constexpr Duration revocation_timeout = seconds(3);

ClientNews::Kind kind_of(const client::OutageTold& outage) {
  if (outage.lasting) return outage.lasting == Errc::wrong_cluster ? ClientNews::Kind::replaced : ClientNews::Kind::login_refused;
  return outage.over ? ClientNews::Kind::reachable : ClientNews::Kind::unreachable;
}

/// None while the file is unusable, as it may be in the middle of a change.
std::vector<std::string> endpoints_in_file(const std::string& path) {
  auto file = read_connection_file(path);
  return file ? std::move(file->endpoints) : std::vector<std::string>();
}

client::SessionOptions core_options(const ClientOptions& from) {
  client::SessionOptions to;
  to.endpoints = from.endpoints;
  if (!from.endpoints_file.empty() && endpoints_in_file(from.endpoints_file) == from.endpoints)
    to.current_endpoints = [path = from.endpoints_file] { return endpoints_in_file(path); };
  to.follow_leader = from.follow_leader;
  to.fail_fast = from.fail_fast;
  to.follow_restore = from.follow_restore;
  to.use_session = from.exactly_once;
  to.session_ttl = client::clamp_span(from.session_ttl);
  to.owner = from.name;
  to.connect_timeout = client::clamp_span(from.connect_timeout);
  to.user = from.user;
  to.password = password_source({from.user, from.password, from.password_file});
  to.zone = from.zone;
  return to;
}

LeaseState state_of(client::LeaseHealth health) {
  switch (health) {
    case client::LeaseHealth::alive: return LeaseState::alive;
    case client::LeaseHealth::jeopardy: return LeaseState::jeopardy;
    case client::LeaseHealth::lost: return LeaseState::lost;
  }
  return LeaseState::lost;
}

}  // namespace

Client::Impl::Impl(ClientOptions options_in)
    : options(std::move(options_in)),
      io_thread(options.io ? std::exchange(options.io, nullptr) : IoThread::start()),
      io_state(io_thread->state()),
      runner(*io_state) {
  client::SessionOptions session = core_options(options);
  session.may_end_session = [this] {
    const std::scoped_lock lock(session_mutex);
    if (!is_session_known) idle_session_id = session_id.exchange(0);
    return !is_session_known;
  };
  if (options.on_news) on_news = CallbackGate().queued(*this, std::exchange(options.on_news, nullptr));
  core = std::make_unique<client::SessionCore>(std::move(session), Prng(random()), now());
}

Client::Impl::~Impl() = default;

Instant Client::Impl::now() const {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return Instant(std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec));
}

std::int64_t Client::Impl::wall_millis() const {
  return std::chrono::duration_cast<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

std::uint64_t Client::Impl::random() {
  std::random_device entropy;
  return (static_cast<std::uint64_t>(entropy()) << 32) | entropy();
}

Result<void> Client::Impl::start() {
  if (options.tls) {
    client::guard_tls_at_exit(io_state);
    // Told in the loop, where the links are made.
    auto made = client::make_tls(*options.tls, [this](const Result<void>& outcome) {
      if (!outcome) tell_news({ClientNews::Kind::files_not_read, outcome.error().context});
    });
    if (!made) return fail(made.error());
    tls = std::move(*made);
  }
  open = true;
  asio::post(runner.io, [self = shared_from_this()] { self->pump(); });
  return {};
}

/// Asked on another thread than the client's.
bool Client::Impl::has_sent_all() {
  bool all = true;
  run_and_wait([this, &all] {
    for (const auto& [link, channel] : channels) all = all && channel->is_idle();
  });
  return all;
}

/// A program often ends right after a wait has timed out, while a recipe still takes back what that wait has written.
void Client::Impl::await_cleanup() {
  if (runner.is_this_thread()) return;
  const auto is_busy = [](const auto& busy) { return busy(); };
  const Instant latest = now() + cleanup_timeout_max;
  Instant until = latest;  // the first look waits for all that was posted before it
  std::optional<std::uint64_t> succeeded;
  // Twice in a row, because a callback that ran just before the first look may have posted more to take back.
  for (int idle_looks = 0; idle_looks < 2 && (!succeeded || now() < std::min(until, latest));) {
    bool busy = false;
    run_in_turn([&] {
      busy = std::any_of(close_delays.begin(), close_delays.end(), is_busy);
      const ClientStats stats = core->stats();
      const std::uint64_t count = stats.requests - stats.failures;
      if (!succeeded) until = now() + cleanup_timeout;
      if (succeeded && *succeeded != count) until = now() + cleanup_stall_timeout;
      if (busy) succeeded = count;
    });
    idle_looks = busy ? 0 : idle_looks + 1;
    if (busy) std::this_thread::sleep_for(last_frames_pause);
  }
}

void Client::Impl::stop() {
  if (!open.exchange(false)) return;
  await_cleanup();
  run_in_turn([this] {
    drain_inbox();
    for (const Work& closer : closers) closer();
    pump();
  });
  // What was asked last is behind other frames perhaps.
  for (int rounds = 0; rounds < last_frames_rounds && !runner.is_this_thread() && !has_sent_all(); ++rounds)
    std::this_thread::sleep_for(last_frames_pause);
  {
    const std::lock_guard lock(inbox_mutex);
    refusing = true;
  }
  run_in_turn([this] { end_calls(); });
  if (!runner.is_this_thread()) await_revocations();
  run_in_turn([this] { close_core(); });
  for (bool is_idle = runner.is_this_thread(); !is_idle;) run_in_turn([&] { is_idle = callbacks_waiting == 0 && !pump_is_posted; });
  io_thread.reset();
  const std::lock_guard turn(ended_mutex);
  std::vector<Work> left;  // goes without the lock of the inbox
  const std::lock_guard lock(inbox_mutex);
  ended = true;
  left.swap(refused);
}

/// Sending is not enough: a member that fails to write to a closed socket drops the requests that it has not read yet.
void Client::Impl::await_revocations() {
  for (const Instant until = now() + revocation_timeout; now() < until; std::this_thread::sleep_for(last_frames_pause)) {
    bool awaits = false;
    begin([&] { awaits = core->awaits_revocations(); }).wait();
    if (!awaits) return;
  }
}

void Client::Impl::end_calls() {
  drain_inbox();
  core->begin_close(now());
  closed = true;
  pump();
  while (!loss_waits.empty()) end_loss_waits(loss_waits.begin()->first.first, fail(why_closed()));
  // What handlers hold may hold this.
  std::exchange(kept, {}).clear();
  std::exchange(leases, {}).clear();
  std::exchange(watches, {}).clear();
}

void Client::Impl::close_core() {
  core->close(now());
  pump();
  timer.reset();
  for (auto& [link, channel] : channels) channel->close();
  channels.clear();
}

std::future<void> Client::Impl::begin(const std::function<void()>& work) {
  const auto done = std::make_shared<std::promise<void>>();  // shared: who waits may be gone before set_value() has returned
  asio::post(runner.io, [&work, done] {
    work();
    done->set_value();
  });
  return done->get_future();
}

bool Client::Impl::run_and_wait(const std::function<void()>& work) {
  if (runner.forks.in_child()) return false;
  if (runner.is_this_thread()) {
    const client::LoopRunner::Lock lock(runner.turns);
    work();
    return true;
  }
  std::future<void> done;
  {
    const std::lock_guard lock(inbox_mutex);
    if (refusing) return false;
    done = begin(work);
  }
  done.wait();
  return true;
}

void Client::Impl::execute(Request&& request, std::optional<std::chrono::milliseconds> timeout, Callback&& done,
                           std::stop_token stop) {
  const auto waiting_done = std::make_shared<Callback>(std::move(done));
  const auto tell = [this, waiting_done, is_prompt = PromptResults::are_wanted()](Result<Reply> reply) {
    deliver(std::exchange(*waiting_done, nullptr), std::move(reply), is_prompt);
  };
  if (!try_execute(std::move(request), timeout, tell, std::move(stop))) (*waiting_done)(fail(why_closed()));
}

bool Client::Impl::try_execute(Request&& request, std::optional<std::chrono::milliseconds> timeout, Callback&& done,
                               std::stop_token stop) {
  if (runner.forks.in_child()) return false;
  if (runner.is_this_thread()) {
    submit_within(std::move(request), timeout, std::move(done), stop);
    return true;
  }
  const std::lock_guard lock(inbox_mutex);
  if (refusing) return false;
  inbox.push_back({std::move(request), timeout, std::move(done), std::move(stop)});
  if (inbox.size() > 1) return true;
  asio::post(runner.io, [self = shared_from_this()] {
    const bool was_posted = std::exchange(self->pump_is_posted, true);  // the pump below serves them all
    self->drain_inbox();
    self->pump_is_posted = was_posted;
    self->pump();
  });
  return true;
}

void Client::Impl::drain_inbox() {
  std::vector<Submission> taken;
  {
    const std::lock_guard lock(inbox_mutex);
    taken.swap(inbox);
  }
  for (Submission& one : taken) submit_within(std::move(one.request), one.timeout, std::move(one.done), one.stop);
}

Instant Client::Impl::deadline_after(std::optional<std::chrono::milliseconds> timeout) const {
  return now() + client::clamp_span(timeout.value_or(options.request_timeout));
}

void Client::Impl::submit_within(Request&& request, std::optional<milliseconds> timeout, Callback&& done,
                                 const std::stop_token& stop) {
  const client::LoopRunner::Lock lock(runner.turns);
  if (!stop.stop_possible()) {
    submit(std::move(request), deadline_after(timeout), std::move(done));
    return;
  }
  const auto on_stop = std::make_shared<std::optional<std::stop_callback<Work>>>();  // lives until the request has completed
  const client::OperationId id = submit(std::move(request), deadline_after(timeout),
                                        [on_stop, done = std::move(done)](Result<Reply> reply) { done(std::move(reply)); });
  if (stop.stop_requested()) return cancel(id);
  on_stop->emplace(stop, [this, id] { post([this, id] { cancel(id); }); });
}

void Client::Impl::pump_later() {
  if (pumping || pump_is_posted) return;  // a pump goes on until the core wants nothing more
  pump_is_posted = true;
  asio::post(runner.io, [self = shared_from_this()] {
    self->pump_is_posted = false;
    self->pump();
  });
}

/// Carries out what the core wants done until it wants nothing more.
void Client::Impl::pump() {
  if (pumping) return;  // a callback called us: the loop below goes on when it returns
  pumping = true;
  core->on_time(now());
  do {
    for (std::vector<client::Action> actions = core->take_actions(); !actions.empty(); actions = core->take_actions()) {
      for (client::Action& action : actions) carry_out(action);
      for (auto& [link, channel] : channels) channel->flush();
    }
  } while (ring_due());
  refresh_kept();
  session_id = core->session().value();
  if (idle_session_id != 0 && session_id != 0) idle_session_id = 0;
  pumping = false;
  arm_timer();
}

void Client::Impl::carry_out(client::Action& action) {
  if (auto* to = std::get_if<client::Connect>(&action)) return connect(*to);
  if (auto* send = std::get_if<client::Send>(&action)) {
    const auto channel = channels.find(send->link);
    if (channel != channels.end()) channel->second->send(send->frame);
  } else if (auto* gone = std::get_if<client::Disconnect>(&action)) {
    const auto channel = channels.find(gone->link);
    if (channel == channels.end()) return;
    channel->second->flush();
    channel->second->close();
    channels.erase(channel);
  } else if (auto* completed = std::get_if<client::Completed>(&action)) {
    const auto found = waiting.find(completed->operation);
    if (found == waiting.end()) return;
    const Callback done = std::move(found->second);
    waiting.erase(found);
    done(std::move(completed->outcome));
  } else if (auto* told = std::get_if<client::WatchTold>(&action)) {
    tell_watches(*told);
  } else if (auto* lease = std::get_if<client::LeaseTold>(&action)) {
    if (const auto mine = kept.find(lease->lease); mine != kept.end()) {
      const auto observer = mine->second;  // the callback may forget the lease
      return observer->on_health(lease->health);
    }
    if (lease->health == client::LeaseHealth::lost) end_loss_waits(lease->lease, {});
    const auto found = leases.find(lease->lease);
    if (found == leases.end() || !found->second) return;
    const LeaseHandler handler = found->second;
    handler(state_of(lease->health));
  } else if (auto* outage = std::get_if<client::OutageTold>(&action)) {
    tell_news({kind_of(*outage), std::move(outage->why)});
  }
}

void Client::Impl::end_loss_waits(LeaseId lease, const Result<void>& outcome) {
  for (auto it = loss_waits.lower_bound({lease, 0}); it != loss_waits.end() && it->first.first == lease;
       it = loss_waits.lower_bound({lease, 0}))
    loss_waits.extract(it).mapped()(outcome);
}

/// Each connection to a host begins with another of its addresses. They are sorted, because name servers rotate them too.
void Client::Impl::rotate(const std::string& endpoint, net::Lookups::Endpoints& addresses) {
  const auto [last, is_first] = last_addresses.try_emplace(endpoint, addresses.front());
  if (!is_first) {
    std::sort(addresses.begin(), addresses.end());
    std::rotate(addresses.begin(), std::upper_bound(addresses.begin(), addresses.end(), last->second), addresses.end());
    last->second = addresses.front();
  }
  core->on_resolved(endpoint, addresses.size());
  pump_later();
}

void Client::Impl::connect(const client::Connect& to) {
  const client::LinkId link = to.link;
  client::Channel::Handlers handlers;
  handlers.resolved = [this, endpoint = to.endpoint](net::Lookups::Endpoints& addresses) { rotate(endpoint, addresses); };
  handlers.handshake_started = [this, link] { core->on_handshake_started(link); };
  handlers.connected = [this, link] {
    core->on_connected(link, now());
    pump();
  };
  handlers.frame = [this, link](const protocol::Frame& frame) { core->on_frame(link, frame, now()); };
  handlers.frames_end = [this] { pump(); };
  handlers.closed = [this, link](const Error& why) {
    channels.erase(link);
    core->on_closed(link, why, now());
    pump();
  };
  auto channel = std::make_shared<client::Channel>(runner.io, runner.lookups, tls, std::move(handlers));
  channels.emplace(link, channel);
  asio::post(runner.io, [channel, endpoint = to.endpoint] { channel->connect(endpoint); });
}

/// Sets the timer only when it would ring too late: setting it costs more than a needless look now and then.
void Client::Impl::arm_timer() {
  auto deadline = core->next_deadline();
  if (!calls.empty() && (!deadline || calls.begin()->first.first < *deadline)) deadline = calls.begin()->first.first;
  if (!deadline || !timer) return;
  const Instant at = now();
  const Instant ring = std::min(*deadline, at + timer_max);
  if (timer_at && *timer_at <= ring) return;
  timer_at = ring;
  timer->expires_after(std::max(ring - at, Duration::zero()));
  timer->async_wait([weak = weak_from_this()](const asio::error_code& error) {
    const auto self = error ? nullptr : weak.lock();
    if (!self) return;
    self->timer_at.reset();
    self->pump();
  });
}

}  // namespace conclave
