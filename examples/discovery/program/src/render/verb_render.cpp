#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <csignal>

#include "command_line.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/discovery_core/coalescer.hpp"
#include "conclave/posix/queued_output.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "control/control_socket.hpp"
#include "control/startup_files.hpp"
#include "live_view.hpp"
#include "metrics_server.hpp"
#include "output_file.hpp"
#include "renderer.hpp"
#include "spelling.hpp"

namespace conclave::discovery {
namespace {

constexpr auto retry_after = std::chrono::seconds(10);
constexpr auto template_poll_interval = std::chrono::milliseconds(500);

struct RenderFlags {
  std::string source;
  OutputFile file;
  std::string keys;
  std::vector<std::string> settings;
  std::vector<std::string> tags;
  milliseconds interval{1000};
  milliseconds settle{100};
  GracePeriods grace = default_grace;
  std::string metrics;
  bool once = false;
  bool dry_run = false;
  bool strict = false;
};

Result<std::map<std::string, std::string>> settings_from(const std::vector<std::string>& words) {
  std::map<std::string, std::string> settings;
  for (const std::string& word : words) {
    const auto equals = word.find('=');
    if (equals == std::string::npos || equals == 0) return fail(Errc::invalid_argument, "--set: '" + word + "' is not NAME=VALUE");
    settings[word.substr(0, equals)] = word.substr(equals + 1);
  }
  return settings;
}

bool is_ready_balancer(const RenderFlags& flags) { return flags.source == "nginx" || flags.source == "haproxy"; }

/// A template takes any text for true, also "no".
Result<void> check_behind_proxy(const RenderFlags& flags, const templates::Settings& settings) {
  const auto found = settings.find("behind_proxy");
  if (!is_ready_balancer(flags) || found == settings.end() || found->second.empty() || found->second == "true") return {};
  return fail(Errc::invalid_argument, "--set behind_proxy: '" + found->second + "' is not true; omit the setting to turn it off");
}

/// `routes` writes the domain into host names and patterns.
Result<void> check_domain(const RenderFlags& flags, const templates::Settings& settings) {
  const auto domain = settings.find("domain");
  if (!is_ready_balancer(flags) || domain == settings.end() || domain->second.empty() || templates::is_dotted_name(domain->second))
    return {};
  return fail(Errc::invalid_argument, "--set domain: '" + domain->second + "' is not a domain such as example.org");
}

/// A line for each key that services_in() skipped.
std::vector<std::string> unreadable_records(const recipes::ViewSnapshot::Keys& keys, const Services& services) {
  std::vector<std::string> notes;
  std::size_t readable = 0;
  for (const auto& [name, instances] : services) readable += instances.size();
  if (readable == keys.size()) return notes;
  for (const auto& [key, kv] : keys) {
    const auto name = instance_name(key);
    const auto service = name ? services.find(name->service) : services.end();
    if (!name || service == services.end() || !service->second.contains(name->id))
      notes.push_back("left out key " + templates::in_quotes(key) + ": it is not a service record");
  }
  return notes;
}

using StoredKeys = recipes::ViewSnapshot::Keys;

Result<std::string> text_from(templates::Renderer& renderer, const StoredKeys& registered, const StoredKeys& keys,
                              const std::string& prefix) {
  templates::TemplateData data;
  data.services = services_in(registered);
  for (const auto& [key, kv] : registered)
    if (const auto name = kv.mod_revision.is_zero() ? instance_name(key) : std::nullopt) data.kept.insert(*name);
  for (const auto& [key, kv] : keys) data.keys.emplace(key.substr(prefix.size()), kv.value);
  auto notes = unreadable_records(registered, data.services);
  return renderer.text_for(std::move(data), std::move(notes));
}

/// Follows the services and keys that the template uses. Lives on the io_context's thread.
class Sources {
 public:
  Sources(asio::io_context& io, Client& client, const Replacements& replacements, const RenderFlags& flags,
          std::function<void()> changed)
      : prefix_(flags.keys),
        changed_(std::move(changed)),
        services_view_(io, client, replacements, following(std::string(services_prefix), "the services", flags, services_)) {
    if (!prefix_.empty()) keys_view_.emplace(io, client, replacements, following(prefix_, "the keys", flags, keys_));
  }
  /// Calls `done` once both views are ready.
  void when_ready(std::function<void(const Result<void>&)> done) {
    services_view_.ready([this, done = std::move(done)](const Result<void>& ready) {
      if (!ready || !keys_view_) return done(ready);
      keys_view_->ready(done);
    });
  }
  [[nodiscard]] bool is_stale() const { return services_view_.is_stale() || (keys_view_ && keys_view_->is_stale()); }
  [[nodiscard]] std::size_t kept_instances() const { return services_view_.kept_instances(); }
  [[nodiscard]] Result<std::string> render_with(templates::Renderer& renderer) const {
    return text_from(renderer, services_, keys_, prefix_);
  }

