#include <cstdio>
#include <memory>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/recipes/barrier.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

using recipes::Barrier;
using recipes::DoubleBarrier;
using recipes::Hold;
using recipes::Wait;

struct BarrierFlags {
  std::string name;
  std::optional<std::chrono::milliseconds> wait;
};

int run_wait(Session& session, const BarrierFlags& flags) {
  const auto events = begin_waiting(session);
  Barrier barrier(session.client(), flags.name);
  return wait_for_gate(session, events, "/conclave/barrier/" + flags.name, "the barrier '" + flags.name + "'", flags.wait,
                       [&](auto done, Wait wait) { barrier.wait(std::move(done), wait); });
}

// --- double-barrier ---

struct DoubleFlags {
  TakeFlags take;
  std::uint32_t parties = 2;
};

/// The presence in a double barrier; giving it back is leaving, which waits for the others until a signal comes.
Held barrier_held(const DoubleFlags& flags, const EventsPtr& events, DoubleBarrier& barrier, Hold hold) {
  const auto inside = std::make_shared<Hold>(std::move(hold));
  return {flags.take.name, inside->guard(), [inside] { return inside->certain_for(); },
          [inside](std::function<void()> handler) { inside->on_lost(std::move(handler)); },
          [inside, events, &barrier](const Wait&) -> Result<void> {
            const auto left = await_result<void>(
                events, [&](auto done, Wait wait) { barrier.leave(std::move(*inside), std::move(done), wait); }, std::nullopt);
            return left.result;
          }};
}

int run_double(Session& session, const DoubleFlags& flags) {
  const auto times = times_of(flags.take);
  if (!times) return report(times.error());
  if (flags.parties == 0) return usage_error("PARTIES must be at least 1");
  const auto events = begin_waiting(session);
  // Waiting has no end of its own: that no member answers is to be told at once.
  const std::string key = "/conclave/double-barrier/" + flags.take.name;
  if (const auto answer = session.client().get(key, {}, {session.timeout_of_first(times->wait), {}}); !answer)
    return report(answer.error());
  DoubleBarrier barrier(session.client(), flags.take.name, flags.parties, {times->ttl, flags.take.owner});
  auto got = await_result<Hold>(
      events, [&](auto done, Wait wait) { barrier.enter(std::move(done), wait); }, times->wait);
  if (!got.result) return not_taken(got.result.error(), got.signal, "the other participants of '" + flags.take.name + "'");
  const Held held = barrier_held(flags, events, barrier, std::move(*got.result));
  if (got.signal != 0) return exit_of_signal + got.signal;
  return run_held(session, events, held, flags.take.command, times->grace, [&] {
    if (session.json()) return print_json(to_json(held));
    std::puts(held.guard.key.c_str());
    (void)command_line::flush_output();
  });
}

void add_double(CLI::App& app, Run& run) {
  auto flags = std::make_shared<DoubleFlags>();
  CLI::App* both =
      add_verb(app, run, "double-barrier", "Start and finish a command together with other processes", flags, run_double);
  add_take_flags(*both, flags->take, false);
  both->remove_option(both->get_option("--note"));  // nobody sees it
  both->add_option("PARTIES", flags->parties,
                   "Number of participants, the same for all; a participant that dies counts as finished")
      ->required();
  add_duration(*both, "--wait", flags->take.wait,
               "Exit with code 3 if the others have not arrived after this long (default: wait forever)");
  both->add_option(
      "COMMAND", flags->take.command,
      "Command to run, after --, once all participants have arrived. Its environment has CONCLAVE_NAME, CONCLAVE_TOKEN and "
      "CONCLAVE_GUARD. conclavectl exits with the command's exit code once all have finished. Without a command it stays in the "
      "barrier until interrupted");
}

}  // namespace

void add_barrier(CLI::App& app, Run& run) {
  CLI::App* barrier = app.add_subcommand("barrier", "Block processes until a barrier is released");
  barrier->require_subcommand(1);
  auto flags = std::make_shared<BarrierFlags>();
  const auto verb = [&](const char* name, const char* text) {
    CLI::App* one = barrier->add_subcommand(name, text);
    one->add_option("NAME", flags->name, "Barrier name; a barrier is open until it is closed")->required();
    return one;
  };
  verb("close", "Close a barrier, so that 'barrier wait' blocks")->callback([flags, &run] {
    run = [flags](Session& session) {
      return told(session, Barrier(session.client(), flags->name).close({session.timeout(), {}}), "closed");
    };
  });
  verb("release", "Open a barrier and unblock all waiters")->callback([flags, &run] {
    run = [flags](Session& session) {
      return told(session, Barrier(session.client(), flags->name).open({session.timeout(), {}}), "open");
    };
  });
  CLI::App* wait = verb("wait", "Wait until a barrier is open");
  add_duration(*wait, "--wait", flags->wait, "Exit with code 3 after waiting this long (default: wait forever)");
  wait->callback([flags, &run] { run = [flags](Session& session) { return run_wait(session, *flags); }; });
  add_double(app, run);
}

}  // namespace conclave::ctl
