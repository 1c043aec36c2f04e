#include "conclave/app/conclaved.hpp"

#include <unistd.h>

#include <asio/post.hpp>
#include <csignal>
#include <cstdio>
#include <memory>
#include <random>

#include "apply_worker.hpp"
#include "bootstrap.hpp"
#include "conclave/app/identity.hpp"
#include "conclave/app/password_worker.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/codec/event_codec.hpp"
#include "conclave/credentials.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/gateway/gateway.hpp"
#include "conclave/protocol/version.hpp"
#include "conclave/storage/check.hpp"
#include "conclave/storage/storage.hpp"
#include "conclave/monitoring/pages.hpp"
#include "conclave/monitoring/read_probe.hpp"
#include "damage.hpp"
#include "engine_driver.hpp"
#include "event_relay.hpp"
#include "metrics_port.hpp"
#include "rejoin.hpp"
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
  const char* const remedy = why.code != Errc::corruption ? ""
                                                          : "; if this is the data directory, replace the member with "
                                                            "`conclavectl member replace`, or restore a backup if no quorum is left";
  log.error("cannot start", {{"why", why.message() + remedy}});
  return exit_failed;
}

/// Of the loop and the log: what decides and makes durable comes before what has time, and on request before whatever else this
/// machine does.
Result<void> come_first(const Options& options) {
  if (options.realtime) return take_realtime_priority();
  ask_for_short_turns();
  return {};
}

Result<storage::Opened> open_storage(const Options& options, const FirstStart& first, const codec::BatchCodec& batches, EventRelay& relay,
                                     LogSink& log) {
  auto membership = first.bootstrap ? *first.bootstrap : bootstrap_membership(options);
  if (!membership.has_value()) return fail(membership.error());
  auto settings = storage_settings(options, std::move(*membership));
  // That the log's thread may was found out on another one, just before.
  settings.on_log_thread = [&options] { static_cast<void>(come_first(options)); };
  settings.on_background_thread = give_way;
  settings.release_free_memory = release_free_memory;
  settings.incarnation = first.incarnation;
  settings.log_on_request = true;
  settings.batches = &batches;
  return storage::Storage::open(std::move(settings), log, [&relay](engine::Event event) { relay.post(std::move(event)); });
}

/// What helps a member whose data directory is not the one its cluster knows.
std::string way_back(const Options& options) {
  const std::string& name = options.name;
  if (options.mode == StartMode::members) return "Restore the original data directory. If it is lost, start " + name + " with an empty directory";
  return "Restore the original data directory. If it is lost, run `conclavectl member replace " + name +
         "` against the other members and start " + name + " with an empty directory";
}

std::string way_to_one_history(const Options& options) {
  return "Each history lacks the writes that the other acknowledged. To continue the older one, move " + options.data_dir +
         " away and restore from its surviving member (conclave-restore --from DATA_DIR). To keep this one, stop that member and "
         "empty its data directory. Use --members to prevent this";
}

/// What helps a member whose cluster went on without it. Its directory may serve again: it has kept its votes.
std::string way_in(const Options& options) {
  // An id that was drawn for the member is not given again, so its directory fits no new entry.
  const bool is_drawn = own_id(options) != engine::member_id(options.cluster_token, options.name);
  return "To add it again, " + (is_drawn ? "empty " + options.data_dir + ", " : "") + "run `conclavectl member add " + options.name + "=" +
         options.advertise_peer + "` (with --standby for a spare) and start it";
}

