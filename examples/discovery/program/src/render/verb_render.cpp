#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <csignal>
#include <fstream>
#include <sstream>

#include "conclave/base/text.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/discovery_core/coalescer.hpp"
#include "conclave/recipes/cached_view.hpp"
#include "output_file.hpp"
#include "template_text.hpp"
#include "verbs.hpp"

namespace conclave::discovery {
namespace {

constexpr auto retry_after = std::chrono::seconds(10);

struct RenderFlags {
  std::string source;
  OutputFile file;
  std::string keys;
  std::vector<std::string> settings;
  double interval = 1;
  double settle = 0.1;
  bool once = false;
  bool dry_run = false;
};

Result<std::string> template_from(const std::string& source) {
  if (const std::string* const ready = ready_template(source)) return *ready;
  std::ifstream file(source, std::ios::binary);
  std::ostringstream text;
  if (!file || !(text << file.rdbuf()))
    return fail(Errc::invalid_argument,
                "--template: '" + source + "' is neither a file with text nor haproxy, nginx or prometheus");
  return decode_text(text.str(), source);
}

Result<std::map<std::string, std::string>> settings_from(const std::vector<std::string>& words) {
  std::map<std::string, std::string> settings;
  for (const std::string& word : words) {
    const auto equals = word.find('=');
    if (equals == std::string::npos || equals == 0) return fail(Errc::invalid_argument, "--set: '" + word + "' is no NAME=VALUE");
    settings[word.substr(0, equals)] = word.substr(equals + 1);
  }
  return settings;
}

/// The keys that a template is filled from, kept up to date.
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
  /// Once both are, on the client's thread.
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

/// Writes the file whenever what it is made of has changed. Lives on the io_context's thread, which waits for the commands.
class Renderer {
 public:
  Renderer(asio::io_context& io, const RenderFlags& flags, std::string text, std::function<void(TemplateData&)> read,
           TemplateData data)
      : flags_(flags),
        text_(std::move(text)),
        read_(std::move(read)),
        data_(std::move(data)),
        coalescer_(milliseconds_of(flags.settle), milliseconds_of(flags.interval)),
        timer_(io) {}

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
    if (*written == Written::same && !reload_failed_) return {};
    const auto reloaded = reload(flags_.file);
    reload_failed_ = !reloaded;
    say(flags_.file.path + (reloaded ? ": written" : ": written, but not loaded"));
    return reloaded;
  }

 private:
  void wait_until_due() {
    const auto due = coalescer_.due();
    if (!due) return;
    timer_.expires_after(*due - time_now());
    timer_.async_wait([this](std::error_code cancelled) {
      if (cancelled) return;
      // A change that comes when the time is up sets the timer anew although this still runs: the next one may be too early.
      if (const auto now_due = coalescer_.due(); !now_due || *now_due > time_now()) return wait_until_due();
      const auto done = render();
      coalescer_.note_action(time_now());  // afterwards: filling a large template takes its time, now more and now less
      if (done) return;
      say(done.error().context);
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
  bool reload_failed_ = false;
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
  const bool is_short = flags.once || flags.dry_run || flags.file.path.empty();
  std::unique_ptr<Renderer> renderer;
  bool is_ready = false;  // of the io_context's thread
  const auto changed = [&] {
    asio::post(io, [&] {
      if (is_ready) renderer->note_change();
    });
  };
  Sources sources(*client, flags.keys, is_short ? std::function<void()>([] {}) : changed);
  renderer = std::make_unique<Renderer>(
      io, flags, *text, [&sources](TemplateData& into) { sources.read(into); }, data);
  if (is_short) {
    if (const auto ready = sources.ready({milliseconds_of(global.timeout), {}}); !ready) return report(ready.error());
    if (flags.file.path.empty()) return print_once(sources, *text, data);
    const auto done = renderer->render();
    return done ? exit_ok : report(done.error());
  }
  sources.when_ready([&](const Result<void>& ready) {
    if (!ready) return say("services or keys cannot be read: " + ready.error().message());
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
  auto* const command = app.add_subcommand("render", "keeps a file up to date that is made of services, keys and a template");
  const auto flags = std::make_shared<RenderFlags>();
  command->add_option("--template", flags->source, "a file of Mustache, or one of haproxy, nginx and prometheus")->required();
  command->add_option("-o,--output", flags->file.path, "the file; if it is not given the text is printed once");
  command->add_option("--keys", flags->keys, "prefix of keys that the template uses");
  command->add_option("--set", flags->settings, "NAME=VALUE for the template")->allow_extra_args(false);
  command->add_option("--check", flags->file.check, "command that must accept the new text, in $FILE, before the file is changed");
  command->add_option("--reload", flags->file.reload, "command for when the file has changed");
  command->add_option("--interval", flags->interval, "seconds between two changes of the file at least")->capture_default_str();
  command->add_option("--settle", flags->settle, "seconds without a change that end a burst of them")->capture_default_str();
  command->add_flag("--once", flags->once, "write the file once and end");
  command->add_flag("--dry-run", flags->dry_run, "print what would change, and change nothing");
  command->callback([flags, &verb] { verb = [flags](const GlobalFlags& global) { return run_render(global, *flags); }; });
}

}  // namespace conclave::discovery
