#include <cstdio>
#include <memory>

#include "commands.hpp"
#include "conclave/recipes/barrier.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

using recipes::Counter;
using recipes::Latch;
using recipes::Wait;

int print_number(const Session& session, const Result<std::int64_t>& number) {
  if (!number) return report(number.error());
  session.json() ? print_json({{"value", *number}}) : static_cast<void>(std::printf("%lld\n", static_cast<long long>(*number)));
  return exit_ok;
}

// --- counter
// -------------------------------------------------------------------------------------------------------------------------------

struct CounterFlags {
  std::string name;
  std::int64_t initial = 0;
  std::int64_t number = 0;
};
using CounterPtr = std::shared_ptr<CounterFlags>;

CLI::App* add_counter_verb(CLI::App& counter, Run& run, const char* name, const char* text, const CounterPtr& flags,
                           Result<std::int64_t> (*ask)(Counter&, std::int64_t, const Wait&)) {
  CLI::App* verb = counter.add_subcommand(name, text);
  verb->add_option("NAME", flags->name, "Counter name")->required();
  verb->add_option("--initial", flags->initial, "Initial value, if the counter does not exist yet")->capture_default_str();
  verb->callback([flags, ask, &run] {
    run = [flags, ask](Session& session) {
      Counter it(session.client(), flags->name, flags->initial);
      return print_number(session, ask(it, flags->number, {session.timeout(), {}}));
    };
  });
  return verb;
}

// --- latch
// ---------------------------------------------------------------------------------------------------------------------------------

struct LatchFlags {
  std::string name;
  std::uint32_t count = 1;
  std::uint32_t by = 1;
  std::optional<std::chrono::milliseconds> wait;
};
using LatchPtr = std::shared_ptr<LatchFlags>;

int run_count_down(Session& session, const LatchFlags& flags) {
  return print_number(session, Latch(session.client(), flags.name, flags.count).count_down(flags.by, {session.timeout(), {}}));
}
int run_reset(Session& session, const LatchFlags& flags) {
  return told(session, Latch(session.client(), flags.name, flags.count).reset(flags.count, {session.timeout(), {}}), "reset");
}
int run_latch_wait(Session& session, const LatchFlags& flags) {
  const auto events = begin_waiting(session);
  Latch latch(session.client(), flags.name, flags.count);
  return wait_for_gate(session, events, "/conclave/latch/" + flags.name, "the latch '" + flags.name + "'", flags.wait,
                       [&](auto done, Wait wait) { latch.wait(std::move(done), wait); });
}

CLI::App* add_latch_verb(CLI::App& latch, Run& run, const char* name, const char* text, const LatchPtr& flags,
                         int (*work)(Session&, const LatchFlags&)) {
  CLI::App* verb = add_verb(latch, run, name, text, flags, work);
  verb->add_option("NAME", flags->name, "Latch name")->required();
  return verb;
}
void add_count(CLI::App& verb, LatchFlags& flags) {
  verb.add_option("--count", flags.count, "Initial count, if the latch does not exist yet")->capture_default_str();
}

}  // namespace

void add_number(CLI::App& app, Run& run) {
  CLI::App* counter = app.add_subcommand("counter", "Read and change a shared atomic counter");
  counter->require_subcommand(1);
  const auto number = std::make_shared<CounterFlags>();
  add_counter_verb(*counter, run, "get", "Print the value of a counter", number,
                   [](Counter& it, std::int64_t, const Wait& wait) { return it.get(wait); });
  add_counter_verb(*counter, run, "add", "Add to a counter exactly once and print the new value", number,
                   [](Counter& it, std::int64_t delta, const Wait& wait) { return it.add(delta, wait); })
      ->add_option("DELTA", number->number, "Amount to add; may be negative")
      ->required();
  add_counter_verb(*counter, run, "set", "Set a counter and print the new value", number,
                   [](Counter& it, std::int64_t value, const Wait& wait) -> Result<std::int64_t> {
                     if (const auto done = it.set(value, wait); !done) return fail(done.error());
                     return value;
                   })
      ->add_option("VALUE", number->number, "New value")
      ->required();

  CLI::App* latch = app.add_subcommand("latch", "Block processes until a countdown latch reaches zero");
  latch->require_subcommand(1);
  const auto flags = std::make_shared<LatchFlags>();
  CLI::App* down = add_latch_verb(*latch, run, "count-down",
                                  "Decrement a latch and print the remaining count", flags, run_count_down);
  down->add_option("--by", flags->by, "Amount to subtract")->capture_default_str();
  add_count(*down, *flags);
  CLI::App* wait = add_latch_verb(*latch, run, "wait", "Wait until a latch reaches zero", flags, run_latch_wait);
  add_duration(*wait, "--wait", flags->wait, "Exit with code 3 after waiting this long (default: wait forever)");
  add_count(*wait, *flags);
  add_latch_verb(*latch, run, "reset", "Reset a latch to a new count", flags, run_reset)
      ->add_option("COUNT", flags->count, "New count")
      ->required();
}

}  // namespace conclave::ctl
