#include "conclave/app/conclaved.hpp"

#include <unistd.h>

#include <asio/post.hpp>
#include <csignal>
#include <cstdio>
#include <functional>
#include <memory>
#include <random>

#include "apply_worker.hpp"
#include "conclave/app/log.hpp"
#include "conclave/app/password_worker.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/base/duration_text.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/codec/event_codec.hpp"
#include "conclave/credentials.hpp"
#include "conclave/gateway/gateway.hpp"
#include "conclave/lifecycle/driver.hpp"
#include "conclave/monitoring/pages.hpp"
#include "conclave/monitoring/read_probe.hpp"
#include "conclave/posix/queued_output.hpp"
#include "conclave/protocol/version.hpp"
#include "conclave/storage/check.hpp"
#include "conclave/storage/first_state.hpp"
#include "conclave/storage/storage.hpp"
#include "engine_driver.hpp"
#include "event_relay.hpp"
#include "metrics_port.hpp"
#include "reloader.hpp"
#include "scheduling.hpp"
#include "self_signed.hpp"
#include "service_manager.hpp"
#include "settings.hpp"
#include "start_checks.hpp"
#include "zone.hpp"

namespace conclave::app {
namespace {

/// Until the loop runs there is nothing to hand over, and every step of a start survives a crash. Process 1 of a container would
/// ignore these signals without a handler.
void exit_on_signals_during_start() {
  for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(exit_ok); });
  std::signal(SIGHUP, SIG_IGN);
}

/// Once the loop has ended, nobody takes the signals that the transport queues, and closing the files may take long.
void exit_on_signals_during_stop(transport::Transport& transport) {
  transport.on_signals({}, {});  // else its destructor would restore the default, which process 1 ignores
  for (const int signal : {SIGTERM, SIGINT}) std::signal(signal, [](int) { ::_exit(exit_failed); });
  std::signal(SIGHUP, SIG_IGN);
}

/// Empty without --root-password-file.
Result<std::string> root_password(const Options& options) {
  if (options.root_password_file.empty()) return std::string();
  auto password = read_password(options.root_password_file);
  if (!password.has_value()) return fail(password.error().code, "--root-password-file: " + password.error().context);
  return password;
}

std::uint64_t random_seed() {
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) | device();
}

int refuse_to_start(LogSink& log, const Error& why) {
  log.error("cannot start", {{"why", why.message()}});
  return exit_failed;
}

/// Of the loop and the log: what decides and makes durable comes before what has time, and on request before whatever else this
/// machine does.
Result<void> come_first(const Options& options) {
  if (options.realtime) return take_realtime_priority();
  ask_for_short_turns();
  return {};
}

Result<storage::Opened> open_storage(const Options& options, const lifecycle::Identity& self, const raft::Membership& bootstrap,
                                     const codec::BatchCodec& batches, EventRelay& relay, LogSink& log) {
  auto settings = storage_settings(options, self, bootstrap);
  // That the log's thread may was found out on another one, just before.
  settings.on_log_thread = [&options] { static_cast<void>(come_first(options)); };
  settings.on_background_thread = give_way;
  settings.release_free_memory = release_free_memory;
  settings.incarnation = self.incarnation;
  settings.log_on_request = true;
  settings.batches = &batches;
  return storage::Storage::open(std::move(settings), log, [&relay](engine::Event event) { relay.post(std::move(event)); });
}

/// A member that the cluster knows and whose directory is empty has forgotten its votes: it must not come back as if nothing
/// happened.
Result<void> ask_whether_known(const Options& options, const lifecycle::Identity& self, LogSink& log) {
  const auto others = lifecycle::other_members(self, self.members);
  if (others.empty() || options.mode == StartMode::members || !self.let_in_at.is_zero()) return {};
  auto verdict = transport::ask_peers(lifecycle::transport_settings(options, self, random_seed()), others, lifecycle::probe_timeout, log);
  if (verdict.has_value()) return {};
  return fail(verdict.error().code, verdict.error().context + ", and the data directory " + options.data_dir +
                                        " is empty: its votes and acknowledgements are lost. Restore the original data directory. " +
                                        "If it is lost, run `conclavectl member replace " + self.name +
                                        "` against the other members and start " + self.name + " with an empty directory");
}

