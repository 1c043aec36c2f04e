#include <absl/strings/str_join.h>

#include <algorithm>
#include <cstdio>
#include <thread>

#include "conclave/command_line/text.hpp"
#include "conclave/scheduler_core/agents.hpp"
#include "verbs.hpp"

namespace conclave::scheduler {
namespace {

using recipes::core::Call;

int changed(const Result<std::uint64_t>& count, const char* what) {
  if (!count) return report(count.error());
  std::printf("%llu %s\n", static_cast<unsigned long long>(*count), what);
  return *count == 0 ? exit_condition : exit_ok;
}

int done(const Result<bool>& result) {
  if (!result) return report(result.error());
  return *result ? exit_ok : exit_condition;
}

/// An agent that has left stays drained, and its drain can still be changed.
Result<void> check_agent_exists(const Session& session, const std::string& agent) {
  const auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look(std::move(call)); });
  if (!picture) return fail(picture.error());
  if (picture->drains.contains(agent) || agents_of(*picture).contains(agent)) return {};
  return fail(Errc::key_not_found, "agent '" + agent + "' not found; `conclave-scheduler agents` lists them");
}

/// Waits until no job is assigned to the drained agent. An outage of the cluster does not end the wait.
int await_drain(const Session& session, const std::string& agent) {
  constexpr milliseconds poll_interval(250);
  std::string printed;
  while (true) {
    const auto jobs =
        session.wait_for<std::vector<std::string>>([&](Call call) { return session.board().jobs_to_drain(agent, std::move(call)); });
    if (jobs && jobs->empty()) return exit_ok;
    if (!jobs && !recipes::core::may_pass(jobs.error().code) && jobs.error().code != Errc::deadline_exceeded)
      return report(jobs.error());
    std::string line = jobs ? "waiting for " + absl::StrJoin(*jobs, ", ") : "waiting for the cluster: " + jobs.error().message();
    if (const auto agents = session.wait_for<Picture>([&](Call call) { return session.board().look_at_agents(std::move(call)); });
        jobs && agents && agents->gone.contains(agent))
      line += "; the agent is unreachable, and if its machine is down, `conclave-scheduler abandon " + agent + "` ends the wait";
    if (line != std::exchange(printed, line)) print_notice(line);
    std::this_thread::sleep_for(poll_interval);
  }
}

/// Ends an operator's drain. The drain for a reboot is locksmithd's, so this can only explain it.
int undrain_agent(const Session& session, const std::string& agent) {
  const auto ended = session.wait_for<bool>([&](Call call) { return session.board().undrain(agent, std::move(call)); });
  if (!ended) return report(ended.error());
  const auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look(std::move(call)); });
  const AgentRecord* const record = picture ? record_of_agent(*picture, agent) : nullptr;
  if (record != nullptr && !picture->agents.contains(agent))
    print_notice("agent '" + agent + "' is down for a reboot; it takes jobs again when its machine is back");
  else if (record != nullptr && (record->reboots || record->last_resort))
    print_notice("agent '" + agent + "' stays drained for a reboot of its machine, which `locksmithctl status` shows; it takes " +
                 "jobs as before after that reboot, or if you call it off with `locksmithctl pause`");
  else if (!*ended)
    program::print_error("conclave-scheduler", "no agent named '" + agent + "' is drained");
  return done(ended);
}

int forget_host(const Session& session, const std::string& host) {
  const auto picture = session.wait_for<Picture>([&](Call call) { return session.board().look(std::move(call)); });
  if (!picture) return report(picture.error());
  const std::set<std::string> agents = agents_on(*picture, host);
  std::string line = agents.empty() ? "the scheduler knows no agent on " + host
                                    : "the scheduler no longer waits for agent " + absl::StrJoin(agents, ", ");
  for (const std::string& agent : agents) {
    const auto reply = session.wait_for<Reply>([&](Call call) {
      recipes::core::Store& store = session.base().hub->store();
      return recipes::core::execute(store, forget_agent(session.keys(), agent, store.wall_millis()), std::move(call));
    });
    if (!reply) return report(reply.error());
    if (!recipes::core::txn_succeeded(*reply).value_or(false))
      return report({Errc::already_exists, "cannot forget agent '" + agent + "': it is registered; stop it first, and if it has died, wait until `conclave-scheduler agents` shows that"});
    if (std::ranges::any_of(picture->assignments, [&](const auto& seat) { return seat.second.agent == agent; }))
      line += "; its jobs may still run there, unless the machine is down: then run `conclave-scheduler abandon " + agent + "`";
  }
  std::printf("%s\n", terminal::clean(line).c_str());
  return exit_ok;
}

}  // namespace

