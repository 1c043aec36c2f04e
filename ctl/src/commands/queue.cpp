#include <absl/strings/str_split.h>

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <memory>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/program/input.hpp"
#include "conclave/recipes/work_queue.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

using recipes::ItemState;
using recipes::QueuedItem;
using recipes::Wait;
using recipes::WorkItem;
using recipes::WorkQueue;
using std::chrono::milliseconds;

// --- push ---

struct PushFlags {
  std::string name;
  std::optional<std::string> body;
  recipes::PushOptions options;
  bool lines = false;
};

/// All input is read and checked first, so that a bad line adds nothing.
int run_push_lines(Session& session, const PushFlags& flags) {
  constexpr std::size_t input_bytes_max = std::size_t{256} << 20U;
  constexpr std::size_t lines_per_call = 1000;
  auto input = program::read_input("-", input_bytes_max);
  if (!input) return report(input.error());
  if (input->starts_with("\xFF\xFE") || input->starts_with("\xFE\xFF")) return usage_error("the input is UTF-16; save it as UTF-8");
  if (input->starts_with("\xEF\xBB\xBF")) input->erase(0, 3);
  std::vector<std::string_view> lines;
  for (const absl::string_view piece : absl::StrSplit(*input, '\n')) {
    std::string_view line(piece.data(), piece.size());
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.size() > value_bytes_max) return usage_error("a line is longer than " + std::to_string(value_bytes_max) + " bytes");
    if (!line.empty()) lines.push_back(line);
  }
  WorkQueue queue(session.client(), flags.name);
  std::size_t known = 0;
  for (std::size_t next = 0; next < lines.size();) {
    const std::size_t before = next;
    std::vector<recipes::NewItem> items;
    for (; next < lines.size() && items.size() < lines_per_call; ++next) {
      items.push_back({std::string(lines[next]), flags.options});
      if (!flags.options.id.empty()) items.back().options.id += "-" + std::to_string(next + 1);
    }
    const auto pushed = queue.push_batch(std::move(items), {session.timeout(), {}});
    if (!pushed && before == 0) return report(pushed.error());
    if (!pushed)
      return report({Errc::unknown_outcome, std::to_string(before) + " items were added before: " + pushed.error().message()});
    for (const recipes::Pushed& one : *pushed) {
      session.json() ? print_json({{"id", one.id}, {"new", one.is_new}}) : static_cast<void>(std::puts(one.id.c_str()));
      known += one.is_new ? 0 : 1;
    }
  }
  if (known > 0)
    std::fprintf(stderr, "conclavectl: %zu of %zu IDs are already in the queue; their lines were not added\n", known, lines.size());
  return exit_ok;
}

int run_push(Session& session, PushFlags flags) {
  if (flags.lines) return run_push_lines(session, flags);
  if (!flags.body) {
    auto input = program::read_input("-", value_bytes_max);
    if (!input) return report(input.error());
    if (input->empty()) return usage_error("no BODY was given, and standard input is empty; to add an empty item, pass \"\"");
    flags.body = std::move(*input);
  }
  WorkQueue queue(session.client(), flags.name);
  const auto pushed = queue.push(std::move(*flags.body), std::move(flags.options), {session.timeout(), {}});
  if (!pushed) return report(pushed.error());
  if (session.json())
    print_json({{"id", pushed->id}, {"new", pushed->is_new}});
  else
    std::puts(pushed->id.c_str());
  if (!pushed->is_new)
    std::fprintf(stderr, "conclavectl: item '%s' is already in the queue; nothing was added\n", pushed->id.c_str());
  return exit_ok;
}

// --- pop ---

