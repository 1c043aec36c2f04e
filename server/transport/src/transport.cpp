#include "conclave/transport/transport.hpp"

#include <asio/executor_work_guard.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <utility>

#include "client_table.hpp"
#include "conclave/net/known_certificates.hpp"
#include "hub.hpp"
#include "listener.hpp"
#include "loaded_certificates.hpp"
#include "mailbox.hpp"
#include "member_tls.hpp"
#include "peer_table.hpp"
#include "tls.hpp"

namespace conclave::transport {
namespace {

/// So that a flood on the sockets cannot keep the engine from running.
constexpr Duration socket_time_per_pass_max = milliseconds(2);
/// However far the next deadline is, the loop looks up this often.
constexpr Duration sleep_max = seconds(1);

}  // namespace

struct Transport::Parts {
  Parts(const Config& settings, LogSink& sink)
      : config(settings),
        log(sink),
        hub(config, log, counters),
        work(asio::make_work_guard(hub.io)),
        mailbox(hub.io),
        sweeper(hub.io) {}

  Result<void> open();
  void start();
  void stop();
  void sweep();
  void drain_sockets();
  void deliver(Driven& driven);
  [[nodiscard]] bool leads() const { return hub.member.leader == config.self; }
  void sleep_until(Instant deadline);
  void wait_for_signal();

