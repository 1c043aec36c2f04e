#include "report/diagnosis.hpp"

#include <algorithm>
#include <cctype>

#include "conclave/base/assert.hpp"
#include "conclave/command_line/text.hpp"

namespace conclave::locksmith::report {
namespace {

constexpr std::size_t findings_max = 3;
constexpr std::size_t names_shown_max = 3;

using Statuses = std::vector<MachineStatus>;

bool is_plain_word(const std::string& text) {
  const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '.' || c == '/' || c == '-'; };
  return !text.empty() && text.front() != '-' && std::ranges::all_of(text, is_plain);
}

Statuses statuses_where(const Statuses& machines, auto predicate) {
  Statuses chosen;
  std::ranges::copy_if(machines, std::back_inserter(chosen), predicate);
  return chosen;
}

/// Regressed machines come first. An obstructed waiter counts only if nothing else explains why no machine reboots.
Statuses blockers_of(const Statuses& machines) {
  Statuses blockers = statuses_where(machines, [](const MachineStatus& machine) {
    return machine.outlook == Outlook::stuck || (machine.outlook == Outlook::obstructed && machine.is_in_progress());
  });
  std::ranges::stable_partition(blockers, &MachineStatus::has_regressed);
  const auto can_go = [](const MachineStatus& machine) {
    return machine.is_in_progress() || machine.is_blocked_by({Cause::queue, Cause::trial});
  };
  if (!blockers.empty() || std::ranges::any_of(machines, can_go)) return blockers;
  return statuses_where(machines, [](const MachineStatus& machine) { return machine.outlook == Outlook::obstructed; });
}

std::string own_text(const MachineStatus& machine) {
  if (machine.has_regressed) return machine.failure;
  return machine.is_blocked_by({Cause::restore}) ? "" : machine.detail;
}

/// own_text() with HOST for the machine's names, which are part of the ids of its instances, for example.
std::string nameless_text(const MachineStatus& machine) {
  std::string text = own_text(machine);
  const auto is_in_word = [&](std::size_t at) {
    return at < text.size() && std::isalnum(static_cast<unsigned char>(text[at])) != 0;
  };
  constexpr std::string_view placeholder = "HOST";
  for (const std::string& name : {machine.host, machine.host.substr(0, machine.host.find('.')), machine.id}) {
    if (name.empty()) continue;
    for (std::size_t at = text.find(name); at != std::string::npos; at = text.find(name, at + 1)) {
      if ((at > 0 && is_in_word(at - 1)) || is_in_word(at + name.size())) continue;
      text.replace(at, name.size(), placeholder);
      at += placeholder.size() - 1;
    }
  }
  return text;
}

bool have_same_cause(const MachineStatus& one, const MachineStatus& other) {
  if (one.has_regressed != other.has_regressed || one.remedies != other.remedies) return false;
  if (!one.has_regressed && (one.cause_name != other.cause_name || one.action != other.action)) return false;
  return own_text(one) == own_text(other) || nameless_text(one) == nameless_text(other);
}

std::string cause_text(const Statuses& alike) {
  const MachineStatus& first = alike.front();
  const bool is_one = alike.size() == 1;
  const bool is_literal =
      std::ranges::all_of(alike, [&](const MachineStatus& other) { return own_text(other) == own_text(first); });
  const std::string text = is_literal ? own_text(first) : nameless_text(first);
  const std::string detail = text.empty() ? "" : ": " + text;
  if (first.has_regressed) return (is_one ? "has regressed" : "have regressed") + detail;
  if (first.outlook == Outlook::starting) return "has not passed its health checks yet" + detail;
  if (first.is_blocked_by({Cause::restore})) return "stopped after a restore of the cluster";
  if (first.is_blocked_by({InferredCause::away}) && !first.action.empty()) return "stopped reporting during " + first.action;
  if (first.is_blocked_by({InferredCause::away}))
    return is_one ? "has not come back from its reboot" : "have not come back from their reboots";
  if (first.is_blocked_by({InferredCause::overdue}))
    return (is_one ? "holds its slot past the deadline" : "hold their slots past the deadline") + detail;
  return "cannot go on" + (first.is_blocked_by({InferredCause::unknown}) ? "" : " (" + first.cause_name + ")") + detail;
}

Advice advice_to_run(const GroupView& group, const std::string& words, const char* purpose) {
  return {"locksmithctl --group " + shell_word(group.name) + " " + words, purpose};
}

/// Each machine by its host name, unless that could mean another machine. Begins with a space.
std::string arguments_for(const Statuses& named, const Statuses& all) {
  std::string words;
  bool looks_like_flag = false;
  for (const MachineStatus& machine : named) {
    const auto has_name = [&](const MachineStatus& other) { return other.host == machine.host || other.id == machine.host; };
    const std::string& name = is_plain_word(machine.host) && std::ranges::count_if(all, has_name) == 1 ? machine.host : machine.id;
    looks_like_flag = looks_like_flag || name.starts_with('-');
    words += " " + shell_word(name);
  }
  return (looks_like_flag ? " --" : "") + words;
}

/// `--all` replaces a long list, but must not cover a machine with another cause.
std::string accept_arguments(const Statuses& alike, const Statuses& all) {
  const bool is_all =
      std::ranges::equal(alike, statuses_where(all, is_accepted_with_group), {}, &MachineStatus::id, &MachineStatus::id);
  return is_all && alike.size() > names_shown_max ? " --all" : arguments_for(alike, all);
}

std::vector<Advice> advice_for(const GroupView& group, Remedy remedy, const Statuses& alike, const Statuses& all) {
  const auto for_each = [&](const char* verb, const char* purpose) {
    std::vector<Advice> advice;
    for (std::size_t i = 0; i < std::min(alike.size(), names_shown_max); ++i)
      advice.push_back(advice_to_run(group, verb + arguments_for({alike[i]}, all), purpose));
    return advice;
  };
  switch (remedy) {
    case Remedy::reboot: return for_each("need-reboot", "reboot it with your fix");
    case Remedy::retry: return for_each("need-reboot", "try again, once the cause is gone");
    case Remedy::evict: return for_each("evict --force", "free its slot, if it is not rebooting");
    case Remedy::forget: return for_each("forget", "remove it, if it is gone for good or has moved");
    case Remedy::accept: return {advice_to_run(group, "accept" + accept_arguments(alike, all), "go on without a repair")};
    case Remedy::resume: return {advice_to_run(group, "resume", "go on, after you have checked pauses and slots")};
  }
  return {};
}

void add_finding(Diagnosis& diagnosis, const GroupView& group, const Statuses& alike, const Statuses& all) {
  CONCLAVE_ASSERT(!alike.empty());
  Finding finding{{}, cause_text(alike), {}, !alike.front().passes_by_itself()};
  for (const MachineStatus& machine : alike) {
    finding.names.push_back(machine.name());
    diagnosis.explained.insert(machine.id);
  }
  for (const Remedy remedy : alike.front().remedies)
    for (Advice& advice : advice_for(group, remedy, alike, all)) finding.advice.push_back(std::move(advice));
  diagnosis.findings.push_back(std::move(finding));
}

/// Machines that are being repaired keep a group frozen, but need nothing from an operator.
bool is_stuck_at_limit(const GroupView& group, const Statuses& all, WallMillis now) {
  if (!group.policy.unhealthy_max) return false;
  const auto repairs = std::ranges::count_if(all, [](const MachineStatus& machine) { return machine.repair != Repair::none; });
  return unhealthy_machines(group, now) >
         group.policy.unhealthy_max->of(present_machines(group)) + static_cast<std::uint64_t>(repairs);
}

/// Every blocker is named in at least one.
std::vector<std::string> problems_with(const Statuses& blockers) {
  std::vector<std::string> problems;
  const auto add = [&](auto predicate, const char* one, const char* many, const std::string& rest) {
    std::vector<std::string> names;
    for (const MachineStatus& machine : statuses_where(blockers, predicate)) names.push_back(machine.name());
    if (!names.empty()) problems.push_back(terminal::count_text(names.size(), one, many) + rest + ": " + names_text(names));
  };
  const auto is_obstructed = [](const MachineStatus& machine) { return machine.outlook == Outlook::obstructed; };
  const auto awaits_resume = [](const MachineStatus& machine) { return machine.is_blocked_by({Cause::restore}); };
  add(&MachineStatus::is_overdue, "holder is", "holders are", " overdue");
  add(&MachineStatus::needs_operator, "machine needs", "machines need", " an operator");
  add(awaits_resume, "machine waits", "machines wait", " for `locksmithctl resume` after a restore of the cluster");
  add(&MachineStatus::has_regressed, "machine has", "machines have", " regressed, so the group is frozen");
  add(is_obstructed, "machine", "machines", " cannot go on");
  return problems;
}

Finding limit_finding(const GroupView& group, const Statuses& all, WallMillis now) {
  const std::vector<std::string> names = unhealthy_names(group, now);
  // A regressed machine has a finding of its own.
  const Statuses absent = statuses_where(all, [](const MachineStatus& machine) {
    return !machine.has_regressed && std::ranges::count(machine.remedies, Remedy::forget) > 0;
  });
  std::vector<Advice> advice = advice_for(group, Remedy::forget, absent, all);
  advice.push_back(advice_to_run(group, "group set unhealthy_max=" + std::to_string(names.size()), "raise the limit"));
  return {{},
          terminal::count_text(names.size(), "machine is", "machines are") + " unhealthy, and the policy allows " +
              amount_text(*group.policy.unhealthy_max) + ": " + names_text(names),
          std::move(advice)};
}

}  // namespace

