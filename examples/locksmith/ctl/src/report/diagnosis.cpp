#include "report/diagnosis.hpp"

#include <algorithm>
#include <cctype>
#include <initializer_list>

#include "conclave/command_line/text.hpp"

namespace conclave::locksmith::report {
namespace {

constexpr std::size_t findings_max = 3;
/// Services and members need some time after a boot.
constexpr WallMillis settle_millis = 60'000;

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool is_plain_word(const std::string& text) {
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '.' || c == '/' || c == '-'; };
  return !text.empty() && text.front() != '-' && std::ranges::all_of(text, is_plain);
}

bool is_going_down(const MachineStatus& machine) {
  return is_one_of(machine.stage, {"draining", "warning", "confirming", "rebooting"});
}

/// A daemon with the strategy `reboot` has no slot.
bool is_in_progress(const MachineStatus& machine) {
  return machine.holds_slot || is_going_down(machine) ||
         is_one_of(machine.stage, {"checking", "restoring", "verifying", "undoing"});
}

bool fails_after_boot(const MachineStatus& machine) {
  return is_one_of(machine.stage, {"checking", "verifying"}) && !is_one_of(machine.detail, {"", "after the boot"});
}

/// Whether the machine waits for something that is neither planned nor likely to pass by itself.
bool is_obstructed(const GroupView& group, const MachineStatus& machine, WallMillis now) {
  const std::string& cause = machine.blocked_by;
  if (is_one_of(cause, {"", "queue", "window", "paused", "frozen", "policy", "inhibitor", "unknown"})) return false;
  // A daemon retries its drain, and asks for an operator itself. A silent machine without a slot holds up no other.
  if (is_one_of(cause, {"drain", "away"})) return false;
  // The other machine's own group shows it if that reboot does not end.
  if (cause == "service") return machine.detail.find(" is rebooting") == std::string::npos;
  if (cause == "cluster" && machine.detail.ends_with("holds a reboot slot")) return false;
  if (!is_one_of(machine.stage, {"checking", "verifying"})) return true;
  return fails_after_boot(machine) && now - machine_of(group, machine.id)->presence->since >= settle_millis;
}

/// Regressed machines come first. An obstructed waiter counts only if nothing else explains why no machine reboots.
std::vector<MachineStatus> blockers_of(const GroupView& group, const std::vector<MachineStatus>& machines, WallMillis now) {
  std::vector<MachineStatus> blockers;
  std::ranges::copy_if(machines, std::back_inserter(blockers), [&](const MachineStatus& machine) {
    return machine.has_regressed || machine.needs_operator || machine.is_overdue ||
           (is_in_progress(machine) && is_obstructed(group, machine, now));
  });
  std::ranges::stable_partition(blockers, &MachineStatus::has_regressed);
  const auto can_go = [](const MachineStatus& machine) { return is_in_progress(machine) || machine.blocked_by == "queue"; };
  if (blockers.empty() && std::ranges::none_of(machines, can_go))
    std::ranges::copy_if(machines, std::back_inserter(blockers),
                         [&](const MachineStatus& machine) { return is_obstructed(group, machine, now); });
  return blockers;
}

std::string cause_text(const MachineStatus& machine) {
  if (machine.has_regressed) return "regressed after its reboot: " + machine.failure;
  if (machine.blocked_by == "restore") return "stopped after a restore of the cluster";
  if (machine.blocked_by == "away") return "has not come back from its reboot";
  const std::string detail = machine.detail.empty() ? "" : ": " + machine.detail;
  if (machine.blocked_by == "overdue") return "holds its slot past the deadline" + detail;
  return "cannot go on" + (machine.blocked_by == "unknown" ? "" : " (" + machine.blocked_by + ")") + detail;
}

Remedy remedy(const GroupView& group, const std::string& words, const char* purpose) {
  return {"locksmithctl --group " + shell_word(group.name) + " " + words, purpose};
}

/// The host name, unless that could mean another machine.
std::string argument_for(const MachineStatus& machine, const std::vector<MachineStatus>& machines) {
  const auto has_name = [&](const MachineStatus& other) { return other.host == machine.host || other.id == machine.host; };
  if (is_plain_word(machine.host) && std::ranges::count_if(machines, has_name) == 1) return machine.host;
  return (machine.id.starts_with('-') ? "-- " : "") + shell_word(machine.id);
}

std::vector<Remedy> remedies_for(const GroupView& group, const MachineStatus& machine, const std::string& name) {
  const Remedy reboot = remedy(group, "need-reboot " + name, "reboot it with your fix");
  const Remedy accept = remedy(group, "accept " + name, "go on without a repair");
  const Remedy evict = remedy(group, "evict --force " + name, "free its slot, if it is not rebooting");
  const Remedy forget = remedy(group, "forget " + name, "remove it, if it is gone for good");
  const std::string& cause = machine.blocked_by;
  if (cause == "restore") return {remedy(group, "resume", "go on, after you have checked pauses and slots")};
  if (!machine.is_reporting && !machine.holds_slot) return {accept, forget};
  if (machine.is_reporting && !is_going_down(machine)) {
    if (machine.holds_slot && is_one_of(cause, {"undrain", "cluster"})) return {reboot, evict};
    if (machine.has_regressed || cause == "health") return {reboot, accept};
    if (is_one_of(cause, {"need", "drain", "undrain", "reboot", "window"}))
      return {remedy(group, "need-reboot " + name, "try again, once the cause is gone")};
  }
  if (machine.holds_slot && (machine.is_overdue || machine.needs_operator)) return {evict};
  return {};
}

Finding limit_finding(const GroupView& group, WallMillis now) {
  const std::vector<std::string> names = unhealthy_names(group, now);
  return {{},
          terminal::count_text(names.size(), "machine is", "machines are") + " unhealthy, and the policy allows " +
              amount_text(*group.policy.unhealthy_max) + ": " + names_text(names),
          {remedy(group, "group set unhealthy_max=" + std::to_string(names.size()), "raise the limit")}};
}

}  // namespace