const raft::Membership& newest_membership(const raft::Recovered& recovered) {
  const raft::Membership* newest = &recovered.membership;
  for (const raft::EntryPtr& entry : recovered.entries)
    if (const auto* change = std::get_if<raft::Membership>(&entry->body)) newest = change;
  return *newest;
}

/// Verifies the data directory of a stopped member, and returns the exit code.
int check_data(const Options& options, LogSink& log) {
  const codec::BatchCodec batches;
  const auto say = [](const std::string& line) {
    std::puts(line.c_str());
    std::fflush(stdout);
  };
  const auto checked = storage::check_directory(options.data_dir, batches, log, say);
  if (checked.has_value()) {
    say("whole");
    return exit_ok;
  }
  std::fprintf(stderr, "conclaved: %s\n", checked.error().message().c_str());
  return exit_failed;
}

int print_formats() {
  std::printf("directory-format %u\nwire-protocol %u\nmachine-version %s\n", storage::directory_format,
              unsigned{protocol::version_max}, to_string(mvcc::machine_version_max).c_str());
  return exit_ok;
}

/// The parts of a running member, in the order in which they need each other.
class Member final : public lifecycle::RunningMember {
 public:
  /// `metrics_port` is null without --listen-metrics; it and `reloader` outlive the member.
  Member(const Options& options, lifecycle::Identity self, const std::string& version, MetricsPort* metrics_port, Reloader& reloader,
         LogSink& log)
      : options_(options),
        self_(std::move(self)),
        version_(version),
        metrics_port_(metrics_port),
        reloader_(reloader),
        log_(log),
        descriptors_(take_descriptors(log)) {}
  ~Member() override {
    leave_metrics_port();
    relay_.detach();
  }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  /// `zone` as find_zone() gives it.
  Result<void> open(const raft::Membership& bootstrap, const std::optional<std::string>& zone);

  [[nodiscard]] const lifecycle::Identity& identity() const override { return self_; }
  [[nodiscard]] lifecycle::action::Load::Contents contents() const override {
    const raft::Recovered& log = recovered_.value().raft;
    const raft::EntryId last = !log.entries.empty() ? log.entries.back()->id : log.snapshot ? log.snapshot->last : raft::EntryId();
    return {newest_membership(log), self_.incarnation, last.term};
  }
  Result<void> start(Index known_commit) override;
  [[nodiscard]] const engine::Engine& engine() const override { return *engine_; }
  [[nodiscard]] transport::Transport& transport() override { return *transport_; }
  [[nodiscard]] bool is_http_at_limit() const override { return gateway_ != nullptr && gateway_->is_at_limit(); }
  lifecycle::action::Stop::Outcome run() override;
  void leave(const Error& outcome) override;

 private:
  void on_signal(int signal);
  Result<void> open_http(std::uint64_t memory_max);
  Result<void> open_backup();
  [[nodiscard]] engine::ClientLinks& client_links();
  [[nodiscard]] monitoring::Sources page_sources();
  void add_pages();
  void take_over_metrics_port();
  void leave_metrics_port();
  void tell_ready() const;

