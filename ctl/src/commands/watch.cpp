#include <condition_variable>
#include <cstdio>
#include <cstring>
#include <deque>
#include <memory>
#include <mutex>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "held.hpp"
#include "txn_input.hpp"

namespace conclave::ctl {
namespace {

struct WatchFlags {
  std::string key, range_end;
  bool prefix = false, from_key = false, previous = false, keys_only = false, progress = false;
  std::uint64_t revision = 0;
  std::vector<std::string> command;
};

/// Notices on their way from the client's thread to the one that prints and runs commands, which may be slow. Bounded: past it the
/// client's thread waits, and the server keeps the rest.
class NoticeQueue {
 public:
  explicit NoticeQueue(EventsPtr events) : events_(std::move(events)) {}

  void push(WatchNotice notice) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return notices_.size() < notices_max || closed_; });
    if (closed_) return;
    notices_.push_back(std::move(notice));
    events_->wake();
  }
  /// Nothing: a signal came that asks to end.
  [[nodiscard]] std::optional<WatchNotice> pop() {
    while (true) {
      {
        const std::lock_guard lock(mutex_);
        if (!notices_.empty()) {
          WatchNotice notice = std::move(notices_.front());
          notices_.pop_front();
          changed_.notify_all();
          return notice;
        }
      }
      if (const int signal = events_->wait(for_long); asks_to_end(signal)) {
        signal_ = signal;
        return std::nullopt;
      }
    }
  }
  /// The one that pop() was ended by.
  [[nodiscard]] int signal() const { return signal_; }
  /// Lets the client's thread go on.
  void close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    changed_.notify_all();
  }

 private:
  static constexpr std::size_t notices_max = 4096;
  EventsPtr events_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<WatchNotice> notices_;
  bool closed_ = false;
  int signal_ = 0;
};

/// A variable as the system can pass it on: execve(2) takes 128 KiB for each, and a zero byte would end it early.
void add_variable(ChildOptions& options, const char* name, const std::string& value) {
  constexpr std::size_t variable_bytes_max = 32 * 4096;
  const bool fits = std::strlen(name) + value.size() + 2 <= variable_bytes_max;
  if (fits && value.find('\0') == std::string::npos) options.environment.emplace_back(name, value);
}

ChildOptions options_for(const Session& session, const std::vector<std::string>& command, const Event& event) {
  ChildOptions options{command, {}, session.json() ? to_text(to_json(event)) + "\n" : event.kv.value};
  add_variable(options, "CONCLAVE_WATCH_REVISION", to_string(event.kv.mod_revision));
  add_variable(options, "CONCLAVE_WATCH_EVENT_TYPE", event.kind == EventKind::put ? "PUT" : "DELETE");
  add_variable(options, "CONCLAVE_WATCH_KEY", event.kv.key);
  add_variable(options, "CONCLAVE_WATCH_VALUE", event.kv.value);
  if (event.previous) add_variable(options, "CONCLAVE_WATCH_PREV_VALUE", event.previous->value);
  return options;
}

/// Runs the command once for an event, which is on its standard input and, as far as it fits, in its environment. Gives the signal
/// that asked to end this program, or that ended the command and was for both, or zero.
int run_command(const Session& session, const Events& events, const std::vector<std::string>& command, const Event& event) {
  (void)command_line::flush_output();
  auto child = Child::start(options_for(session, command, event));
  if (!child) return report(child.error()), 0;
  if (child->could_run()) note_that_command_ran();
  const Ended ended = supervise(events, *child, std::nullopt);
  if (ended.code == 0) return ended.asked;
  std::fprintf(stderr, "conclavectl: the command exited with code %d for the event at revision %s\n", ended.code,
               to_string(event.kv.mod_revision).c_str());
  const int ended_by = ended.code - exit_of_signal;
  return ended.asked == 0 && asks_to_end(ended_by) ? ended_by : ended.asked;
}

void print_events(Session& session, const WatchEvents& events) {
  if (!session.json()) {
    for (const Event& event : events.events) print_plain(event);
    return;
  }
  Json list = Json::array();
  for (const Event& event : events.events) list.push_back(to_json(event));
  print_json({{"header", {{"revision", events.revision.value()}}}, {"events", std::move(list)}});
}

/// Gives the signal that ended a command of this notice, or zero.
int act_on(Session& session, const Events& events, const WatchFlags& flags, const WatchEvents& changes) {
  if (flags.command.empty()) return print_events(session, changes), 0;
  for (const Event& event : changes.events)
    if (const int signal = run_command(session, events, flags.command, event); signal != 0) return signal;
  return 0;
}

int run_watch(Session& session, const WatchFlags& flags) {
  const auto events = begin_waiting(session);
  NoticeQueue queue(events);
  WatchOptions options;
  options.keys = select_keys(flags.key, flags.range_end, flags.prefix, flags.from_key);
  options.from = Revision(flags.revision);
  options.want_previous = flags.previous;
  options.keys_only = flags.keys_only;
  Watch watch = session.client().watch(std::move(options), [&](const WatchNotice& notice) { queue.push(notice); });
  const auto end = [&](int code) {
    queue.close();
    watch.cancel();
    return code;
  };
  while (true) {
    const auto notice = queue.pop();
    if (!notice) return end(exit_of_signal + queue.signal());
    if (const auto* ended = std::get_if<WatchEnded>(&*notice)) return end(report(ended->reason));
    if (const auto* progress = std::get_if<WatchProgress>(&*notice); progress != nullptr && flags.progress && session.json())
      print_json({{"header", {{"revision", progress->revision.value()}}}, {"events", Json::array()}});
    if (const auto* changes = std::get_if<WatchEvents>(&*notice))
      if (const int signal = act_on(session, *events, flags, *changes); signal != 0) return end(exit_of_signal + signal);
    if (!command_line::flush_output()) return end(exit_error);
  }
}

}  // namespace

void add_watch(CLI::App& app, Run& run) {
  auto flags = std::make_shared<WatchFlags>();
  CLI::App* watch =
      add_verb(app, run, "watch", "Watch a key or range, and print each change or run a command for it", flags, run_watch);
  watch->add_option("KEY", flags->key, "Key, or start of the key range")->required();
  watch->add_option("--range-end", flags->range_end, "End of the key range (exclusive)");
  watch->add_flag("--prefix", flags->prefix, "Select all keys that start with KEY");
  watch->add_flag("--from-key", flags->from_key, "Select all keys greater than or equal to KEY");
  watch->add_option("--rev", flags->revision, "Start at this revision (default: the next change)");
  watch->add_flag("--prev-kv", flags->previous, "Also print the previous key and value");
  watch->add_flag("--keys-only", flags->keys_only, "Print only the keys");
  watch->add_flag("--progress", flags->progress,
                  "With -w json: also print progress notifications, which have a revision and no events");
  watch->add_option(
      "COMMAND", flags->command,
      "Command to run, after --, once for each event, with the value (with -w json, the whole event) on its standard input. Its "
      "environment has CONCLAVE_WATCH_REVISION, _EVENT_TYPE, _KEY, _VALUE and, with --prev-kv, _PREV_VALUE; a variable of 128 KiB "
      "or more, or with a zero byte, is omitted");
}

}  // namespace conclave::ctl