Diagnosis diagnose(const GroupView& group, WallMillis now) {
  Diagnosis diagnosis;
  const Statuses machines = machine_statuses(group, now);
  std::vector<Statuses> by_cause;
  const Statuses blockers = blockers_of(machines);
  diagnosis.problems = problems_with(blockers);
  for (const MachineStatus& machine : blockers) {
    const auto same =
        std::ranges::find_if(by_cause, [&](const Statuses& alike) { return have_same_cause(alike.front(), machine); });
    if (same != by_cause.end())
      same->push_back(machine);
    else if (by_cause.size() < findings_max)
      by_cause.push_back({machine});
    else
      ++diagnosis.omitted;
  }
  for (const Statuses& alike : by_cause) add_finding(diagnosis, group, alike, machines);
  std::vector<Finding>& findings = diagnosis.findings;
  if (is_stuck_at_limit(group, machines, now)) {
    findings.push_back(limit_finding(group, machines, now));
    const std::vector<std::string> names = unhealthy_names(group, now);
    diagnosis.problems.push_back(terminal::count_text(names.size(), "machine is", "machines are") +
                                 " unhealthy, so the group is frozen: " + names_text(names));
  }
  if (group.broken) {
    findings.push_back({{}, explain(group, now), {advice_to_run(group, "group edit policy.json", "replace the policy")}});
    diagnosis.problems.emplace_back("the group's policy cannot be read");
  }
  const auto starting = std::ranges::find(machines, Outlook::starting, &MachineStatus::outlook);
  if (findings.empty() && starting != machines.end()) add_finding(diagnosis, group, {*starting}, machines);
  CONCLAVE_ASSERT(diagnosis.problems.empty() != std::ranges::any_of(findings, &Finding::is_stuck));
  return diagnosis;
}