/// A member that the cluster knows and whose directory is empty has forgotten its votes: it must not come back as if nothing
/// happened.
Result<void> ask_whether_known(const Options& options, Incarnation incarnation, LogSink& log) {
  const auto others = other_members(options, options.initial_cluster);
  if (others.empty() || options.mode == StartMode::members || !options.let_in_at.is_zero()) return {};
  auto verdict = transport::ask_peers(transport_settings(options, incarnation, random_seed()), others, probe_timeout, log);
  if (verdict.has_value()) return {};
  return fail(verdict.error().code, verdict.error().context + ", and the data directory " + options.data_dir +
                                        " is empty: its votes and acknowledgements are lost. " + way_back(options));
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
class Member {
 public:
  /// `metrics_port` is null without --listen-metrics; it, `reloader` and `doctor` outlive the member.
  Member(const Options& options, const std::string& version, MetricsPort* metrics_port, Reloader& reloader, Doctor& doctor, LogSink& log)
      : options_(options),
        version_(version),
        metrics_port_(metrics_port),
        reloader_(reloader),
        doctor_(doctor),
        log_(log),
        descriptors_(take_descriptors(log)) {}
  ~Member() {
    doctor_.withdraw();
    leave_metrics_port();
    relay_.detach();
  }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  Result<void> open(const FirstStart& first);
  Error run();
  /// After run(): set if the member has --members and its cluster has gone on without it, unless it was told to stop.
  [[nodiscard]] std::optional<Exclusion> exclusion() const { return signalled_ ? std::nullopt : exclusion_; }
  [[nodiscard]] bool was_signalled() const { return signalled_; }

 private:
  void on_signal(int signal);
  void leave(const Error& outcome);
  [[nodiscard]] std::unique_ptr<ExclusionWatch> watch_for_exclusion();
  Result<void> open_http(std::uint64_t memory_max);
  Result<void> open_backup();
  [[nodiscard]] engine::ClientLinks& client_links();
  [[nodiscard]] monitoring::Sources page_sources();
  void add_pages();
  void take_over_metrics_port();
  void leave_metrics_port();
  void tell_ready() const;

  const Options& options_;
  std::string version_;
  MetricsPort* metrics_port_;
  Reloader& reloader_;
  Doctor& doctor_;
  LogSink& log_;
  Descriptors descriptors_;
  EventRelay relay_;
  codec::BatchCodec batches_;
  codec::EventEncoder events_;
  Incarnation incarnation_;
  monitoring::Meter meter_{transport::Transport::clock};
  std::unique_ptr<storage::Storage> storage_;
  std::unique_ptr<transport::Transport> transport_;
  std::unique_ptr<monitoring::ReadProbe> probe_;  // null: no port serves health checks
  std::unique_ptr<gateway::Gateway> gateway_;  // null: without HTTP
  std::unique_ptr<PasswordWorker> passwords_;
  ApplyWorker worker_{[this](engine::Event event) { relay_.post(std::move(event)); }};
  std::unique_ptr<AuditLog> audit_log_;  // null: without one
  std::unique_ptr<AuditTap> audit_;      // likewise
  std::unique_ptr<engine::Engine> engine_;
  LoopThreads threads_;
  std::unique_ptr<EngineDriver> driver_;
  std::unique_ptr<BackupFeed> feed_;
  std::unique_ptr<uploader::Uploader> backup_;
  bool shutting_down_ = false;
  bool signalled_ = false;
  std::optional<Exclusion> exclusion_;
};

Result<void> Member::open(const FirstStart& first) {
  if (metrics_port_ != nullptr) metrics_port_->not_running("this member is starting: it loads its data");
  notify_status("starting: loading the data");
  auto opened = open_storage(options_, first, batches_, relay_, log_);
  if (!opened.has_value()) return fail(opened.error());
  storage_ = std::move(opened->storage);
  if (opened->fresh) {
    if (auto unknown = ask_whether_known(options_, opened->incarnation, log_); !unknown.has_value()) return unknown;
  }
  if (is_freshly_restored(opened->recovered.raft)) {
    if (auto fits = check_restored_members(options_, opened->recovered.raft.membership); !fits.has_value()) return fits;
    if (auto fits = check_peer_tls(options_, true, log_); !fits.has_value()) return fits;
  }
  incarnation_ = opened->incarnation;
  auto config = engine_settings(options_, version_, incarnation_);
  if (options_.keeps_recorded_zone) config.zone = recorded_zone(opened->recovered.raft, config.self);
  auto password = root_password(options_);
  if (!password.has_value()) return fail(password.error());
  config.memory_max = options_.memory_max == 0 ? memory_limit() : options_.memory_max;
  config.root_password = std::move(*password);
  if (auto valid = config.validate(); !valid.has_value()) return valid;
  transport::Config links = transport_settings(options_, incarnation_, random_seed());
  links.limits.connections_max = descriptors_.clients;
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
                            &storage_->scrub()};
  engine_ = std::make_unique<engine::Engine>(config, std::move(opened->recovered), ports, log_, Prng(random_seed()),
                                             transport::Transport::clock());
  log_.info("memory limit", {{"bytes", config.memory_max}});
  driver_ = std::make_unique<EngineDriver>(*engine_, *storage_, threads_, meter_, MemoryGuard(config.memory_max), [this] {
    if (metrics_port_ != nullptr) take_over_metrics_port();
    tell_ready();
  });
  if (audit_ != nullptr) driver_->audit(*audit_);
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
  backup_ = std::make_unique<uploader::Uploader>(cluster_id(options_), *feed_, log_);
  return {};
}

Result<void> Member::open_http(std::uint64_t memory_max) {
  if (options_.listen_http.empty()) return {};
  gateway::Config config = http_settings(options_, version_, descriptors_);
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
          .certificates = [this] { return transport_->certificates(); }};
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

