#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <csignal>

#include "command_line.hpp"
#include "conclave/base/text.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/discovery_core/coalescer.hpp"
#include "conclave/program/input.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "output_file.hpp"
#include "template_text.hpp"

namespace conclave::discovery {
namespace {

constexpr auto retry_after = std::chrono::seconds(10);

struct RenderFlags {
  std::string source;
  OutputFile file;
  std::string keys;
  std::vector<std::string> settings;
  milliseconds interval{1000};
  milliseconds settle{100};
  bool once = false;
  bool dry_run = false;
};

Result<std::string> template_from(const std::string& source) {
  if (const std::string* const ready = builtin_template(source)) return *ready;
  constexpr std::size_t template_bytes_max = std::size_t{16} << 20U;
  const auto text = conclave::program::read_input(source, template_bytes_max);
  if (!text && text.error().code == Errc::too_large) return fail(Errc::invalid_argument, "--template: " + text.error().context);
  if (!text || text->empty())
    return fail(Errc::invalid_argument,
                "--template: '" + source + "' must be a readable, non-empty file or one of haproxy, nginx and prometheus");
  return decode_text(*text, source);
}

Result<std::map<std::string, std::string>> settings_from(const std::vector<std::string>& words) {
  std::map<std::string, std::string> settings;
  for (const std::string& word : words) {
    const auto equals = word.find('=');
    if (equals == std::string::npos || equals == 0) return fail(Errc::invalid_argument, "--set: '" + word + "' is not NAME=VALUE");
    settings[word.substr(0, equals)] = word.substr(equals + 1);
  }
  return settings;
}

/// Cached views of the services and keys that the template uses.
class Sources {
 public:
  Sources(Client& client, const std::string& keys, const std::function<void()>& changed) : prefix_(keys) {
    recipes::CachedViewOptions options;
    options.on_change = [changed](const recipes::ViewStep&) { changed(); };
    services_ = std::make_unique<recipes::CachedView>(client, std::string(services_prefix), options);
    if (!keys.empty()) keys_ = std::make_unique<recipes::CachedView>(client, keys, options);
  }
  [[nodiscard]] Result<void> ready(const recipes::Wait& wait) {
    if (auto ready = services_->ready(wait); !ready || !keys_) return ready;
    return keys_->ready(wait);
  }
  /// Calls `done` on the client's thread once both views are ready.
  void when_ready(std::function<void(Result<void>)> done) {
    if (!keys_) return services_->ready(std::move(done));
    services_->ready([this, done = std::move(done)](const Result<void>& ready) {
      if (!ready) return done(ready);
      keys_->ready(done);
    });
  }
  void read(TemplateData& data) const {
    data.services = services_in(*services_->snapshot().keys);
    data.keys.clear();
    if (!keys_) return;
    for (const auto& [key, kv] : *keys_->snapshot().keys) data.keys.emplace(key.substr(prefix_.size()), kv.value);
  }

 private:
  std::string prefix_;
  std::unique_ptr<recipes::CachedView> services_, keys_;
};

/// Rewrites the file when its inputs change. Lives on the io_context's thread, and blocks that thread while commands run.
class Renderer {
 public:
  Renderer(asio::io_context& io, const RenderFlags& flags, std::string text, std::function<void(TemplateData&)> read,
           TemplateData data)
      : flags_(flags),
        text_(std::move(text)),
        read_(std::move(read)),
        data_(std::move(data)),
        coalescer_(flags.settle, flags.interval),
        timer_(io),
        reload_owed_(!flags.file.reload.empty()) {}

  void note_change() {
    coalescer_.note_change(time_now());
    wait_until_due();
  }

  [[nodiscard]] Result<void> render() {
    read_(data_);
    const auto filled = fill_template(text_, data_);
    if (!filled) return fail(filled.error());
    if (flags_.dry_run) return print_difference(flags_.file, *filled);
    const auto written = write_output_file(flags_.file, *filled);
    if (!written) return fail(written.error());
    if (*written == Written::same && !reload_owed_) return {};
    const auto reloaded = reload(flags_.file);
    reload_owed_ = !reloaded;
    const std::string outcome = *written == Written::same ? ": unchanged" : ": written";
    log_line(flags_.file.path + outcome + (reloaded ? "" : ", but --reload failed"));
    return reloaded;
  }

