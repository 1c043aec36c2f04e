#include <cstdio>
#include <memory>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/recipes/multi_lock.hpp"
#include "conclave/recipes/rw_lock.hpp"
#include "conclave/recipes/semaphore.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

using recipes::Hold;
using recipes::Holder;
using recipes::Wait;

/// What differs between the recipes that give a Hold.
struct Taking {
  std::string what;
  std::function<Result<std::vector<Holder>>(Wait)> holders;
  std::function<void(std::function<void(Result<Hold>)>, Wait)> take;
  std::function<void(std::function<void(Result<Hold>)>, Wait)> try_take;
};

int run_taking(Session& session, const EventsPtr& events, const TakeFlags& flags, const TakeTimes& times, const Taking& taking) {
  // Waiting has no end of its own: that no member answers is to be told at once.
  if (!flags.try_only)
    if (const auto answer = taking.holders({session.timeout_of_first(times.wait), {}}); !answer) return report(answer.error());
  auto got = flags.try_only ? await_result<Hold>(events, taking.try_take, session.timeout())
                            : await_result<Hold>(events, taking.take, times.wait);
  if (!got.result && got.result.error().code == recipes::busy)
    return nothing_to_take(taking.what + " is busy, and --try does not wait");
  if (!got.result) return not_taken(got.result.error(), got.signal, taking.what);
  if (got.signal != 0) return exit_of_signal + got.signal;
  const Held held = held_of(flags.name, std::move(*got.result));
  return run_held(session, events, held, flags.command, times.grace, [&] {
    if (session.json()) return print_json(to_json(held));
    std::puts(held.guard.key.c_str());
    (void)command_line::flush_output();
  });
}

std::vector<std::string> row_of(const char* state, const Holder& holder) {
  return {state,
          to_string(holder.token),
          to_string(holder.lease),
          std::to_string(holder.weight),
          holder.owner,
          time_text(holder.since),
          holder.note};
}
const std::vector<std::string> heading = {"STATE", "TOKEN", "LEASE", "WEIGHT", "OWNER", "SINCE", "NOTE"};

Json list_of(const std::vector<Holder>& holders) {
  Json list = Json::array();
  for (const Holder& holder : holders) list.push_back(to_json(holder));
  return list;
}

int show(const Session& session, const std::string& name, const std::vector<Holder>& holding, const std::vector<Holder>& waiting) {
  if (session.json()) {
    print_json({{"name", name}, {"holders", list_of(holding)}, {"waiters", list_of(waiting)}});
    return exit_ok;
  }
  std::vector<std::vector<std::string>> rows = {heading};
  for (const Holder& holder : holding) rows.push_back(row_of("holds", holder));
  for (const Holder& holder : waiting) rows.push_back(row_of("waits", holder));
  print_table(rows);
  return exit_ok;
}

// --- lock
// ----------------------------------------------------------------------------------------------------------------------------------

struct LockFlags {
  TakeFlags take;
  std::chrono::milliseconds delay{0};
  std::vector<std::string> also;
};

int run_multi_lock(Session& session, const EventsPtr& events, const LockFlags& lock, const TakeTimes& times) {
  const TakeFlags& flags = lock.take;
  std::vector<std::string> names = lock.also;
  names.insert(names.begin(), flags.name);
  recipes::MultiLock all(session.client(), names, {times.ttl, flags.owner, flags.note, lock.delay});
  recipes::Mutex first(session.client(), flags.name);
  if (const auto answer = first.holders({session.timeout_of_first(times.wait), {}}); !answer) return report(answer.error());
  auto got = await_result<std::vector<Hold>>(
      events, [&](auto done, Wait wait) { all.lock(std::move(done), wait); },
      flags.try_only ? std::chrono::milliseconds::zero() : times.wait);
  if (!got.result) return not_taken(got.result.error(), got.signal, "the lock '" + flags.name + "' and those of --also");
  if (got.signal != 0) return exit_of_signal + got.signal;
  const Held held = held_of(flags.name, std::move(*got.result));
  return run_held(session, events, held, flags.command, times.grace, [&] {
    if (session.json()) return print_json(to_json(held));
    std::puts(held.guard.key.c_str());
    for (const Guard& guard : held.more_guards) std::puts(guard.key.c_str());
  });
}

