#include <thread>

#include "conclave/base/time.hpp"
#include "conclave/program/process.hpp"
#include "conclave/rollout/checks.hpp"
#include "credentials.hpp"
#include "verbs.hpp"

namespace conclave::kubernetes {
namespace {

using HookClock = std::chrono::steady_clock;

constexpr milliseconds hook_poll_interval{500};
/// Readiness lags behind the members by up to three probes, so a refusal is final only after this time.
constexpr seconds refusal_grace{10};

rollout::Values values_of(const Json& release) {
  rollout::Values values{{}, release.at("zoneSpread") == "required", release.at("auth"), release.at("allowDowntime")};
  for (const Json& set : release.at("sets"))
    values.sets.push_back({set.at("name"), set.at("count"), set.at("checksum"), set.at("zones")});
  return values;
}

/// invalid_argument for exit code 2, which no retry repairs.
Result<void> run_tool(std::vector<std::string> command, const std::string& endpoints = {}) {
  const auto ran = program::run({.command = std::move(command), .variables = {{"CONCLAVE_ENDPOINTS", endpoints}}},
                                {.capture_bytes_max = std::size_t{1} << 20U});
  if (!ran) return fail(ran.error());
  if (ran->status == 0) return {};
  return fail(WEXITSTATUS(ran->status) == 2 ? Errc::invalid_argument : Errc::io_error, ran->output + ran->errors);
}

Result<void> apply_declaration(const Resources& resources, const Json& release, seconds timeout) {
  return run_tool(
      {"conclavectl", "--timeout", std::to_string(timeout.count()), "cluster", "apply", "--wait", release.at("declaration")},
      resources.endpoints());
}

Result<void> check_placement(Resources& resources, const rollout::Values& values, const rollout::Observation& seen) {
  for (const rollout::PodSet& set : values.sets) {
    if (!rollout::changes_pods(set, seen)) continue;
    if (auto found = resources.check_new_zones(set, seen); !found) return found;
    const auto volumes = resources.volume_zones(set);
    const auto zones = volumes ? resources.zone_count(set, *volumes) : fail(volumes.error());
    if (!zones) return fail(zones.error());
    if (std::string why = rollout::placement_refusal(set, values.spread_required, *volumes, *zones); !why.empty())
      return fail(Errc::invalid_argument, std::move(why));
  }
  return {};
}

/// Whether the cluster responds.
Result<bool> check_change(Resources& resources, const program::ConnectionFlags& login, const Json& release) {
  const rollout::Values values = values_of(release);
  auto seen = resources.read();
  if (!seen) return fail(seen.error());
  if (auto fits = check_placement(resources, values, *seen); !fits) return fail(fits.error());
  if (auto good = seen->any_ready() ? check_credentials(login, release) : Result<void>(); !good) return fail(good.error());
  observe_members(*seen, login, resources.endpoints());
  if (std::string why = rollout::refusal(values, *seen); !why.empty()) return fail(Errc::cancelled, std::move(why));
  return !seen->members.empty();
}

}  // namespace

Result<void> prepare(Resources& resources, const program::ConnectionFlags& login, const Json& release) {
  if (auto valid = run_tool(release.at("checkOptions")); !valid)
    return fail(Errc::invalid_argument, "nothing was changed: " + valid.error().context);
  const auto final_at = HookClock::now() + refusal_grace;
  auto responds = check_change(resources, login, release);
  while (!responds && responds.error().code != Errc::invalid_argument && HookClock::now() < final_at) {
    std::this_thread::sleep_for(hook_poll_interval);
    responds = check_change(resources, login, release);
  }
  if (!responds) return fail(responds.error().code, "nothing was changed: " + responds.error().context);
  const seconds timeout(release.at("timeoutSeconds").get<int>());
  if (auto applied = *responds ? apply_declaration(resources, release, timeout) : Result<void>(); !applied) return applied;
  return resources.delete_unwanted(values_of(release));
}

Result<void> verify(Resources& resources, const program::ConnectionFlags& login, const Json& release) {
  const rollout::Values values = values_of(release);
  const seconds timeout(release.at("timeoutSeconds").get<int>());
  auto deadline = HookClock::now() + timeout;
  std::ptrdiff_t most_updated = 0;
  bool is_declared = false;
  const auto round = [&]() -> Result<void> {
    auto seen = resources.read();
    if (!seen) return fail(seen.error());
    const auto updated = std::ranges::count_if(seen->pods, [](const rollout::Pod& pod) { return pod.ready && !pod.outdated; });
    if (updated > most_updated) deadline = HookClock::now() + timeout + seconds(release.at("minReadySeconds").get<int>());
    most_updated = std::max(most_updated, updated);
    if (!is_declared && seen->any_ready()) {
      if (auto applied = apply_declaration(resources, release, seconds(5)); !applied) return applied;
      is_declared = true;
    }
    if (updated == std::ssize(seen->pods)) observe_members(*seen, login, resources.endpoints());
    if (std::string why = rollout::unfinished(values, *seen); !why.empty()) return fail(Errc::timeout, std::move(why));
    if (auto runs = resources.check_fleetlock(release.at("fleetLock")); !runs) return runs;
    return release.at("backup") ? run_tool({"conclavectl", "backup", "status"}, resources.endpoints()) : Result<void>();
  };
  for (std::string last;; std::this_thread::sleep_for(hook_poll_interval)) {
    auto done = round();
    if (done) return done;
    if (done.error().code == Errc::invalid_argument || HookClock::now() >= deadline)
      return fail(done.error().code, "the values do not hold: " + done.error().context);
    print_progress(last, done.error().context.substr(0, done.error().context.find('\n')));
  }
}

}  // namespace conclave::kubernetes
