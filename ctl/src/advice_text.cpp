#include "advice_text.hpp"

#include <absl/strings/str_join.h>

#include <cstdio>
#include <filesystem>

#include "conclave/command_line/output.hpp"

namespace conclave::ctl {
namespace {

using ReportedState = advice::Report::Member::State;

struct ManualStep {
  std::string on;  // the member whose machine it is for; empty: the operator's
  std::string words;
  bool is_flags = false;  // the words are options for conclaved, and no command
};

/// The member that the operator is told to start beside a leader; null: none. The doctor deals with one at a time.
const advice::Report::Member* silent_member(const advice::Report& diagnosis) {
  if (diagnosis.step != advice::Step::start || diagnosis.leader.empty()) return nullptr;
  const auto* const member = diagnosis.member(diagnosis.targets.front());
  return member->state == ReportedState::unreachable ? member : nullptr;
}

/// The options with which an empty member finds the running ones.
std::string joining_flags(const advice::Report& diagnosis, const std::string& name, const std::string& peer_address) {
  const std::string scheme = diagnosis.peer_scheme.empty() ? "" : diagnosis.peer_scheme + "://";
  std::string list;
  for (const auto& member : diagnosis.members)
    if (member.state == ReportedState::running) list += member.name + "=" + scheme + member.peer_address + ",";
  list = command_line::shell_word(list + name + "=" + scheme + peer_address);
  return "--name=" + name +
         (scheme.empty() ? " --members=" + list : " --initial-cluster=" + list + " --initial-cluster-state=existing");
}

/// How one new machine takes the place of one that is gone for good.
std::vector<ManualStep> steps_if_lost(const Session& session, const advice::Report& diagnosis) {
  const auto* const silent = silent_member(diagnosis);
  const bool is_member = silent != nullptr && silent->is_member;  // a recovery has already removed the others
  if (diagnosis.leader.empty() || (!is_member && diagnosis.missing_voters == 0)) return {};
  std::vector<ManualStep> steps;
  if (is_member) steps.push_back({"", command_like(session, "member remove " + command_line::shell_word(silent->name))});
  if (const std::string directory = setup_directory_of(session); !directory.empty()) {
    if (is_member)
      steps.push_back(
          {"", "conclavectl setup revoke " + command_line::shell_word(directory) + " " + command_line::shell_word(silent->name)});
    steps.push_back({"", "conclavectl setup add " + command_line::shell_word(directory) + " NEW_NAME=NEW_HOST --run member"});
    steps.push_back({"NEW_NAME", "conclavectl setup install " + command_line::shell_word(directory + "/machines/NEW_NAME")});
    return steps;
  }
  const std::string& model = diagnosis.member(diagnosis.leader)->peer_address;
  const std::string address = "NEW_HOST:" + model.substr(model.rfind(':') + 1);
  // A member that was added needs no login of its own to join.
  steps.push_back({"", command_like(session, "member add NEW_NAME=" + address)});
  steps.push_back({"NEW_NAME", joining_flags(diagnosis, "NEW_NAME", address), true});
  return steps;
}

std::string admission_command(const Session& session, const advice::Report::Member& member) {
  return command_like(session, member.is_member
                                   ? "member replace " + command_line::shell_word(member.name)
                                   : "member add " + command_line::shell_word(member.name + "=" + member.peer_address));
}

/// Such a member exits at its start, so the doctor cannot tell it from one that is stopped.
std::vector<ManualStep> steps_if_emptied(const Session& session, const advice::Report& diagnosis) {
  const auto* const silent = silent_member(diagnosis);
  if (silent == nullptr || !diagnosis.needs_replace) return {};
  return {{"", admission_command(session, *silent)},
          {silent->name, joining_flags(diagnosis, silent->name, silent->peer_address), true}};
}

std::string keep_command(const Session& session, const advice::Choice& choice) {
  return command_like(session, "recover --keep " + command_line::shell_word(choice.member) + (session.json() ? " --yes" : ""));
}

}  // namespace

std::string setup_directory_of(const Session& session) {
  if (session.flags().ca_file.empty()) return {};
  std::error_code ignored;
  const auto directory = std::filesystem::absolute(session.flags().ca_file, ignored).parent_path();
  return std::filesystem::exists(directory / "cluster.json", ignored) ? directory.string() : std::string();
}

std::string command_like(const Session& session, const std::string& words) {
  const GlobalFlags& flags = session.flags();
  std::string command = "conclavectl";
  const auto add = [&](const char* flag, const std::string& value) {
    if (!value.empty()) command.append(" ").append(flag).append(" ").append(command_line::shell_word(value));
  };
  if (flags.endpoints != GlobalFlags().endpoints) add("--endpoints", flags.endpoints);
  add("--cacert", flags.ca_file);
  add("--cert", flags.cert_file);
  add("--key", flags.key_file);
  add("--server-name", flags.server_name);
  add("--user", flags.user);
  add("--password-file", flags.password_file);
  return command + " " + words;
}

std::string next_command(const Session& session, const advice::Report& diagnosis) {
  // Nobody is there to confirm what a script has read.
  if (is_for_recover(diagnosis.step)) return command_like(session, session.json() ? "recover --yes" : "recover");
  if (diagnosis.step == advice::Step::start) return "systemctl start conclaved";
  if (diagnosis.step != advice::Step::admit) return {};
  std::vector<std::string> commands;
  for (const std::string& name : diagnosis.targets) commands.push_back(admission_command(session, *diagnosis.member(name)));
  return absl::StrJoin(commands, " && ");
}

Json alternatives_json(const Session& session, const advice::Report& diagnosis) {
  Json choices = Json::array();
  for (const advice::Choice& choice : diagnosis.choices)
    choices.push_back({{"keep", choice.member}, {"command", keep_command(session, choice)}, {"loses", choice.loses}});
  const auto listed = [](const std::vector<ManualStep>& steps) {
    Json list = Json::array();
    for (const ManualStep& step : steps) list.push_back({{"on", step.on}, {step.is_flags ? "flags" : "command", step.words}});
    return list;
  };
  return {{"choices", choices},
          {"if_lost", listed(steps_if_lost(session, diagnosis))},
          {"if_emptied", listed(steps_if_emptied(session, diagnosis))}};
}

std::vector<std::string> alternatives_text(const Session& session, const advice::Report& diagnosis) {
  std::vector<std::string> lines;
  for (const advice::Choice& choice : diagnosis.choices) {
    const bool is_first = lines.empty() && diagnosis.step == advice::Step::choose;
    lines.push_back((is_first ? "To keep the history of " : "Or, to keep the history of ") + choice.member + ": " +
                    keep_command(session, choice));
    lines.push_back("That loses " + (choice.loses.empty() ? "nothing" : choice.loses) + ".");
  }
  const auto add = [&](const std::string& heading, const std::vector<ManualStep>& steps) {
    if (!steps.empty()) lines.push_back(heading);
    for (const ManualStep& step : steps) {
      const char* const how =
          step.is_flags ? ", start conclaved with this name and list in place of any others: " : ", with a copy of that folder: ";
      lines.push_back("  " + (step.on.empty() ? "" : "on " + step.on + how) + step.words);
    }
  };
  if (diagnosis.step == advice::Step::start && !setup_directory_of(session).empty())
    lines.emplace_back("On a machine that has no bundle yet, or has lost it, run `conclavectl setup install BUNDLE` instead.");
  // The member that has looked passes on only the text of a failed handshake.
  for (const advice::Report::Member& member : diagnosis.members) {
    if (member.detail.find("is revoked by `conclavectl setup") != std::string::npos)
      lines.push_back(member.name + " is revoked. Run `conclavectl member remove " + member.name +
                      "`, or give it a new key with `conclavectl setup add`.");
    else if (member.detail.find("conclave member") != std::string::npos && member.detail.find(" expired on ") != std::string::npos)
      lines.push_back("The certificate of " + member.name +
                      " has expired. Run `conclavectl setup renew`, and install the bundles.");
  }
  const auto* const silent = silent_member(diagnosis);
  const std::string subject = silent != nullptr && silent->is_member ? silent->name : "a machine";
  if (silent != nullptr)
    add("If " + silent->name + " has lost its data directory, do this instead:", steps_if_emptied(session, diagnosis));
  add("If " + subject + " is gone for good, fill in NEW_NAME and NEW_HOST of a new machine, do this, and run the doctor again:",
      steps_if_lost(session, diagnosis));
  return lines;
}

void print_copies(const advice::Report& diagnosis) {
  using Kind = StateCopy::Kind;
  const auto cell = [](auto number) { return number.is_zero() ? "-" : to_string(number); };
  std::vector<std::vector<std::string>> rows{{"COPY", "TERM", "INDEX", "REVISION", "LAST WRITE", ""}};
  for (const auto& copy : diagnosis.copies) {
    rows.push_back({copy.kind == Kind::member      ? copy.member
                    : copy.kind == Kind::set_aside ? copy.member + "/set-aside"
                                                   : (copy.kind == Kind::backup ? "backup " : "snapshot ") + copy.place,
                    cell(copy.term), to_string(copy.index), cell(copy.revision), copy.time.empty() ? "-" : copy.time,
                    copy.newest          ? "newest"
                    : copy.lacks.empty() ? ""
                                         : "lacks " + copy.lacks});
  }
  for (const auto& member : diagnosis.members) {
    if (diagnosis.data_of(member.name) != nullptr) continue;
    const bool is_empty = member.state == ReportedState::running || (member.state == ReportedState::waiting && !member.has_data);
    rows.push_back({member.name, "-", "-", "-", "-", is_empty ? "has no data" : member.detail});
  }
  print_table(rows);
  std::puts("");
}

}  // namespace conclave::ctl