 private:
  void wait_until_due() {
    const auto due = coalescer_.due();
    if (!due) return;
    timer_.expires_after(*due - time_now());
    timer_.async_wait([this](std::error_code cancelled) {
      if (cancelled) return;
      // A change can reset the timer after it has expired, and this handler still runs. Check that the action is really due.
      if (const auto now_due = coalescer_.due(); !now_due || *now_due > time_now()) return wait_until_due();
      const auto done = render();
      coalescer_.note_action(time_now());  // count from the end, because rendering time varies
      if (done) return;
      log_line(done.error().context);
      try_again();
    });
  }

  void try_again() {
    timer_.expires_after(retry_after);
    timer_.async_wait([this](std::error_code cancelled) {
      if (!cancelled) note_change();
    });
  }

  const RenderFlags& flags_;
  std::string text_;
  std::function<void(TemplateData&)> read_;
  TemplateData data_;
  Coalescer coalescer_;
  asio::steady_timer timer_;
  bool reload_owed_;  // at the start too: an earlier run may have written the file and failed to have it loaded
};

int print_once(const Sources& sources, const std::string& text, TemplateData data) {
  sources.read(data);
  const auto filled = fill_template(text, data);
  if (!filled) return report(filled.error());
  command_line::write_output(*filled);
  return exit_ok;
}

int run_render(const GlobalFlags& global, const RenderFlags& flags) {
  auto text = template_from(flags.source);
  if (!text) return report(text.error());
  TemplateData data;
  auto settings = settings_from(flags.settings);
  if (!settings) return report(settings.error());
  data.settings = std::move(*settings);
  if (const auto tried = fill_template(*text, data); !tried) return report(tried.error());

  asio::io_context io(1);
  asio::signal_set signals(io, SIGTERM, SIGINT);
  signals.async_wait([&io](std::error_code, int) { io.stop(); });
  auto client = connect(global, "discovery render");
  if (!client) return report(client.error());
  const bool runs_once = flags.once || flags.dry_run || flags.file.path.empty();
  std::unique_ptr<Renderer> renderer;
  bool is_ready = false;  // used only on the io_context's thread
  const auto changed = [&] {
    asio::post(io, [&] {
      if (is_ready) renderer->note_change();
    });
  };
  Sources sources(*client, flags.keys, runs_once ? std::function<void()>([] {}) : changed);
  renderer = std::make_unique<Renderer>(
      io, flags, *text, [&sources](TemplateData& into) { sources.read(into); }, data);
  if (runs_once) {
    if (const auto ready = sources.ready({global.connection.timeout, {}}); !ready) return report(ready.error());
    if (flags.file.path.empty()) return print_once(sources, *text, data);
    const auto done = renderer->render();
    return done ? exit_ok : report(done.error());
  }
  sources.when_ready([&](const Result<void>& ready) {
    if (!ready) return log_line("cannot read the services or keys: " + ready.error().message());
    asio::post(io, [&] {
      is_ready = true;
      renderer->note_change();
    });
  });
  io.run();
  return exit_ok;
}

}  // namespace

void add_render(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("render", "Keep a configuration file up to date from a template");
  command->group("Daemons")->footer(
      "Examples:\n"
      "  conclave-discovery render --template prometheus\n"
      "  conclave-discovery render --template haproxy --output /etc/haproxy/haproxy.cfg \\\n"
      "      --check 'haproxy -c -f $FILE' --reload 'systemctl reload haproxy'");
  const auto flags = std::make_shared<RenderFlags>();
  command->add_option("--template", flags->source, "Mustache template file, or a built-in template: haproxy, nginx or prometheus")
      ->type_name("TEMPLATE")
      ->required();
  command->add_option("-o,--output", flags->file.path, "File to write (default: print the result once and exit)")
      ->type_name("FILE");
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
  command->add_flag("--once", flags->once, "Write the file once and exit");
  command->add_flag("--dry-run", flags->dry_run, "Print a diff instead of writing the file");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_render(global, *flags); }; });
}

}  // namespace conclave::discovery