  const Options& options_;
  lifecycle::Identity self_;
  std::string version_;
  MetricsPort* metrics_port_;
  Reloader& reloader_;
  LogSink& log_;
  Descriptors descriptors_;
  net::ClientMemory client_memory_{memory_of(options_)};
  EventRelay relay_;
  codec::BatchCodec batches_;
  codec::EventEncoder events_;
  monitoring::Meter meter_{transport::Transport::clock};
  std::unique_ptr<storage::Storage> storage_;
  std::optional<engine::Recovered> recovered_;  // until the engine takes it
  std::string zone_;
  std::unique_ptr<transport::Transport> transport_;
  std::unique_ptr<monitoring::ReadProbe> probe_;  // null: no port serves health checks
  std::unique_ptr<gateway::Gateway> gateway_;  // null: without HTTP
  std::unique_ptr<PasswordWorker> passwords_;
  ApplyWorker worker_{[this](engine::Event event) { relay_.post(std::move(event)); }};
  std::unique_ptr<AuditLog> audit_log_;  // null: without one
  std::unique_ptr<AuditTap> audit_;      // likewise
  std::unique_ptr<StrangerGate> gate_;   // null: unless options::demands_certificate_or_password()
  std::unique_ptr<engine::Engine> engine_;
  LoopThreads threads_;
  std::unique_ptr<EngineDriver> driver_;
  std::unique_ptr<BackupFeed> feed_;
  std::unique_ptr<uploader::Uploader> backup_;
  bool shutting_down_ = false;
  bool signalled_ = false;
  std::optional<transport::Disowned> disowned_;
};

Result<void> Member::open(const raft::Membership& bootstrap, const std::optional<std::string>& zone) {
  if (metrics_port_ != nullptr) metrics_port_->not_running("this member is starting: it loads its data");
  notify_status("starting: loading the data");
  auto opened = open_storage(options_, self_, bootstrap, batches_, relay_, log_);
  if (!opened.has_value()) return fail(opened.error());
  storage_ = std::move(opened->storage);
  self_.incarnation = opened->incarnation;
  if (opened->fresh) {
    if (auto unknown = ask_whether_known(options_, self_, log_); !unknown.has_value()) return unknown;
  }
  if (is_freshly_restored(opened->recovered.raft)) {
    if (auto fits = check_restored_members(options_, self_, opened->recovered.raft.membership); !fits.has_value()) return fits;
    if (auto fits = check_peer_tls(options_, true, log_); !fits.has_value()) return fits;
  }
  recovered_ = std::move(opened->recovered);
  const auto& members = newest_membership(recovered_->raft).members;
  const auto own = std::ranges::find(members, self_.id(), &raft::Member::id);
  zone_ = zone.value_or(own == members.end() ? "" : own->zone);
  return {};
}

Result<void> Member::start(Index known_commit) {
  recovered_.value().raft.known_commit = known_commit;
  auto config = engine_settings(options_, self_, version_);
  config.zone = zone_;
  auto password = root_password(options_);
  if (!password.has_value()) return fail(password.error());
  config.root_password = std::move(*password);
  if (auto valid = config.validate(); !valid.has_value()) return valid;
  transport::Config links = lifecycle::transport_settings(options_, self_, random_seed());
  links.limits.reserve_max = reserve_connections(options_, descriptors_.clients);
  links.limits.connections_max = descriptors_.clients - links.limits.reserve_max;
  links.memory = &client_memory_;
  auto transport = transport::Transport::open(links, log_);
  if (!transport.has_value()) return fail(transport.error());
  transport_ = std::move(*transport);
  if (auto http = open_http(config.memory_max); !http.has_value()) return http;
  engine::ClientLinks* measured = &meter_.around(client_links());
  if (!options_.audit_log.empty()) {
    auto audit = AuditLog::open(audit_settings(options_), log_);
    if (!audit.has_value()) return fail(audit.error());
    audit_log_ = std::move(*audit);
    audit_ = std::make_unique<AuditTap>(*audit_log_, *measured);
    measured = audit_.get();
  }
  if (options::demands_certificate_or_password(options_)) {
    gate_ = std::make_unique<StrangerGate>(
        *measured, StrangerGate::Ports{[this](engine::Event event) { engine_->deliver(std::move(event)); },
                                       [this] { return engine_->header(); }});
    measured = gate_.get();
  }
  passwords_ = std::make_unique<PasswordWorker>([this](engine::Event event) { transport_->post(std::move(event)); });
  const engine::Ports ports{meter_.around(storage_->log()),
                            storage_->state(),
                            storage_->snapshots(),
                            transport_->peers(),
                            *measured,
                            batches_,
                            events_,
                            *passwords_,
                            &worker_,
                            &storage_->scrub(),
                            [] { return backup::time_now().time_since_epoch().count(); }};
  engine_ = std::make_unique<engine::Engine>(config, std::exchange(recovered_, std::nullopt).value(), ports, log_, Prng(random_seed()),
                                             transport::Transport::clock());
  log_.info("memory limit", {{"bytes", config.memory_max}});
  driver_ = std::make_unique<EngineDriver>(*engine_, *storage_, threads_, meter_, MemoryGuard(config.memory_max), client_memory_, [this] {
    if (metrics_port_ != nullptr) take_over_metrics_port();
    tell_ready();
  });
  // etcd's test harness and many scripts wait for these words.
  if (options_.as_etcd) driver_->when_serving([this] { log_.info("ready to serve client requests"); });
  if (audit_ != nullptr) driver_->audit(*audit_);
  if (gate_ != nullptr) driver_->guard(*gate_);
  if (gateway_ != nullptr) {
    add_pages();
    driver_->serve(*gateway_);
    gateway_->start();
  }
  relay_.attach(*transport_);
  return open_backup();
}