Diagnosis diagnose(const GroupView& group, WallMillis now) {
  Diagnosis diagnosis;
  std::vector<Finding>& findings = diagnosis.findings;
  const std::vector<MachineStatus> machines = machine_statuses(group, now);
  for (const MachineStatus& machine : blockers_of(group, machines, now)) {
    Finding own{{}, cause_text(machine), remedies_for(group, machine, argument_for(machine, machines))};
    const auto same = std::ranges::find_if(
        findings, [&](const Finding& other) { return other.cause == own.cause && other.remedies == own.remedies; });
    if (same == findings.end() && findings.size() == findings_max) {
      ++diagnosis.omitted;
      continue;
    }
    (same == findings.end() ? findings.emplace_back(std::move(own)) : *same).names.push_back(machine.name());
    diagnosis.explained.insert(machine.id);
  }
  if (exceeds_unhealthy_max(group, now)) findings.push_back(limit_finding(group, now));
  if (group.broken) findings.push_back({{}, explain(group, now), {remedy(group, "group edit policy.json", "replace the policy")}});
  const auto starting = std::ranges::find_if(
      machines, [](const MachineStatus& machine) { return machine.blocked_by == "health" && fails_after_boot(machine); });
  if (findings.empty() && starting != machines.end()) {
    findings.push_back({{starting->name()},
                        "has not passed its health checks yet: " + starting->detail,
                        remedies_for(group, *starting, argument_for(*starting, machines)),
                        false});
    diagnosis.explained.insert(starting->id);
  }
  return diagnosis;
}

std::string diagnosis_text(const Diagnosis& diagnosis, const terminal::Look& look) {
  using terminal::Tone;
  std::string out;
  for (const Finding& finding : diagnosis.findings) {
    const std::string subject = finding.names.empty() ? "" : names_text(finding.names) + " ";
    const std::string title = finding.is_stuck ? toned("Stuck:", Tone::bad, look) : toned("Waiting:", Tone::warning, look);
    out += "\n" + title + " " + terminal::clean(subject + finding.cause, look.unicode) + "\n";
    if (finding.remedies.size() > 1)
      out += std::string(finding.is_stuck ? "Repair" : "If it is not just slow to start, repair") +
             " it, or run one of these commands:\n";
    std::size_t width = 0;
    for (const Remedy& one : finding.remedies) width = std::max(width, one.command.size());
    for (const Remedy& one : finding.remedies)
      out += "  " + terminal::clean(one.command, look.unicode) + std::string(width - one.command.size() + 2, ' ') +
             toned("# " + one.purpose, Tone::faint, look) + "\n";
  }
  if (diagnosis.omitted > 0)
    out += "\n" + terminal::count_text(diagnosis.omitted, "more machine is", "more machines are") + " stuck.\n";
  return out;
}

std::string names_text(const std::vector<std::string>& names) {
  constexpr std::size_t shown_max = 3;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), shown_max); ++i) text += (i == 0 ? "" : ", ") + names[i];
  return names.size() > shown_max ? text + " and " + std::to_string(names.size() - shown_max) + " more" : text;
}

std::string shell_word(const std::string& text) {
  if (is_plain_word(text)) return text;
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

}  // namespace conclave::locksmith::report