int run_lock(Session& session, const LockFlags& lock) {
  const TakeFlags& flags = lock.take;
  const auto times = times_of(flags);
  if (!times) return report(times.error());
  const auto events = begin_waiting(session);
  if (!lock.also.empty()) return run_multi_lock(session, events, lock, *times);
  recipes::Mutex mutex(session.client(), flags.name, {times->ttl, flags.owner, flags.note, lock.delay});
  if (flags.show) {
    const auto line = mutex.holders({session.timeout(), {}});
    if (!line) return report(line.error());
    const auto split = line->begin() + (line->empty() ? 0 : 1);
    return show(session, flags.name, {line->begin(), split}, {split, line->end()});
  }
  return run_taking(session, events, flags, *times,
                    {"the lock '" + flags.name + "'", [&](Wait wait) { return mutex.holders(wait); },
                     [&](auto done, Wait wait) { mutex.lock(std::move(done), wait); },
                     [&](auto done, Wait wait) { mutex.try_lock(std::move(done), wait); }});
}

// --- rwlock
// --------------------------------------------------------------------------------------------------------------------------------

struct RwFlags {
  TakeFlags take;
  bool shared = false;
};

int run_rw_lock(Session& session, const RwFlags& flags) {
  const auto times = times_of(flags.take);
  if (!times) return report(times.error());
  const auto events = begin_waiting(session);
  recipes::RwLock lock(session.client(), flags.take.name, {times->ttl, flags.take.owner, flags.take.note});
  if (flags.take.show) {
    const auto line = lock.holders({session.timeout(), {}});
    if (!line) return report(line.error());
    const auto writes = [](const Holder& holder) { return holder.key.find("//w/") != std::string::npos; };
    std::size_t holding = 0;
    while (holding < line->size() && !writes((*line)[holding])) ++holding;
    if (holding == 0 && !line->empty()) holding = 1;
    const auto split = line->begin() + static_cast<std::ptrdiff_t>(holding);
    return show(session, flags.take.name, {line->begin(), split}, {split, line->end()});
  }
  const bool shared = flags.shared;
  return run_taking(
      session, events, flags.take, *times,
      {"the lock '" + flags.take.name + "'", [&](Wait wait) { return lock.holders(wait); },
       [&](auto done, Wait wait) { shared ? lock.lock_shared(std::move(done), wait) : lock.lock(std::move(done), wait); },
       [&](auto done, Wait wait) { shared ? lock.try_lock_shared(std::move(done), wait) : lock.try_lock(std::move(done), wait); }});
}

// --- semaphore
// -----------------------------------------------------------------------------------------------------------------------------

struct SemaphoreFlags {
  TakeFlags take;
  std::uint64_t slots = 1;
  std::uint64_t weight = 1;
  std::optional<std::uint64_t> resize;
  bool remove = false;
  bool has_slots = false;  ///< --slots was given
};

int show_semaphore(const Session& session, const std::string& name, const recipes::SemaphoreStatus& status) {
  if (!session.json()) {
    std::printf("%llu of %llu slots are held", static_cast<unsigned long long>(status.held),
                static_cast<unsigned long long>(status.slots));
    std::printf(status.over_committed == 0 ? "\n" : ", %llu too many\n", static_cast<unsigned long long>(status.over_committed));
    return show(session, name, status.holders, status.waiters);
  }
  print_json({{"name", name},
              {"slots", status.slots},
              {"held", status.held},
              {"over_committed", status.over_committed},
              {"holders", list_of(status.holders)},
              {"waiters", list_of(status.waiters)}});
  return exit_ok;
}

