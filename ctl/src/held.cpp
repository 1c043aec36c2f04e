#include "held.hpp"

#include <cstdio>

#include "conclave/base/format.hpp"
#include "conclave/base/guard_text.hpp"
#include "conclave/command_line/output.hpp"

namespace conclave::ctl {
namespace {

using std::chrono::milliseconds;

/// Gives the signal that ended the wait, or zero when it was lost.
int wait_while_held(const Events& events, const std::function<milliseconds()>& certain_for) {
  while (true) {
    const milliseconds left = certain_for();
    if (left <= milliseconds::zero()) return 0;
    if (const int signal = events.wait(std::min(left, milliseconds(1000))); asks_to_end(signal)) return signal;
  }
}

/// A command may end because its write was refused, before the watch reports the loss. A slow cluster gets as long to answer as
/// the hold is certain.
bool is_lost(Session& session, const Held& held) {
  const milliseconds left = held.certain_for();
  if (left <= milliseconds::zero()) return true;
  CallOptions call{left, held.more_guards};
  call.guards.insert(call.guards.begin(), held.guard);
  call.guards.resize(std::min<std::size_t>(call.guards.size(), 16));  // the most that a request carries
  const auto found = session.client().get(held.guard.key, {.keys_only = true}, call);
  return !found && found.error().code == Errc::fenced;
}

int lost(const Held& held) {
  print_failure("'" + held.name + "' was lost: its lease expired or was revoked, or its key was deleted");
  return exit_error;
}

}  // namespace

Held held_of(std::string name, recipes::Hold hold) {
  std::vector<recipes::Hold> one;
  one.push_back(std::move(hold));
  return held_of(std::move(name), std::move(one));
}

Held held_of(std::string name, std::vector<recipes::Hold> holds) {
  const auto all = std::make_shared<std::vector<recipes::Hold>>(std::move(holds));
  Held held{std::move(name), all->front().guard(), {}, {}, {}};
  for (std::size_t i = 1; i < all->size(); ++i) held.more_guards.push_back((*all)[i].guard());
  held.certain_for = [all] {
    milliseconds left = milliseconds::max();
    for (const recipes::Hold& hold : *all) left = std::min(left, hold.certain_for());
    return left;
  };
  held.on_lost = [all](const std::function<void()>& handler) {
    for (recipes::Hold& hold : *all) hold.on_lost(handler);
  };
  held.release = [all](const recipes::Wait& wait) {
    for (recipes::Hold& hold : *all)
      if (auto released = hold.release(wait); !released) return released;
    return Result<void>();
  };
  return held;
}

void add_take_flags(CLI::App& app, TakeFlags& flags, bool with_try) {
  app.add_option("NAME", flags.name, "Name shared by all participants; may contain slashes, as in reports/nightly")->required();
  add_duration(app, "--ttl", flags.ttl,
               "TTL of the lease: how long other clients wait if this process dies; at least 2s");
  app.add_option("--owner", flags.owner, "Owner name shown to other clients (default: HOST:PID)");
  app.add_option("--note", flags.note, "Free-form note shown to other clients");
  add_duration(app, "--grace", flags.grace,
               "Time between SIGTERM and SIGKILL for COMMAND if the lease is lost (default: a quarter of --ttl)");
  if (!with_try) return;
  auto* wait = add_duration(app, "--wait", flags.wait, "Exit with code 3 after waiting this long (default: wait forever)");
  app.add_flag("--try", flags.try_only, "Exit with code 3 instead of waiting")->excludes(wait);
}

Result<TakeTimes> times_of(const TakeFlags& flags) {
  const milliseconds grace = flags.grace.value_or(flags.ttl / 4);
  if (grace * 2 > flags.ttl) return fail(Errc::invalid_argument, "--grace must be at most half of --ttl");
  return TakeTimes{flags.ttl, grace, flags.wait};
}

EventsPtr begin_waiting(Session& session) {
  session.go_on_trying();
  Child::note_inheritance();
  return std::make_shared<Events>();
}

int not_taken(const Error& error, int signal, const std::string& what) {
  if (signal != 0) return exit_of_signal + signal;
  if (error.code != recipes::timed_out) return report(error);
  print_failure("timed out waiting for " + what + "; nothing was acquired");
  return exit_condition;
}

bool waits_for_room(const Events& events, const Error& error, int& signal) {
  if (signal != 0 || error.code != Errc::no_space) return false;
  print_failure("waiting for room: " + reason_of(error));
  if (const int received = events.wait(std::chrono::seconds(5)); asks_to_end(received)) signal = received;
  return signal == 0;
}

int nothing_to_take(const std::string& what) {
  print_failure(what + "; nothing was done");
  return exit_condition;
}

int wait_for_gate(Session& session, const EventsPtr& events, const std::string& key, const std::string& what,
                  std::optional<milliseconds> timeout,
                  const std::function<void(std::function<void(Result<void>)>, recipes::Wait)>& wait) {
  // Waiting has no end of its own: that no member answers is to be told at once.
  if (const auto answer = session.client().get(key, {}, {session.timeout_of_first(timeout), {}}); !answer)
    return report(answer.error());
  const auto got = await_result<void>(events, wait, timeout);
  if (got.result) return told(session, got.result, "open");
  if (got.signal != 0) return exit_of_signal + got.signal;
  return got.result.error().code == recipes::timed_out ? nothing_to_take(what +
      " is still closed after the --wait timeout") : report(got.result.error());
}

int told(const Session& session, const Result<void>& result, const char* done) {
  if (!result) return report(result.error());
  session.json() ? print_json({{done, true}}) : static_cast<void>(std::puts("OK"));
  return exit_ok;
}

Ended run_command_under(const EventsPtr& events, const Held& held, const ChildOptions& options, milliseconds grace) {
  held.on_lost([events] { events->wake(); });
  ChildOptions with = options;
  with.environment.emplace_back("CONCLAVE_NAME", held.name);
  with.environment.emplace_back("CONCLAVE_TOKEN", to_string(held.guard.create_revision));
  with.environment.emplace_back("CONCLAVE_GUARD", guard_text(held.guard));
  for (std::size_t i = 0; i < held.more_guards.size(); ++i) {
    with.environment.emplace_back("CONCLAVE_TOKEN_" + std::to_string(i + 2), to_string(held.more_guards[i].create_revision));
    with.environment.emplace_back("CONCLAVE_GUARD_" + std::to_string(i + 2), guard_text(held.more_guards[i]));
  }
  auto child = Child::start(with);
  if (!child) return {report(child.error()), false, 0, false};
  if (child->could_run()) note_that_command_ran();
  return supervise(*events, *child, HeldLock{held.name, held.certain_for, grace});
}

int run_held(Session& session, const EventsPtr& events, const Held& held, const std::vector<std::string>& command,
             milliseconds grace, const std::function<void()>& announce, bool* may_retry) {
  bool was_asked_to_end = false;
  int code = exit_ok;
  bool was_lost = false;
  if (command.empty()) {
    held.on_lost([events] { events->wake(); });
    announce();
    // What is held and nobody knows of is given back.
    if (command_line::flush_output()) was_lost = wait_while_held(*events, held.certain_for) == 0;
  } else {
    const Ended ended = run_command_under(events, held, {command, {}, {}}, grace);
    code = ended.code;
    was_asked_to_end = ended.asked != 0;
    was_lost = ended.lost || (ended.could_run && is_lost(session, held));
  }
  if (may_retry != nullptr) *may_retry = was_lost && !was_asked_to_end;
  // When it is lost there is nothing to give back, or nobody who answers; what may be left goes with the lease.
  if (was_lost && held.certain_for() <= milliseconds::zero()) return lost(held);
  const milliseconds patience = was_lost ? held.certain_for() : milliseconds(std::chrono::seconds(5));
  const auto released = held.release({patience, {}});
  if (was_lost) return lost(held);
  if (released) return code;
  if (command.empty()) return report(released.error());
  print_failure("cannot release '" + held.name + "', so it stays held until its lease ends: " + reason_of(released.error()),
                released.error().certainty());
  return code;
}

std::string guard_text(const Guard& guard) { return format_guard_text({guard.lease, guard.key, guard.create_revision}); }

Json to_json(const Held& held) {
  return {{"name", held.name},
          {"key", to_base64(held.guard.key)},
          {"token", held.guard.create_revision.value()},
          {"lease", held.guard.lease.value()},
          {"guard", guard_text(held.guard)}};
}

Json to_json(const recipes::Holder& holder) {
  Json json{{"key", to_base64(holder.key)},
            {"token", holder.token.value()},
            {"lease", holder.lease.value()},
            {"owner", holder.owner},
            {"since_ms", millis_of(holder.since)}};
  if (!holder.note.empty()) json["note"] = holder.note;
  if (holder.weight != 1) json["weight"] = holder.weight;
  return json;
}

long long millis_of(std::chrono::system_clock::time_point time) {
  return std::chrono::duration_cast<milliseconds>(time.time_since_epoch()).count();
}

std::string time_text(std::chrono::system_clock::time_point time) {
  return format_utc("{:%FT%TZ}", std::chrono::floor<std::chrono::seconds>(time));
}

}  // namespace conclave::ctl