std::string diagnosis_text(const Diagnosis& diagnosis, const terminal::Look& look) {
  using terminal::Tone;
  std::string out;
  for (const Finding& finding : diagnosis.findings) {
    const std::string subject = finding.names.empty() ? "" : names_text(finding.names) + " ";
    const std::string title = finding.is_stuck ? toned("Stuck:", Tone::bad, look) : toned("Waiting:", Tone::warning, look);
    out += "\n" + title + " " + terminal::clean(subject + finding.cause, look.unicode) + "\n";
    if (finding.advice.size() > 1)
      out += std::string(finding.is_stuck ? "Repair" : "If it is not just slow to start, repair") +
             (finding.names.size() == 1 ? " it, or run one of these commands:\n" : " the cause, or choose from these commands:\n");
    std::size_t width = 0;
    for (const Advice& one : finding.advice) width = std::max(width, one.command.size());
    for (const Advice& one : finding.advice)
      out += "  " + terminal::clean(one.command, look.unicode) + std::string(width - one.command.size() + 2, ' ') +
             toned("# " + one.purpose, Tone::faint, look) + "\n";
  }
  if (diagnosis.omitted > 0)
    out += "\n" + terminal::count_text(diagnosis.omitted, "more machine is", "more machines are") + " stuck.\n";
  return out;
}

std::string names_text(const std::vector<std::string>& names) {
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), names_shown_max); ++i) text += (i == 0 ? "" : ", ") + names[i];
  return names.size() > names_shown_max ? text + " and " + std::to_string(names.size() - names_shown_max) + " more" : text;
}

std::string shell_word(const std::string& text) {
  if (is_plain_word(text)) return text;
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

}  // namespace conclave::locksmith::report