Error Member::run() {
  transport_->on_signals({SIGTERM, SIGINT, SIGHUP}, [this](int signal) { on_signal(signal); });
  transport_->on_disowned([this](transport::Disowned how, const Error& why) {
    const auto advice = how == transport::Disowned::removed ? way_in : how == transport::Disowned::older_history ? way_to_one_history : way_back;
    const Error outcome{why.code, why.context + ". " + advice(options_)};
    if (options_.mode == StartMode::members && how != transport::Disowned::older_history) exclusion_.emplace();
    how == transport::Disowned::removed ? leave(outcome) : driver_->stop(outcome);
  });
  const auto complete = [this](PeerReport& report) {
    report.copies = {copy_of(options_, *engine_)};
    report.obstacle = obstacle_of(*engine_);
    doctor_.complete(report);
  };
  transport_->set_examiner({complete, [this](transport::OperatorCall call) {
                              doctor_.take(std::move(call), view_of(options_, incarnation_, *engine_),
                                           [this](engine::Event event) { transport_->post(std::move(event)); });
                            }});
  const auto watch = watch_for_exclusion();
  threads_.run([this] { return transport_->run(*driver_); }, [this] { static_cast<void>(come_first(options_)); });
  exit_on_signals_during_stop(*transport_);
  if (exclusion_) exclusion_->own = own_directory(options_, incarnation_, *engine_);
  if (exclusion_) exclusion_->view = view_of(options_, incarnation_, *engine_);
  leave_metrics_port();
  feed_->close();
  return driver_->outcome();
}

std::unique_ptr<ExclusionWatch> Member::watch_for_exclusion() {
  if (options_.mode != StartMode::members) return nullptr;
  const auto excluded = [this](Exclusion exclusion) {
    if (shutting_down_ || driver_->finished()) return;
    if (!exclusion.damage.empty()) return leave({Errc::corruption, exclusion.damage});
    exclusion_ = std::move(exclusion);
    leave({Errc::wrong_member, "the cluster has gone on without this member"});
  };
  return std::make_unique<ExclusionWatch>(ExclusionWatch::Watched{options_, incarnation_, *engine_, *transport_, doctor_, log_}, excluded);
}

/// The client that has removed this member may still wait for the response.
void Member::leave(const Error& outcome) {
  if (std::exchange(shutting_down_, true)) return;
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
  std::printf("conclaved ready: %s clients %s peers %s%s data %s\n", options_.name.c_str(),
              with_port(options_.listen_client, transport_->client_port()).c_str(),
              with_port(options_.listen_peer, transport_->peer_port()).c_str(), http.c_str(), options_.data_dir.c_str());
  std::fflush(stdout);
  notify_ready(running_status);
}

/// One life of the member, from finding its cluster to its end. Returns the exit code; nothing: it is to start again.
std::optional<int> run_member(Options options, const std::string& version, MetricsPort* metrics_port, Reloader& reloader, Doctor& doctor,
                              LogSink& log) {
  std::unique_ptr<Member> member;
  const auto rejoins = [&](const Error& why) {
    if (why.code != Errc::corruption || (member != nullptr && member->was_signalled())) return false;
    member.reset();
    exit_on_signals_during_start();
    return give_up_if_damaged(options, why, metrics_port, doctor, log);
  };
  const auto first = find_cluster(options, metrics_port, doctor, log);
  if (!first.has_value() && first.error().code == Errc::cancelled && doctor.order()) return std::nullopt;
  if (!first.has_value()) return rejoins(first.error()) ? exit_to_restart : refuse_to_start(log, first.error());
  log.info("starting",
           {{"version", version}, {"name", options.name}, {"data", options.data_dir}, {"cluster", to_string(cluster_id(options))}});
  member = std::make_unique<Member>(options, version, metrics_port, reloader, doctor, log);
  if (auto opened = member->open(*first); !opened.has_value())
    return rejoins(opened.error()) ? exit_to_restart : refuse_to_start(log, opened.error());
  const Error outcome = member->run();
  if (outcome.code == Errc::shutting_down) {
    log.info("stopped", {{"why", outcome.context}});
    return exit_ok;
  }
  const auto exclusion = member->exclusion();
  if (exclusion && outcome.code == Errc::wrong_member) {
    exit_on_signals_during_start();
    member.reset();
    const auto again = await_rejoin(options, *exclusion, metrics_port, doctor, log);
    if (!again.has_value()) return refuse_to_start(log, again.error());
    if (*again) return std::nullopt;
  }
  if (rejoins(outcome)) return exit_to_restart;
  log.error("stopped, cannot go on", {{"why", outcome.message()}});
  return exit_failed;
}

}  // namespace

int run(const Options& given, const std::string& version, const ParseAgain& parse_again, LogSink& log) {
  if (given.formats) return print_formats();
  if (given.check) return check_data(given, log);
  if (given.doctor) return diagnose_stopped_member(given, log);
  Options options = given;
  exit_on_signals_during_start();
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
  Reloader reloader(given, parse_again, log);
  find_zone(options, log);
  Doctor doctor(log);
  for (;;) {
    if (const auto exit_code = run_member(options, version, metrics_port.get(), reloader, doctor, log)) return *exit_code;
  }
}

}  // namespace conclave::app