Result<void> Member::open_backup() {
  const uploader::Plan own{options_.backup_to, options_.backup_endpoint, options_.backup_key_file, options_.backup_copy_every,
                          options_.backup_keep};
  if (!own.to.empty()) {
    if (auto possible = uploader::check(own); !possible.has_value()) return possible;
  }
  feed_ = std::make_unique<BackupFeed>(*engine_, storage_->log(), storage_->snapshots(), own, log_,
                                       [this](engine::Event event) { transport_->post(std::move(event)); });
  driver_->feed(*feed_);
  backup_ = std::make_unique<uploader::Uploader>(self_.cluster, *feed_, log_);
  return {};
}

Result<void> Member::open_http(std::uint64_t memory_max) {
  if (options_.listen_http.empty()) return {};
  gateway::Config config = http_settings(options_, version_, descriptors_);
  config.cluster = self_.cluster;
  config.http.memory = &client_memory_;
  config.http.tls.is_approved = [&links = *transport_](const std::string& digest) { return links.has_approved_client_tls(digest); };
  config.http.take_native = std::bind_front(&transport::Transport::adopt_client, transport_.get());
  if (memory_max != 0) config.memory_share = [memory_max] { return static_cast<double>(own_memory()) / static_cast<double>(memory_max); };
  auto opened = gateway::Gateway::open(
      transport_->io(), std::move(config), [this](std::vector<engine::Event> events) { transport_->post(std::move(events)); }, log_);
  if (!opened.has_value()) return fail(opened.error());
  gateway_ = std::move(*opened);
  return {};
}

/// The engine's way to all who ask it: the binary protocol, the health checks, and HTTP. Called once.
engine::ClientLinks& Member::client_links() {
  engine::ClientLinks* links = &transport_->clients();
  if (metrics_port_ != nullptr || gateway_ != nullptr) {
    probe_ = std::make_unique<monitoring::ReadProbe>(*links, [this](engine::Event event) { transport_->post(std::move(event)); });
    links = probe_.get();
  }
  return gateway_ == nullptr ? *links : gateway_->clients(*links);
}

/// What the pages of both ports have in common.
monitoring::Sources Member::page_sources() {
  return {.engine = *engine_,
          .transport = transport_->counters(),
          .meter = meter_,
          .read = [this](std::function<void(Result<void>)> done) { probe_->read(std::move(done)); },
          .http = [] { return nullptr; },
          .tls = !options_.client_tls.cert_file.empty(),
          .cors = options_.cors,
          .certificates = [this] { return transport_->certificates(); },
          .has_expired_certificate = [this] { return transport_->has_expired_certificate(); }};
}

/// Health, metrics and the dashboard.
void Member::add_pages() {
  monitoring::Sources sources = page_sources();
  sources.aside = [this](std::function<void()> work) { gateway_->run_aside(std::move(work)); };
  sources.http = [this] { return &gateway_->counters(); };
  sources.grpc = [this] { return &gateway_->grpc_counters(); };
  monitoring::add_health(gateway_->router(), sources);
  monitoring::add_metrics(gateway_->router(), sources);
  monitoring::add_dashboard(gateway_->router(), sources);
}

