#include <csignal>
#include <cstdio>
#include <thread>

#include "conclave/posix/signals.hpp"
#include "conclave/program/member_probe.hpp"
#include "conclave/rollout/next_restart.hpp"
#include "verbs.hpp"

namespace conclave::kubernetes {
namespace {

Result<void> probe_cluster(rollout::Observation& seen, const program::ConnectionFlags& login) {
  if (login.endpoints.empty()) return fail(Errc::no_leader, "no pod is ready");
  const auto options = program::client_options(login, program_name);
  auto client = options ? Client::open(*options) : fail(options.error());
  if (!client) return fail(client.error());
  const auto list = program::current_members(*client, {login.timeout});
  if (!list) return fail(list.error());
  const auto rules = client->access_list({login.timeout});
  if (!rules) return fail(rules.error());
  seen.access_control = rules->enabled;
  const auto status = client->status({login.timeout});
  for (const Member& member : list->members)
    if (status && member.id == status->leader) seen.leader = member.name;
  for (const auto& probed : program::probe_for_downtime(*options, list->members, login.timeout)) seen.members.push_back(probed);
  return {};
}

/// An upgrade replaces the updater just as it begins to evict. The API server charges the budget before it deletes the pod, so a
/// request that is cut off in between blocks all evictions for two minutes.
Result<void> restart_uninterrupted(Resources& resources, const std::string& pod, bool force) {
  posix::block_signals({SIGTERM});
  auto done = resources.restart(pod, force);
  posix::unblock_signals({SIGTERM});
  return done;
}

}  // namespace

void observe_members(rollout::Observation& seen, program::ConnectionFlags login, const std::string& endpoints) {
  login.endpoints = endpoints;
  if (const auto done = probe_cluster(seen, login); !done) seen.members_error = done.error().message();
}

void print_progress(std::string& last, const std::string& line) {
  if (std::exchange(last, line) == line) return;
  std::puts(line.c_str());
  std::fflush(stdout);
}

void update(Resources& resources, const program::ConnectionFlags& login, const Json& release) {
  rollout::RestartContext context{release.at("allowDowntime")};
  auto outage_since = std::chrono::steady_clock::now();
  bool is_updating = false;
  const auto round = [&]() -> Result<std::string> {
    auto seen = resources.read();
    if (!seen) return fail(seen.error());
    is_updating = std::ranges::any_of(seen->pods, &rollout::Pod::outdated);
    const auto now = std::chrono::steady_clock::now();
    if (!is_updating || seen->any_ready()) outage_since = now;
    if (!is_updating) return "no pod is outdated";
    context.outage = std::chrono::duration_cast<Duration>(now - outage_since);
    // While a pod is coming back, its probe would only run into the timeout.
    const auto may_need_repair = [](const rollout::Pod& pod) { return pod.outdated && !pod.ready && !pod.terminating; };
    if (std::ranges::all_of(seen->pods, &rollout::Pod::settled) || std::ranges::any_of(seen->pods, may_need_repair))
      observe_members(*seen, login, resources.endpoints());
    const rollout::RestartStep step = rollout::next_restart(*seen, context);
    if (step.pod.empty()) return step.text;
    context.previous = step.pod;
    return restart_uninterrupted(resources, step.pod, context.allow_downtime).transform([&] { return step.text; });
  };
  for (std::string last;; std::this_thread::sleep_for(milliseconds(is_updating ? 500 : 2000))) {
    const auto text = round();
    if (!text || !text->empty()) print_progress(last, text ? *text : text.error().context);
  }
}

}  // namespace conclave::kubernetes