 private:
  LiveViewOptions following(std::string prefix, std::string subject, const RenderFlags& flags, StoredKeys& keys) {
    const auto apply = [this, &keys](const recipes::ViewStep& step) {
      for (const recipes::ViewChange& change : step.changes) {
        if (change.after)
          keys.insert_or_assign(change.key, *change.after);
        else
          keys.erase(change.key);
      }
      changed_();
    };
    return {std::move(prefix), std::move(subject), flags.grace, !flags.metrics.empty(), apply};
  }

  std::string prefix_;
  std::function<void()> changed_;
  StoredKeys services_, keys_;
  LiveView services_view_;
  std::optional<LiveView> keys_view_;
};

/// Decides when the file is rewritten. Lives on the io_context's thread.
class RenderLoop {
 public:
  RenderLoop(asio::io_context& io, const RenderFlags& flags, templates::Renderer& renderer)
      : renderer_(renderer), coalescer_(flags.settle, flags.interval), timer_(io), poll_timer_(io) {}

  /// Nothing is rendered before this call, since a view that is not ready looks like an empty registry.
  void start(const Sources& sources) {
    sources_ = &sources;
    note_change();
    poll();
  }

  void note_change() {
    if (sources_ == nullptr) return;
    coalescer_.note_change(time_now());
    wait_until_due();
  }

  [[nodiscard]] bool is_failing() const { return has_failed_ || !renderer_.last_load(); }

  /// Loads the template and renders at once. Before start() it only loads the template.
  [[nodiscard]] Result<void> reload_now() {
    (void)renderer_.refresh(true);
    if (!renderer_.last_load() || sources_ == nullptr) return renderer_.last_load();
    return render_and_note();
  }

  void refresh_on(asio::signal_set& signals) {
    signals.async_wait([this, &signals](std::error_code cancelled, int) {
      if (cancelled) return;
      if (renderer_.refresh(true)) note_change();
      refresh_on(signals);
    });
  }

 private:
  void poll() {
    poll_timer_.expires_after(template_poll_interval);
    poll_timer_.async_wait([this](std::error_code cancelled) {
      if (cancelled) return;
      if (renderer_.refresh(false)) note_change();
      poll();
    });
  }

  [[nodiscard]] Result<void> render() {
    const auto text = sources_->render_with(renderer_);
    if (!text) renderer_.retry_reload();
    return text ? renderer_.publish(*text) : fail(text.error());
  }

  void wait_until_due() {
    const auto due = coalescer_.due();
    if (!due) return;
    timer_.expires_after(*due - time_now());
    timer_.async_wait([this](std::error_code cancelled) {
      if (cancelled) return;
      // A change can reset the timer after it has expired, and this handler still runs. Check that the action is really due.
      if (const auto now_due = coalescer_.due(); !now_due || *now_due > time_now()) return wait_until_due();
      (void)render_and_note();
    });
  }

  /// Logs an error and retries after it.
  Result<void> render_and_note() {
    const auto done = render();
    coalescer_.note_action(time_now());  // count from the end, because rendering time varies
    has_failed_ = !done;
    if (done) return done;
    log_line(done.error().context);
    try_again();
    return done;
  }

  void try_again() {
    timer_.expires_after(retry_after);
    timer_.async_wait([this](std::error_code cancelled) {
      if (!cancelled) note_change();
    });
  }