struct PopFlags {
  TakeFlags take;
  milliseconds hold_for{30'000}, retry_after{0};
  bool repeat = false;
};

/// The item goes out of our hands: whoever has the printed handle acknowledges it.
int print_detached(Session& session, WorkItem item, milliseconds hold_for) {
  const std::string id = item.id();
  const std::string body = item.body();
  const std::uint64_t attempt = item.attempt();
  const auto claim = item.detach(hold_for, {session.timeout(), {}});
  if (!claim) {
    recipes::give_back_unseen(item);
    return report(claim.error());
  }
  if (session.json()) {
    print_json({{"id", id},
                {"body", to_base64(body)},
                {"attempt", attempt},
                {"attempts_max", item.attempts_max()},
                {"priority", item.priority()},
                {"pushed_by", item.pushed_by()},
                {"lease", claim->lease.value()},
                {"handle", guard_text(*claim)}});
    return exit_ok;
  }
  std::puts(guard_text(*claim).c_str());
  std::fwrite(body.data(), 1, body.size(), stdout);
  if (!body.ends_with('\n')) std::putchar('\n');
  return command_line::flush_output() ? exit_ok : exit_error;
}

Held item_held(const std::string& name, const std::shared_ptr<WorkItem>& item) {
  return {name, item->guard(), [item] { return item->certain_for(); },
          [item](std::function<void()> handler) { item->on_lost(std::move(handler)); }, [](const Wait&) { return Result<void>{}; }};
}

/// Retries while the claim lasts, because the finished item would otherwise run again. A signal that asks to end stops the retries,
/// and is stored in `asked`.
Result<void> acknowledge_while_held(const Session& session, const Events& events, WorkItem& item, int& asked) {
  constexpr milliseconds retry_pause{200};
  for (bool is_first = true;; is_first = false) {
    auto done = item.acknowledge({}, {session.timeout(), {}});
    if (done || done.error().code == Errc::fenced || !item.is_held()) return done;
    if (is_first)
      print_failure("cannot acknowledge item '" + item.id() + "' yet, retrying while its claim lasts: " + reason_of(done.error()));
    if (const int signal = events.wait(retry_pause); asks_to_end(signal)) return asked = signal, done;
  }
}

/// Acknowledged if the command ends with 0, else rejected. `code` of what this gives is the exit code.
Ended work_on(Session& session, const EventsPtr& events, const PopFlags& flags, const TakeTimes& times, WorkItem taken) {
  const auto item = std::make_shared<WorkItem>(std::move(taken));
  const Held held = item_held(flags.take.name, item);
  const ChildOptions options{flags.take.command,
                             {{"CONCLAVE_ITEM", item->id()},
                              {"CONCLAVE_ATTEMPT", std::to_string(item->attempt())},
                              {"CONCLAVE_ATTEMPTS_MAX", std::to_string(item->attempts_max())}},
                             item->body()};
  Ended ended = run_command_under(events, held, options, times.grace);
  if (ended.lost) {
    print_failure("lost the claim on item '" + item->id() + "'; another consumer will get it");
    ended.code = exit_error;
    return ended;
  }
  const Wait patience{session.timeout(), {}};
  // A worker that is shut down has found nothing wrong with the item.
  const auto settled = ended.code == 0    ? acknowledge_while_held(session, *events, *item, ended.asked)
                       : ended.asked != 0 ? item->release(patience)
                                          : item->reject("exit code " + std::to_string(ended.code), flags.retry_after, patience);
  if (settled) return ended;
  print_failure(std::string(ended.code == 0 ? "cannot acknowledge" : "cannot reject") + " item '" + item->id() +
                    "', so it may be delivered again: " + reason_of(settled.error()),
                settled.error().certainty());
  if (ended.code == 0) ended.code = exit_error;
  return ended;
}

int run_pop(Session& session, const PopFlags& flags) {
  const auto times = times_of(flags.take);
  if (!times) return report(times.error());
  if (flags.repeat && flags.take.command.empty()) return usage_error("--repeat needs a COMMAND after --");
  const auto events = begin_waiting(session);
  if (flags.repeat) session.follow_replacement();
  WorkQueue queue(session.client(), flags.take.name, {times->ttl, flags.take.owner});
  // Waiting has no end of its own: that no member answers is to be told at once.
  if (!flags.take.try_only)
    if (const auto answer = queue.counts({session.timeout_of_first(times->wait), {}}); !answer) return report(answer.error());
  for (bool is_first = true;; is_first = false) {
    auto got = await_result<WorkItem>(
        events,
        [&](std::function<void(Result<WorkItem>)> done, Wait wait) {
          flags.take.try_only ? queue.try_take({}, std::move(done), wait) : queue.take({}, std::move(done), wait);
        },
        flags.take.try_only ? session.timeout() : times->wait);
    const bool is_empty = !got.result && got.result.error().code == recipes::busy;
    if (is_empty && is_first) return nothing_to_take("no item is ready in queue '" + flags.take.name + "'");
    if (is_empty) return print_failure("no further item is ready in queue '" + flags.take.name + "'"), exit_condition;
    if (!got.result && flags.repeat && waits_for_room(*events, got.result.error(), got.signal)) continue;
    if (!got.result) return not_taken(got.result.error(), got.signal, "an item in queue '" + flags.take.name + "'");
    if (got.signal != 0) {
      recipes::give_back_unseen(*got.result);
      return exit_of_signal + got.signal;
    }
    if (flags.take.command.empty()) return print_detached(session, std::move(*got.result), flags.hold_for);
    const Ended ended = work_on(session, events, flags, *times, std::move(*got.result));
    // A command that cannot be run would only use up the attempts of all items.
    if (!flags.repeat || ended.asked != 0 || !ended.could_run) return ended.code;
  }
}

// --- ack, reject ---

struct SettleFlags {
  std::string name, handle, why;
  milliseconds delay{0};
  bool no_attempt = false;
};

int run_settle(Session& session, const SettleFlags& flags, bool good) {
  const auto claim = parse_guard(flags.handle);
  if (!claim) return usage_error("'" + flags.handle + "' is not a valid handle; pass the first line that 'queue pop' printed");
  WorkQueue queue(session.client(), flags.name);
  const Wait patience{session.timeout(), {}};
  if (flags.no_attempt) return told(session, queue.release(*claim, patience), "released");
  const auto settled = good ? queue.acknowledge(*claim, patience) : queue.reject(*claim, flags.why, flags.delay, patience);
  return told(session, settled, good ? "acknowledged" : "rejected");
}

// --- list, dead ---

const char* name_of(ItemState state) {
  switch (state) {
    case ItemState::ready: return "ready";
    case ItemState::taken: return "taken";
    case ItemState::delayed: return "delayed";
    case ItemState::returning: return "returning";
    case ItemState::dead: return "dead";
  }
  return "";
}

Json item_json(const QueuedItem& item) {
  Json json{{"id", item.id},
            {"state", name_of(item.state)},
            {"priority", item.priority},
            {"attempts", item.attempts},
            {"attempts_max", item.attempts_max},
            {"pushed_ms", millis_of(item.pushed_at)},
            {"pushed_by", item.pushed_by}};
  if (!item.taken_by.empty()) json["taken_by"] = item.taken_by;
  if (!item.error.empty()) json["error"] = item.error;
  return json;
}

/// All pages of one state, in their order.
Result<void> list_into(std::vector<QueuedItem>& items, WorkQueue& queue, ItemState state, const Session& session) {
  std::string from;
  do {
    auto page = queue.list(state, from, {session.timeout(), {}});
    if (!page) return fail(std::move(page.error()));
    std::move(page->items.begin(), page->items.end(), std::back_inserter(items));
    from = std::move(page->next);
  } while (!from.empty());
  return {};
}

int print_items(const Session& session, const std::vector<QueuedItem>& items) {
  if (session.json()) {
    Json list = Json::array();
    for (const QueuedItem& item : items) list.push_back(item_json(item));
    print_json({{"items", std::move(list)}});
    return exit_ok;
  }
  std::vector<std::vector<std::string>> rows = {{"ID", "STATE", "PRIORITY", "ATTEMPTS", "PUSHED", "BY", "TAKEN BY", "ERROR"}};
  for (const QueuedItem& item : items)
    rows.push_back({item.id, name_of(item.state), std::to_string(item.priority),
                    std::to_string(item.attempts) + "/" + std::to_string(item.attempts_max), time_text(item.pushed_at),
                    item.pushed_by, item.taken_by, item.error});
  print_table(rows);
  return exit_ok;
}

int run_list(Session& session, const std::string& name, const std::vector<ItemState>& states) {
  WorkQueue queue(session.client(), name);
  std::vector<QueuedItem> items;
  for (const ItemState state : states)
    if (const auto listed = list_into(items, queue, state, session); !listed) return report(listed.error());
  return print_items(session, items);
}

int run_counts(Session& session, const std::string& name) {
  WorkQueue queue(session.client(), name);
  const auto counts = queue.counts({session.timeout(), {}});
  if (!counts) return report(counts.error());
  if (!session.json()) {
    print_table({{"READY", "TAKEN", "DELAYED", "RETURNING", "DEAD", "FIRST PUSHED"},
                 {std::to_string(counts->ready), std::to_string(counts->taken), std::to_string(counts->delayed),
                  std::to_string(counts->returning), std::to_string(counts->dead),
                  counts->first ? time_text(counts->first->pushed_at) : "-"}});
    return exit_ok;
  }
  Json json{{"ready", counts->ready},
            {"taken", counts->taken},
            {"delayed", counts->delayed},
            {"returning", counts->returning},
            {"dead", counts->dead}};
  if (counts->first) json["first"] = item_json(*counts->first);
  print_json(json);
  return exit_ok;
}

struct DeadFlags {
  std::string name, revive, discard;
};

int run_dead(Session& session, const DeadFlags& flags) {
  if (flags.revive.empty() && flags.discard.empty()) return run_list(session, flags.name, {ItemState::dead});
  WorkQueue queue(session.client(), flags.name);
  const Wait patience{session.timeout(), {}};
  const std::string& id = flags.revive.empty() ? flags.discard : flags.revive;
  const auto done = flags.revive.empty() ? queue.discard(id, patience) : queue.revive(id, patience);
  if (!done) return report(done.error());
  if (!*done) return nothing_to_take("the queue has no dead item '" + id + "'");
  if (session.json())
    print_json({{"id", id}, {flags.revive.empty() ? "discarded" : "revived", true}});
  else
    std::puts("OK");
  return exit_ok;
}

struct PurgeFlags {
  std::string name;
  bool dead = false;
};

int run_purge(Session& session, const PurgeFlags& flags) {
  const auto events = begin_waiting(session);
  WorkQueue queue(session.client(), flags.name);
  // A purge takes as long as the queue is large, so only its first request has the timeout.
  if (const auto answer = queue.counts({session.timeout(), {}}); !answer) return report(answer.error());
  const auto which = flags.dead ? recipes::Purge::dead : recipes::Purge::waiting;
  const auto got = await_result<std::uint64_t>(events, [&](auto done, Wait wait) { queue.purge(which, std::move(done), wait); }, {});
  if (!got.result) return report(got.result.error());
  session.json() ? print_json({{"purged", *got.result}}) : static_cast<void>(std::puts(std::to_string(*got.result).c_str()));
  return exit_ok;
}

// --- The command line ---

void add_push(CLI::App& queue, Run& run) {
  auto flags = std::make_shared<PushFlags>();
  CLI::App* push = queue.add_subcommand("push", "Add an item to a queue and print its ID");
  push->add_option("NAME", flags->name, "Queue name")->required();
  auto* body = push->add_option("BODY", flags->body,
                                "Content of the item (default: read from standard input, which must not be empty)");
  push->add_flag("--lines", flags->lines,
                 "Add one item for each non-empty line of standard input, once that has ended; with --id, the IDs are ID-1, ID-2 and so on")
      ->excludes(body);
  push->add_option("--id", flags->options.id,
                   "Item ID, for deduplication: nothing is added while an item with this ID is in the queue");
  push->add_option("--priority", flags->options.priority,
                   "Priority from 0 to 99; higher priorities are delivered first")
      ->capture_default_str();
  push->add_option("--attempts", flags->options.attempts_max,
                   "Number of failed deliveries after which the item moves to the dead-letter list")
      ->capture_default_str();
  add_duration(*push, "--delay", flags->options.delay, "Deliver the item only after this delay (rounded up to 2s, at most 24h)");
  push->callback([flags, &run] { run = [flags](Session& session) { return run_push(session, *flags); }; });
}

void add_pop(CLI::App& queue, Run& run) {
  auto flags = std::make_shared<PopFlags>();
  CLI::App* pop =
      add_verb(queue, run, "pop", "Claim an item and run a command on it, or print its handle and body", flags, run_pop);
  add_take_flags(*pop, flags->take, true);
  pop->remove_option(pop->get_option("--note"));  // nobody sees it
  add_duration(*pop, "--hold-for", flags->hold_for,
               "Without COMMAND: redeliver the item if it is not acknowledged within this time (at least 2s). To extend it, run "
               "'lease renew' with the lease ID at the start of the handle");
  add_duration(*pop, "--retry-after", flags->retry_after,
               "With COMMAND: delay before an item is redelivered after the command fails (default: none)");
  pop->add_flag("--repeat", flags->repeat, "With COMMAND: keep processing items until interrupted");
  pop->add_option("COMMAND", flags->take.command,
                  "Command to run, after --, with the item's body on its standard input. Its environment has CONCLAVE_ITEM, "
                  "CONCLAVE_ATTEMPT, CONCLAVE_ATTEMPTS_MAX, CONCLAVE_TOKEN and CONCLAVE_GUARD. Exit code 0 acknowledges the item; "
                  "any other rejects it");
}

void add_settle(CLI::App& queue, Run& run, bool good) {
  auto flags = std::make_shared<SettleFlags>();
  CLI::App* settle = good ? queue.add_subcommand("ack",
                                                 "Acknowledge and remove a claimed item; exit with code 3 if the claim was lost")
                          : queue.add_subcommand("reject",
                                                 "Return a claimed item for redelivery; exit with code 3 if the claim was lost");
  settle->add_option("NAME", flags->name, "Queue name")->required();
  settle->add_option("HANDLE", flags->handle, "Handle of the item: the first line that 'queue pop' printed")->required();
  if (!good) {
    auto* delay =
        add_duration(*settle, "--delay", flags->delay, "Redeliver the item only after this delay (rounded up to 2s, at most 24h)");
    auto* why = settle->add_option("--why", flags->why, "Reason for the rejection, stored with the item");
    settle->add_flag("--no-attempt", flags->no_attempt, "Do not count this delivery as an attempt")->excludes(delay)->excludes(why);
  }
  settle->callback([flags, good, &run] { run = [flags, good](Session& session) { return run_settle(session, *flags, good); }; });
}

void add_lists(CLI::App& queue, Run& run) {
  auto listed = std::make_shared<std::string>();
  CLI::App* list = queue.add_subcommand("list", "List the ready, claimed and delayed items");
  list->add_option("NAME", *listed, "Queue name")->required();
  list->callback([listed, &run] {
    run = [listed](Session& session) { return run_list(session, *listed, {ItemState::taken, ItemState::ready}); };
  });

  auto counted = std::make_shared<std::string>();
  CLI::App* counts = add_verb(queue, run, "count", "Count the items in each state", counted, run_counts);
  counts->add_option("NAME", *counted, "Queue name")->required();

  auto flags = std::make_shared<DeadFlags>();
  CLI::App* dead = queue.add_subcommand("dead",
                                        "List the items that used up their attempts (dead letters), or revive or discard one");
  dead->add_option("NAME", flags->name, "Queue name")->required();
  auto* revive = dead->add_option("--revive", flags->revive,
                                  "Put the dead item with this ID back into the queue and reset its attempts");
  dead->add_option("--discard", flags->discard, "Delete the dead item with this ID")->excludes(revive);
  dead->callback([flags, &run] { run = [flags](Session& session) { return run_dead(session, *flags); }; });

  auto purged = std::make_shared<PurgeFlags>();
  CLI::App* purge = queue.add_subcommand("purge", "Delete the ready and delayed items and print their number; claimed items stay");
  purge->add_option("NAME", purged->name, "Queue name")->required();
  purge->add_flag("--dead", purged->dead, "Delete the dead items instead");
  purge->callback([purged, &run] { run = [purged](Session& session) { return run_purge(session, *purged); }; });
}

}  // namespace

void add_queue(CLI::App& app, Run& run) {
  CLI::App* queue = app.add_subcommand("queue", "Add, process and inspect the items of a work queue");
  queue->require_subcommand(1);
  add_push(*queue, run);
  add_pop(*queue, run);
  add_settle(*queue, run, true);
  add_settle(*queue, run, false);
  add_lists(*queue, run);
}

}  // namespace conclave::ctl