  Config config;
  LogSink& log;
  Counters counters;
  Hub hub;
  asio::executor_work_guard<asio::io_context::executor_type> work;
  Mailbox mailbox;
  MemberTls tls{hub, [this] { return peers->probe_targets(); }};
  std::unique_ptr<ClientTable> clients;
  std::unique_ptr<PeerTable> peers;
  std::unique_ptr<Listener> client_listener;
  std::vector<std::unique_ptr<Listener>> peer_listeners;
  asio::steady_timer sweeper;
  std::unique_ptr<asio::signal_set> signals;
  std::function<void(int)> on_signal;
  bool started = false;
  bool stopped = false;
};

Result<void> Transport::Parts::open() {
  if (auto opened = tls.open(); !opened.has_value()) return opened;
  clients = std::make_unique<ClientTable>(hub, tls.for_clients());
  peers = std::make_unique<PeerTable>(hub, tls.for_accepting_peers(), tls.for_connecting_to_peers());
  if (!config.listen_client.empty()) {
    auto for_clients = Listener::open(hub.io, config.listen_client, log,
                                      [this](asio::ip::tcp::socket socket) { clients->accept(std::move(socket)); });
    if (!for_clients.has_value()) return fail(for_clients.error());
    client_listener = std::move(*for_clients);
  }
  std::vector<std::string> addresses = config.more_listen_peer;
  addresses.insert(addresses.begin(), config.listen_peer);
  for (const std::string& address : addresses) {
    auto for_peers = Listener::open(hub.io, address, log, [this](asio::ip::tcp::socket socket) { peers->accept(std::move(socket)); });
    if (!for_peers.has_value()) return fail(for_peers.error());
    peer_listeners.push_back(std::move(*for_peers));
  }
  return {};
}

void Transport::Parts::start() {
  if (std::exchange(started, true)) return;
  if (client_listener != nullptr) client_listener->start();
  for (const auto& listener : peer_listeners) listener->start();
  sweep();
  if (signals != nullptr) wait_for_signal();
}

void Transport::Parts::stop() {
  stopped = true;
  if (client_listener != nullptr) client_listener->stop();
  for (const auto& listener : peer_listeners) listener->stop();
  sweeper.cancel();
  if (signals != nullptr) signals->cancel();
  const Error why{Errc::shutting_down, "this member is shutting down"};
  clients->close_all(why);
  peers->close_all(why);
  hub.io.poll();
}

void Transport::Parts::sweep() {
  tls.sweep();
  hub.sweep();
  sweeper.expires_after(sweep_interval);
  sweeper.async_wait([this](std::error_code cancelled) {
    if (!cancelled) sweep();
  });
}

void Transport::Parts::wait_for_signal() {
  signals->async_wait([this](std::error_code cancelled, int signal) {
    if (cancelled) return;
    on_signal(signal);
    wait_for_signal();
  });
}

/// The clock is read after every handler, because one step of a TLS handshake can take the whole time. If several delayed the
/// responses, further clients would take the member for silent, and answer with further handshakes.
void Transport::Parts::drain_sockets() {
  const Instant until = clock() + socket_time_per_pass_max;
  while (hub.io.poll_one() != 0) {
    if (clock() >= until) return;
  }
}

void Transport::Parts::deliver(Driven& driven) {
  for (engine::Event& event : mailbox.take()) driven.deliver(std::move(event));
  for (engine::Event& event : hub.take_events()) driven.deliver(std::move(event));
}

void Transport::Parts::sleep_until(Instant deadline) {
  if (hub.has_events() || !mailbox.fall_asleep()) return;
  const Instant now = clock();
  const Instant until = std::min(deadline, now + sleep_max);
  if (until > now) hub.io.run_one_for(until - now);
}

Result<std::unique_ptr<Transport>> Transport::open(const Config& config, LogSink& log) {
  std::signal(SIGPIPE, SIG_IGN);
  auto parts = std::make_unique<Parts>(config, log);
  if (auto opened = parts->open(); !opened.has_value()) return fail(opened.error());
  return std::unique_ptr<Transport>(new Transport(std::move(parts)));
}

Transport::Transport(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
Transport::~Transport() = default;

engine::PeerLinks& Transport::peers() { return *parts_->peers; }
engine::ClientLinks& Transport::clients() { return *parts_->clients; }
const Counters& Transport::counters() const { return parts_->counters; }
std::uint16_t Transport::client_port() const { return parts_->client_listener == nullptr ? 0 : parts_->client_listener->port(); }
std::uint16_t Transport::peer_port() const { return parts_->peer_listeners.front()->port(); }

asio::io_context& Transport::io() { return parts_->hub.io; }

void Transport::post(engine::Event event) { parts_->mailbox.post(std::move(event)); }
void Transport::post(std::vector<engine::Event> events) { parts_->mailbox.post(std::move(events)); }

void Transport::adopt_client(std::shared_ptr<net::AcceptedConnection> connection) {
  asio::post(parts_->hub.io, [parts = parts_.get(), connection = std::move(connection)] {
    if (!parts->stopped) parts->clients->adopt(*connection);
  });
}

void Transport::on_signals(std::initializer_list<int> signals, std::function<void(int)> handler) {
  parts_->signals = std::make_unique<asio::signal_set>(parts_->hub.io);
  for (const int signal : signals) parts_->signals->add(signal);
  parts_->on_signal = std::move(handler);
}

void Transport::on_disowned(std::function<void(Disowned, const Error&)> handler) {
  parts_->peers->on_disowned(std::move(handler));
}

void Transport::set_waiting(Waiting waiting) { parts_->hub.waiting = std::move(waiting); }

namespace {

const X509* certificate_of(const net::TlsContext* tls) { return tls == nullptr ? nullptr : SSL_CTX_get0_certificate(tls->native_handle()); }

}  // namespace

bool Transport::has_expired_certificate() const {
  const X509* const own = certificate_of(parts_->tls.for_clients());
  return own != nullptr && X509_cmp_current_time(X509_get0_notAfter(own)) < 0;
}

void Transport::set_examiner(Examiner examiner) {
  examiner.take = [this, take = std::move(examiner.take)](OperatorCall call) {
    if (call.request.action == protocol::OperatorRequest::Action::rehearse) {
      call.tls_problems = parts_->tls.problems();
      if (const X509* const own = certificate_of(parts_->tls.for_clients())) call.serials_in_use.push_back(net::serial_id(own));
      for (const auto& client : net::connected_certificates()) call.serials_in_use.push_back(net::serial_id(client.get()));
    }
    take(std::move(call));
  };
  parts_->hub.examiner = std::move(examiner);
}

void Transport::reload_certificates(std::function<void(const Result<bool>&)> done) { parts_->tls.reload(std::move(done)); }

bool Transport::has_approved_client_tls(const std::string& digest) const { return parts_->tls.is_approved_for_clients(digest); }

std::vector<CertificateExpiry> Transport::certificates() {
  const MemberTls& tls = parts_->tls;
  std::vector<CertificateExpiry> all;
  if (tls.for_clients() != nullptr) all = loaded_certificates(*tls.for_clients(), "client");
  if (tls.for_accepting_peers() == nullptr) return all;
  for (CertificateExpiry& one : loaded_certificates(*tls.for_accepting_peers(), "peer")) all.push_back(std::move(one));
  if (tls.for_connecting_to_peers() == tls.for_accepting_peers()) return all;
  for (CertificateExpiry& one : loaded_certificates(*tls.for_connecting_to_peers(), "peer"))
    if (std::ranges::count(all, one) == 0) all.push_back(std::move(one));
  return all;
}

Instant Transport::clock() {
  return Instant(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch()));
}

bool Transport::run(Driven& driven) {
  parts_->hub.member = driven.now();
  parts_->start();
  bool look = true;
  while (!driven.finished()) {
    if (look) parts_->drain_sockets();
    parts_->deliver(driven);
    driven.run_once(clock());
    const MemberNow before = std::exchange(parts_->hub.member, driven.now());
    const MemberNow& now = parts_->hub.member;
    parts_->peers->pass_ended();
    if (before.timeline != now.timeline || before.requests != now.requests) parts_->clients->repeat_hellos();
    parts_->hub.flush_dirty();
    if (driven.finished()) break;
    if (!driven.pass_ended()) return false;
    // A follower that has flushed tells its leader before it looks at its sockets: that is what a write waits for. Not twice in a
    // row: other threads have news too.
    look = !look || parts_->leads() || !parts_->mailbox.has_events();
    parts_->sleep_until(driven.next_deadline());
  }
  parts_->stop();
  return true;
}

}  // namespace conclave::transport