/// Called when the loop has begun, so that no probe waits for the rest of the start.
void Member::take_over_metrics_port() {
  monitoring::Sources sources = page_sources();
  sources.aside = [this](std::function<void()> work) { metrics_port_->run_aside(std::move(work)); };
  http::Router pages;
  monitoring::add_health(pages, sources);
  if (gateway_ != nullptr) {
    sources.http = [this] { return &gateway_->counters(); };
    sources.grpc = [this] { return &gateway_->grpc_counters(); };
    pages.wrap_further([this](const http::Handler& handler) -> http::Handler {
      return [this, handler](const http::ExchangePtr& exchange) {
        gateway_->refresh_counters([handler, exchange] { handler(exchange); });
      };
    });
  }
  monitoring::add_metrics(pages, sources);
  metrics_port_->running(transport_->io(), std::move(pages));
}

void Member::leave_metrics_port() {
  if (metrics_port_ != nullptr) metrics_port_->not_running("this member is stopping");
}

lifecycle::action::Stop::Outcome Member::run() {
  transport_->on_signals({SIGTERM, SIGINT, SIGHUP}, [this](int signal) { on_signal(signal); });
  transport_->on_disowned([this](transport::Disowned how, const Error& why) {
    if (how == transport::Disowned::removed && shutting_down_) return;
    disowned_ = how;
    how == transport::Disowned::removed ? leave(why) : driver_->stop(why);
  });
  threads_.run([this] { return transport_->run(*driver_); }, [this] { static_cast<void>(come_first(options_)); });
  exit_on_signals_during_stop(*transport_);
  leave_metrics_port();
  feed_->close();
  return {driver_->outcome(), signalled_, disowned_};
}

/// The client that has removed this member may still wait for the response.
void Member::leave(const Error& outcome) {
  if (driver_->finished() || std::exchange(shutting_down_, true)) return;
  if (gateway_ == nullptr) return driver_->stop(outcome);
  transport_->post(engine::MemberRemoved{});
  gateway_->retire([this, outcome] { asio::post(transport_->io(), [this, outcome] { driver_->stop(outcome); }); });
}

void Member::on_signal(int signal) {
  if (signal == SIGHUP) {
    if (audit_log_ != nullptr) audit_log_->reopen();
    return reloader_.reload(*transport_);
  }
  if (std::exchange(signalled_, true)) {
    log_.warning("stopped at once by a second signal");
    posix::drain_output();
    ::_exit(exit_failed);
  }
  if (std::exchange(shutting_down_, true)) return;  // it is leaving its cluster
  log_.info("shutting down", {{"signal", signal == SIGTERM ? "SIGTERM" : "SIGINT"}});
  const auto end = [this] { transport_->post(engine::ShutdownAsked{}); };
  if (gateway_ == nullptr) return end();
  gateway_->retire(end);
}

void Member::tell_ready() const {
  const auto with_port = [](const std::string& listen, std::uint16_t port) {
    return port == 0 ? listen : listen.substr(0, listen.rfind(':') + 1) + std::to_string(port);
  };
  std::string http = gateway_ == nullptr ? "" : " http " + with_port(options_.listen_http, gateway_->port());
  if (metrics_port_ != nullptr) http += " metrics " + with_port(options_.listen_metrics, metrics_port_->port());
  const std::string clients = options_.listen_client.empty() ? with_port(options_.listen_http, gateway_->port()) : options_.listen_client;
  const std::string line =
      "conclaved ready: " + self_.name + " clients " + clients + " peers " + options_.listen_peer + http + " data " + options_.data_dir;
  if (options_.as_etcd && options_.log_format == LogFormat::json) {
    // Programs that run etcd parse every line of its output.
    StreamLog(stdout, LogLevel::info, LogFormat::json, self_.name).info("listening", {{"what", line}});
  } else {
    std::puts(line.c_str());
  }
  std::fflush(stdout);
  notify_ready(running_status);
}