  templates::Renderer& renderer_;
  const Sources* sources_ = nullptr;
  bool has_failed_ = false;
  Coalescer coalescer_;
  asio::steady_timer timer_, poll_timer_;
};

int render_once(const GlobalFlags& global, const RenderFlags& flags, templates::Renderer& renderer) {
  auto client = connect_command(global, flags.keys);
  if (!client) return report(client.error());
  const auto read = [&](const std::string& prefix) -> Result<StoredKeys> {
    if (prefix.empty()) return StoredKeys();
    recipes::CachedView view(*client, prefix);
    if (const auto ready = view.ready({global.connection.timeout, {}}); !ready) return fail(ready.error());
    return *view.snapshot().keys;
  };
  const auto services = read(std::string(services_prefix));
  if (!services) return report(services.error());
  const auto keys = read(flags.keys);
  if (!keys) return report(keys.error());
  const auto text = text_from(renderer, *services, *keys, flags.keys);
  if (!text) return report(text.error());
  if (flags.file.path.empty()) {
    command_line::write_output(*text);
    return exit_ok;
  }
  const auto done = flags.dry_run ? print_difference(flags.file, *text) : renderer.publish(*text);
  return done ? exit_ok : report(done.error());
}

int run_render(const GlobalFlags& global, const RenderFlags& flags) {
  const auto settings = settings_from(flags.settings);
  if (!settings) return report(settings.error());
  if (const auto valid = check_domain(flags, *settings); !valid) return report(valid.error());
  if (const auto valid = check_behind_proxy(flags, *settings); !valid) return report(valid.error());
  if (std::ranges::find(flags.tags, "") != flags.tags.end()) return report({Errc::invalid_argument, "--tag: must not be empty"});
  if (is_ready_balancer(flags) && flags.tags.empty())
    return report({Errc::invalid_argument,
                   "the balancer would publish every service, also internal ones; choose with --tag TAG, or pass --tag '*'"});
  templates::Renderer renderer({.source = flags.source,
                                .file = flags.file,
                                .settings = *settings,
                                .tags = flags.tags,
                                .has_keys = !flags.keys.empty(),
                                .strict = flags.strict});
  if (const auto loaded = renderer.load_template(); !loaded) return report(loaded.error());

  // Also for a single run: a signal must not end the program between the write and the reload.
  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  asio::signal_set hangups(io, SIGHUP);
  if (flags.once || flags.dry_run || flags.file.path.empty()) return render_once(global, flags, renderer);

  posix::queue_standard_error_of("conclave-discovery");
  int exit_code = exit_ok;
  RenderLoop loop(io, flags, renderer);
  signals.async_wait([&io](std::error_code, int) { io.stop(); });
  loop.refresh_on(hangups);
  Replacements replacements(io);
  auto client = connect(global, "discovery render", replacements.listener());
  if (!client) return report(client.error());
  Sources sources(io, *client, replacements, flags, [&] { loop.note_change(); });
  const auto metrics = MetricsServer::open(io, flags.metrics, [&](http::MetricsPage& page) {
    page.gauge("conclave_discovery_render_stale", "1 if the cluster has not confirmed the services and keys for 5 seconds",
               sources.is_stale() ? 1 : 0);
    page.gauge("conclave_discovery_render_kept_instances", "Instances that are kept although their agents have vanished",
               static_cast<double>(sources.kept_instances()));
    page.gauge("conclave_discovery_render_failing", "1 if the template is invalid, or the latest check, write or reload failed",
               loop.is_failing() ? 1 : 0);
  });
  if (!metrics) return report(metrics.error());
  const auto startup_files = StartupFiles::of_process("render", global.environment_file);
  const auto serve = [&](const std::string& request) -> Result<std::string> {
    if (request != reload_request) return fail(Errc::invalid_argument, "render does not know the request '" + request + "'");
    if (const auto reloaded = loop.reload_now(); !reloaded) return fail(reloaded.error());
    if (const auto unchanged = startup_files.check_unchanged(); !unchanged) return fail(unchanged.error());
    return std::string();
  };
  const auto control =
      ControlServer::open(io, "render", [&](const auto& request, const auto& respond) { respond(serve(request)); });
  if (!control) return report(control.error());
  sources.when_ready([&](const Result<void>& ready) {
    if (ready) return loop.start(sources);
    // A refusal at the start is a mistake in the setup, and a program that stayed would look healthy.
    log_line("cannot read the services or keys at the start; exiting");
    exit_code = exit_error;
    io.stop();
  });
  notify_ready();
  io.run();
  return exit_code;
}

}  // namespace

void add_render(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("render", "Keep a configuration file up to date from a template");
  command->group("Daemons")->footer(
      "Examples:\n"
      "  conclave-discovery render --template prometheus\n"
      "  conclave-discovery render --template haproxy --tag public --output /etc/haproxy/haproxy.cfg \\\n"
      "      --check 'haproxy -c -f $FILE' --reload 'systemctl reload haproxy'");
  const auto flags = std::make_shared<RenderFlags>();
  command->add_option("--template", flags->source, "Mustache template file, or a built-in template: haproxy, nginx or prometheus")
      ->type_name("TEMPLATE")
      ->required();
  command->add_option("-o,--output", flags->file.path, "File to write (default: print the result once and exit)")
      ->type_name("FILE");
  command_line::refuse_empty(*command, {"--output"});
  command
      ->add_option("--tag", flags->tags,
                   "Publish only the instances that have one of these tags; repeatable, '*' for all; haproxy and nginx need it")
      ->type_name("TAG")
      ->allow_extra_args(false);
  command->add_option("--keys", flags->keys, "Make the keys under this prefix available to the template")->type_name("PREFIX");
  command->add_option("--set", flags->settings, "Define {{set.NAME}} for the template; repeatable")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
  command
      ->add_option("--check", flags->file.check, "Shell command that validates the new file ($FILE) before it replaces the old one")
      ->type_name("COMMAND");
  command->add_option("--reload", flags->file.reload, "Shell command to run at the start and after the file has changed")
      ->type_name("COMMAND");
  command_line::add_duration(*command, "--interval", flags->interval, "Minimum time between two writes of the file");
  command_line::add_duration(*command, "--settle", flags->settle,
                             "Wait until there has been no change for this long before writing");
  command_line::add_duration(*command, "--restore-grace", flags->grace.restore,
                             "After the cluster was replaced, keep what the new one lacks for this long");
  command_line::add_duration(*command, "--outage-grace", flags->grace.outage,
                             "Keep the instances of agents that vanish together for at most this long");
  command->add_option("--metrics", flags->metrics, "Serve Prometheus metrics at /metrics on this address (default: off)")
      ->type_name("HOST:PORT");
  command->add_flag("--strict", flags->strict, "Fail instead of warning if a name is not defined or a setting is not used");
  command->add_flag("--once", flags->once, "Write the file once and exit");
  command->add_flag("--dry-run", flags->dry_run, "Print a diff instead of writing the file");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_render(global, *flags); }; });
}

}  // namespace conclave::discovery
