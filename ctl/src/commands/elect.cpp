#include <cstdio>
#include <deque>
#include <memory>
#include <mutex>

#include "commands.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/recipes/election.hpp"
#include "held.hpp"

namespace conclave::ctl {
namespace {

using recipes::Election;
using recipes::Leader;
using recipes::Leadership;
using recipes::Wait;
using Told = Result<std::optional<Leader>>;

struct ElectFlags {
  TakeFlags take;
  std::string value;
  std::optional<std::string> leader;
  bool listen = false;
  bool show = false;
  bool repeat = false;
};

void print_leader(const Session& session, const std::string& name, const std::optional<Leader>& leader) {
  if (session.json()) {
    Json json{{"name", name}, {"leader", nullptr}};
    if (leader)
      json["leader"] = {{"key", to_base64(leader->key)},
                        {"value", to_base64(leader->value)},
                        {"token", leader->token.value()},
                        {"lease", leader->lease.value()},
                        {"owner", leader->owner}};
    return print_json(json);
  }
  if (!leader) return;
  std::puts(leader->key.c_str());
  std::puts(leader->value.c_str());
  (void)command_line::flush_output();
}

/// Leaders on their way from the client's thread to the one that prints.
struct LeaderInbox {
  std::mutex mutex;
  std::deque<Told> told;
};

int run_listen(Session& session, const ElectFlags& flags) {
  const auto events = begin_waiting(session);
  session.follow_replacement();
  Election election(session.client(), flags.take.name);
  const auto inbox = std::make_shared<LeaderInbox>();
  const auto observation = election.observe([inbox, events](const Told& told) {
    const std::lock_guard lock(inbox->mutex);
    inbox->told.push_back(told);
    events->wake();
  });
  while (true) {
    if (asks_to_end(events->wait(for_long))) return exit_ok;
    std::deque<Told> told;
    {
      const std::lock_guard lock(inbox->mutex);
      told.swap(inbox->told);
    }
    for (const Told& one : told) {
      if (!one) return report(one.error());
      print_leader(session, flags.take.name, *one);
    }
    if (!command_line::flush_output()) return exit_error;
  }
}

int run_show(Session& session, const ElectFlags& flags) {
  Election election(session.client(), flags.take.name);
  const auto leader = election.leader({session.timeout(), {}});
  if (!leader) return report(leader.error());
  print_leader(session, flags.take.name, *leader);
  return exit_ok;
}

int run_proclaim(Session& session, const ElectFlags& flags) {
  const auto leader = parse_guard(*flags.leader);
  if (!leader) return report(leader.error());
  // No command is run here, so a word after "--" is the value.
  if (flags.take.command.size() > (flags.value.empty() ? 1U : 0U)) return usage_error("--proclaim takes one VALUE and no COMMAND");
  Election election(session.client(), flags.take.name);
  const std::string& value = flags.value.empty() && !flags.take.command.empty() ? flags.take.command.front() : flags.value;
  return told(session, election.proclaim(*leader, value, {session.timeout(), {}}), "proclaimed");
}

Held leadership_held(const ElectFlags& flags, Leadership leadership) {
  const auto shared = std::make_shared<Leadership>(std::move(leadership));
  const auto certain_for = [shared] {
    if (!shared->is_leader()) return std::chrono::milliseconds::zero();
    return std::chrono::floor<std::chrono::milliseconds>(shared->is_leader_until() - std::chrono::steady_clock::now());
  };
  return {flags.take.name, shared->guard(), certain_for,
          [shared](std::function<void()> handler) { shared->on_lost(std::move(handler)); },
          [shared](Wait wait) { return shared->resign(std::move(wait)); }};
}

int run_campaign(Session& session, const ElectFlags& flags) {
  const auto times = times_of(flags.take);
  if (!times) return report(times.error());
  const auto events = begin_waiting(session);
  if (flags.repeat) session.follow_replacement();
  Election election(session.client(), flags.take.name, {times->ttl, flags.take.owner, flags.take.note});
  // Waiting has no end of its own: that no member answers is to be told at once.
  if (const auto answer = election.leader({session.timeout_of_first(times->wait), {}}); !answer) return report(answer.error());
  const auto announce = [&](const Held& held) {
    if (session.json()) return print_json(to_json(held));
    std::puts(held.guard.key.c_str());
    std::puts(flags.value.c_str());
  };
  while (true) {
    auto got = await_result<Leadership>(
        events, [&](auto done, Wait wait) { election.campaign(flags.value, std::move(done), wait); }, times->wait);
    if (!got.result && got.signal == 0 && flags.repeat && got.result.error().code == recipes::lease_lost) continue;
    if (!got.result && flags.repeat && waits_for_room(*events, got.result.error(), got.signal)) continue;
    if (!got.result) return not_taken(got.result.error(), got.signal, "leadership of '" + flags.take.name + "'");
    if (got.signal != 0) return exit_of_signal + got.signal;
    const Held held = leadership_held(flags, std::move(*got.result));
    bool may_retry = false;
    const int code = run_held(session, events, held, flags.take.command, times->grace, [&] { announce(held); }, &may_retry);
    if (!flags.repeat || !may_retry) return code;
  }
}

}  // namespace

void add_elect(CLI::App& app, Run& run) {
  auto flags = std::make_shared<ElectFlags>();
  CLI::App* elect = app.add_subcommand("elect", "Campaign in a leader election, or observe its leaders");
  add_take_flags(*elect, flags->take, false);
  elect->add_option("VALUE", flags->value, "Value to publish while this candidate is the leader, such as its address");
  add_duration(*elect, "--wait", flags->take.wait, "Exit with code 3 if not elected after this long (default: wait forever)");
  elect->add_flag("--repeat", flags->repeat, "After losing the leadership, stop COMMAND and campaign again instead of exiting");
  auto* listen = elect->add_flag("-l,--listen", flags->listen, "Print the current leader and each new leader until interrupted");
  elect->add_flag("--show", flags->show, "Print the current leader, if there is one, and exit")->excludes(listen);
  elect
      ->add_option("--proclaim", flags->leader,
                   "Publish a new VALUE for the leader with this guard (CONCLAVE_GUARD of its COMMAND); exit with code 3 if it is "
                   "no longer the leader")
      ->excludes(listen);
  elect->add_option(
      "COMMAND", flags->take.command,
      "Command to run, after --, while this candidate is the leader. Its environment has CONCLAVE_NAME, CONCLAVE_TOKEN and "
      "CONCLAVE_GUARD. conclavectl exits with the command's exit code. Without a command it stays the leader until interrupted");
  elect->callback([flags, &run] {
    run = [flags](Session& session) {
      if (flags->show) return run_show(session, *flags);
      if (flags->leader) return run_proclaim(session, *flags);
      return flags->listen ? run_listen(session, *flags) : run_campaign(session, *flags);
    };
  });
}

}  // namespace conclave::ctl