/// What lasts from one start of the member to the next.
class Process final : public lifecycle::Program {
 public:
  Process(const Options& options, const std::string& version, const ParseAgain& parse_again, MetricsPort* metrics_port, LogSink& log)
      : options_(options),
        version_(version),
        metrics_port_(metrics_port),
        log_(log),
        reloader_(options, parse_again, log),
        zone_(find_zone(options, log)) {}

  Result<std::unique_ptr<lifecycle::RunningMember>> open(const lifecycle::Identity& self, const raft::Membership& bootstrap) override {
    log_.info("starting", {{"version", version_},
                           {"name", self.name},
                           {"data", options_.data_dir},
                           {"cluster", to_string(self.cluster)},
                           {"heartbeat_interval", duration_text(options_.heartbeat_interval)},
                           {"election_timeout", duration_text(options_.election_timeout)}});
    auto member = std::make_unique<Member>(options_, self, version_, metrics_port_, reloader_, log_);
    if (auto opened = member->open(bootstrap, zone_); !opened.has_value()) return fail(opened.error());
    return member;
  }
  void start_again() override { exit_on_signals_during_start(); }
  void show_waiting(const std::string& reason, bool may_last) override {
    if (metrics_port_ != nullptr) metrics_port_->not_running("waiting to start: " + reason);
    // An operator who starts the members one after the other must get past the first.
    if (may_last) notify_ready("waiting to start: " + reason);
  }
  [[nodiscard]] std::optional<http::Options> http_port() const override {
    if (options_.listen_http.empty()) return std::nullopt;
    return http_settings(options_, {}, divide(1024)).http;
  }
  [[nodiscard]] bool is_password_of(const std::string& verifier, const std::string& password) const override {
    return app::is_password_of(verifier, password);
  }

 private:
  const Options& options_;
  const std::string& version_;
  MetricsPort* metrics_port_;
  LogSink& log_;
  Reloader reloader_;
  std::optional<std::string> zone_;
};

int print_diagnosis(const Options& options, LogSink& log) {
  const auto json = lifecycle::diagnose_stopped_member(options, log);
  json.has_value() ? std::puts(json->c_str()) : std::fprintf(stderr, "conclaved: %s\n", json.error().message().c_str());
  return json.has_value() ? exit_ok : exit_failed;
}

}  // namespace

int run(const Options& options, const std::string& version, const ParseAgain& parse_again, LogSink& log) {
  if (options.formats) return print_formats();
  if (options.check) return check_data(options, log);
  if (options.doctor) return print_diagnosis(options, log);
  exit_on_signals_during_start();
  storage::prepare_database_library();
  if (auto may = come_first(options); !may.has_value()) return refuse_to_start(log, may.error());
  // Before a directory is made, or other members wait for this one.
  if (auto password = root_password(options); !password.has_value()) return refuse_to_start(log, password.error());
  for (const TlsPaths* const paths : {&options.client_tls, &options.peer_tls})
    if (auto made = make_self_signed(*paths, options.data_dir); !made.has_value()) return refuse_to_start(log, made.error());
  if (auto fits = check_peer_tls(options, options::is_first_start(options.data_dir), log); !fits.has_value()) return refuse_to_start(log, fits.error());
  warn_of_client_tls(options, log);
  std::unique_ptr<MetricsPort> metrics_port;
  if (!options.listen_metrics.empty()) {
    auto opened = MetricsPort::open(options.listen_metrics, options.more_metrics, log);
    if (!opened.has_value()) return refuse_to_start(log, opened.error());
    metrics_port = std::move(*opened);
  }
  const auto slow_start_timer = notify_ready_if_slow(options, log);
  if (!slow_start_timer.has_value()) return refuse_to_start(log, slow_start_timer.error());
  Process process(options, version, parse_again, metrics_port.get(), log);
  using Exit = lifecycle::action::Exit::Kind;
  const Exit exit = lifecycle::run_member(options, process, log).kind;
  return exit == Exit::ok ? exit_ok : exit == Exit::restart ? exit_to_restart : exit_failed;
}

}  // namespace conclave::app