int run_semaphore(Session& session, const SemaphoreFlags& flags) {
  const auto times = times_of(flags.take);
  if (!times) return report(times.error());
  if (flags.has_slots) session.show_warnings();
  const auto events = begin_waiting(session);
  recipes::Semaphore semaphore(session.client(), flags.take.name, {flags.slots, times->ttl, flags.take.owner, flags.take.note});
  const Wait patience{session.timeout(), {}};
  if (flags.remove) {
    const auto removed = semaphore.remove(patience);
    if (!removed) return report(removed.error());
    return *removed ? told(session, {}, "removed") : nothing_to_take("the semaphore '" + flags.take.name + "' is in use");
  }
  if (flags.resize)
    if (const auto resized = semaphore.resize(*flags.resize, patience); !resized) return report(resized.error());
  if (flags.take.show || flags.resize) {
    const auto status = semaphore.status(patience);
    return status ? show_semaphore(session, flags.take.name, *status) : report(status.error());
  }
  const auto holders = [&](Wait wait) -> Result<std::vector<Holder>> {
    auto status = semaphore.status(wait);
    if (!status) return fail(std::move(status.error()));
    return std::move(status->holders);
  };
  return run_taking(session, events, flags.take, *times,
                    {"the semaphore '" + flags.take.name + "'", holders,
                     [&](auto done, Wait wait) { semaphore.acquire(std::move(done), flags.weight, wait); },
                     [&](auto done, Wait wait) { semaphore.try_acquire(std::move(done), flags.weight, wait); }});
}

constexpr const char* command_help =
    "Command to run, after --, once the lock or slot is acquired. Its environment has CONCLAVE_NAME, CONCLAVE_TOKEN (the fencing "
    "token) and CONCLAVE_GUARD (for --guard). conclavectl exits with the command's exit code. Without a command it holds the lock "
    "or slot until interrupted";

}  // namespace

void add_lock(CLI::App& app, Run& run) {
  auto flags = std::make_shared<LockFlags>();
  CLI::App* lock = add_verb(app, run, "lock", "Run a command while holding an exclusive lock", flags, run_lock);
  add_take_flags(*lock, flags->take, true);
  add_duration(*lock, "--lock-delay", flags->delay,
               "How long the lock stays unavailable after it is lost without a release, so that the holder's pending writes "
               "can finish (default: 0s)");
  auto* also = lock->add_option("--also", flags->also,
                                "Acquire this lock together with NAME, without risk of deadlock; may be repeated. COMMAND gets its "
                                "guard and token in CONCLAVE_GUARD_2 and CONCLAVE_TOKEN_2, the next one's with _3, and so on")
                   ->type_name("NAME")
                   ->allow_extra_args(false);
  lock->add_flag("--show", flags->take.show, "Print the holders and waiters, and exit")->excludes(also);
  lock->add_option("COMMAND", flags->take.command, command_help);

  auto rw = std::make_shared<RwFlags>();
  CLI::App* rw_lock = add_verb(app, run, "rwlock", "Run a command while holding a read-write lock", rw, run_rw_lock);
  add_take_flags(*rw_lock, rw->take, true);
  rw_lock->add_flag("--shared", rw->shared, "Acquire a shared (read) lock instead of an exclusive (write) lock");
  rw_lock->add_flag("--show", rw->take.show, "Print the holders and waiters, and exit");
  rw_lock->add_option("COMMAND", rw->take.command, command_help);

  auto slots = std::make_shared<SemaphoreFlags>();
  CLI::App* semaphore = app.add_subcommand("semaphore", "Run a command while holding slots of a counting semaphore");
  add_take_flags(*semaphore, slots->take, true);
  auto* count = semaphore
                    ->add_option("--slots", slots->slots,
                                 "Number of slots, if this call creates the semaphore; prints a warning if it has another number")
                    ->capture_default_str();
  semaphore->add_option("--weight", slots->weight, "Number of slots to acquire, 1 to 100")->capture_default_str();
  auto* resize = semaphore->add_option("--resize", slots->resize, "Change the semaphore's number of slots, and exit");
  semaphore->add_flag("--remove", slots->remove, "Delete the semaphore, and exit; exit with code 3 if it is in use")->excludes(resize);
  semaphore->add_flag("--show", slots->take.show, "Print the holders and waiters, and exit");
  semaphore->add_option("COMMAND", slots->take.command, command_help);
  semaphore->callback([slots, count, &run] {
    slots->has_slots = count->count() > 0;
    run = [slots](Session& session) { return run_semaphore(session, *slots); };
  });
}

}  // namespace conclave::ctl