void add_changing(CLI::App& app, Verb& verb) {
  struct Named {
    std::string name;
    milliseconds within{};
    const CLI::Option* within_flag = nullptr;
    std::string reason;
    bool waits = false;
  };
  const auto add = [&](const char* word, const char* help, const char* what, auto act) {
    auto* const command = app.add_subcommand(word, help);
    const bool is_of_job = std::string_view(what) == "job";
    command->group(is_of_job ? "Jobs" : "Agents");
    const auto named = std::make_shared<Named>();
    if (*what != '\0') command->add_option(what, named->name, is_of_job ? "Job or array name" : "Agent name")->required();
    command->callback([named, act, &verb] {
      verb = [named, act](const GlobalFlags& global) {
        auto session = Session::open(global, "conclave-scheduler");
        if (!session) return report(session.error());
        return act(*session, *named);
      };
    });
    return std::pair(command, named);
  };
  add("cancel", "Cancel a job or a whole array", "job", [](const Session& session, const Named& named) {
    return changed(session.wait_for<std::uint64_t>([&](Call call) { return session.board().cancel(named.name, std::move(call)); }),
                   "cancelled or asked to stop");
  });
  add("retry", "Requeue a dead or cancelled job or array", "job", [](const Session& session, const Named& named) {
    return changed(session.wait_for<std::uint64_t>([&](Call call) { return session.board().retry(named.name, std::move(call)); }),
                   "requeued");
  });
  add("discard", "Delete a finished job or array", "job", [](const Session& session, const Named& named) {
    return done(session.wait_for<bool>([&](Call call) { return session.board().discard(named.name, std::move(call)); }));
  });
  const auto [drain, flags] =
      add("drain", "Stop assigning jobs to an agent", "agent", [](const Session& session, const Named& named) {
        if (const auto good = check_word("agent", named.name); !good) return report(good.error());
        if (const auto known = check_agent_exists(session, named.name); !known) return report(known.error());
        const DrainRecord record =
            drain_within(named.within_flag->count() > 0 ? std::optional<std::uint64_t>(named.within.count()) : std::nullopt, named.reason);
        const auto begun = session.wait_for<bool>([&](Call call) { return session.board().drain(named.name, record, std::move(call)); });
        return begun && named.waits ? await_drain(session, named.name) : done(begun);
      });
  flags->within_flag = add_span(*drain, "--within", flags->within,
                                "Stop all jobs that still run after this time. Without it, jobs with one attempt run to their end, "
                                "and the others move after 10 minutes")
                           ->default_str("");
  drain->add_flag("--wait", flags->waits, "Wait until the agent's jobs have ended or moved");
  drain->add_option("--reason", flags->reason, "Reason to show on the web page and in the API");
  drain->footer("Examples:\n  conclave-scheduler drain rack1 --within 5m --reason 'new disk'");
  add("undrain", "Resume assigning jobs to a drained agent", "agent",
      [](const Session& session, const Named& named) { return undrain_agent(session, named.name); });
  add("abandon", "Declare that an unreachable agent's machine is down, so that its runs are lost at once", "agent",
      [](const Session& session, const Named& named) {
        if (const auto known = check_agent_exists(session, named.name); !known) return report(known.error());
        return changed(session.wait_for<std::uint64_t>([&](Call call) { return session.board().abandon(named.name, std::move(call)); }),
                       "runs declared lost");
      });
  add("forget", "Stop waiting for an agent, or the agents of a host, that is gone for good", "agent",
      [](const Session& session, const Named& named) { return forget_host(session, named.name); });
  add("resume", "After a restore of the cluster, let the restored jobs and schedules go on", "", [](const Session& session, const Named&) {
    const auto resumed = session.wait_for<bool>([&](Call call) { return session.board().resume(std::move(call)); });
    if (!resumed) return report(resumed.error());
    std::printf("%s\n", *resumed ? "resumed; restored jobs with one attempt end as `outcome unknown`" : "nothing waits after a restore");
    return exit_ok;
  }).first->group("Jobs");
  add("unfreeze", "Declare unreachable agents lost and reassign their jobs", "", [](const Session& session, const Named&) {
    const auto count = session.wait_for<std::uint64_t>([&](Call call) { return session.board().unfreeze(std::move(call)); });
    if (!count) return report(count.error());
    std::printf("%llu agents declared lost\n", static_cast<unsigned long long>(*count));
    return exit_ok;
  });
}

}  // namespace conclave::scheduler
