#include "conclave/scheduler_core/schedule_definition.hpp"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "conclave/base/lenient_json.hpp"
#include "conclave/scheduler_core/keys.hpp"

namespace conclave::scheduler {
namespace {

/// Keywords and builtins of which Debian has no program.
constexpr std::string_view shell_only_words[] = {"!",    ".",      ":",      "[[",    "case",  "cd",    "command",
                                                 "eval", "exec",   "export", "for",   "if",    "set",   "source",
                                                 "trap", "ulimit", "umask",  "unset", "until", "while", "{"};

bool needs_shell(const std::vector<std::string>& command) {
  const std::string& program = command.front();
  if (std::ranges::count(shell_only_words, program) != 0 || program.starts_with('~')) return true;
  if (program.find('=') < program.find('/')) return true;  // NAME=VALUE
  // A user who has separated the arguments from a path means the path as it is, spaces included.
  if (command.size() > 1 && (program.starts_with('/') || program.starts_with("./"))) return false;
  return program.find_first_of(" \t\r\n|&;<>()$`\\\"'*?") != std::string::npos;
}

/// Such an argument may be the path of a program and not a line of shell, as in "/opt/my tools/report".
bool may_be_one_path(const std::string& argument) {
  return (argument.starts_with('/') || argument.starts_with("./")) && argument.find(" -") == std::string::npos &&
         argument.find(" /") == std::string::npos && argument.find_first_of("|&;<>$`") == std::string::npos;
}

/// With the field names of a file of schedules.
lenient::Json definition_json(const ScheduleRecord& record) {
  lenient::Json json = lenient::Json::parse(std::string_view(to_json(record.job)));
  json.erase("elements");
  json["count"] = record.job.count;
  json["cron"] = record.cron;
  json["time_zone"] = record.time_zone;
  json["overlap"] = name_of(record.overlap);
  json["catch_up"] = name_of(record.catch_up);
  return json;
}

}  // namespace

Result<void> check_schedule_name(const std::string& field, const std::string& name) {
  if (auto good = check_id(field, name); !good) return good;
  if (name.size() <= schedule_name_bytes_max) return {};
  return fail(Errc::invalid_argument, field + ": must not be longer than " + std::to_string(schedule_name_bytes_max) +
                                          " bytes, because job names are derived from it");
}

Result<void> check_startable(const std::string& field, const std::vector<std::string>& command, const std::string& directory) {
  CONCLAVE_ASSERT(!command.empty());
  const std::string& program = command.front();
  const std::string subject = field + ": '" + program + "' ";
  if (needs_shell(command))
    return fail(Errc::invalid_argument, subject + "is not a program; to run a line of shell, give the whole command as one string");
  if (directory.empty() && !program.starts_with('/') && program.find('/') != std::string::npos)
    return fail(Errc::invalid_argument,
                subject + "is a relative path, but would start in a new, empty directory; use an absolute path");
  return {};
}

std::vector<std::string> shell_command(const std::string& line) { return {"/bin/sh", "-c", line}; }

std::vector<std::string> command_of_argument(const std::string& argument) {
  // A blank line would succeed without doing anything, so it is left for check_startable() to refuse.
  if (!needs_shell({argument}) || absl::StripAsciiWhitespace(argument).empty()) return {argument};
  if (!may_be_one_path(argument)) return shell_command(argument);
  // Only the agent's file system can tell "/opt/my report" from "/opt/backup full".
  std::vector<std::string> command = shell_command(R"(test -f "$0" && exec "$0"; eval "$0")");
  command.push_back(argument);
  return command;
}

std::vector<std::string> definition_changes(const ScheduleRecord& stored, const ScheduleRecord& wanted) {
  const lenient::Json before = definition_json(stored);
  const lenient::Json after = definition_json(wanted);
  lenient::Json both = before;
  both.update(after);
  std::vector<std::string> lines;
  for (const auto& item : both.items()) {
    const auto text_in = [&](const lenient::Json& json) {
      return json.contains(item.key()) ? lenient::text_of(json.at(item.key())) : "(default)";
    };
    if (text_in(before) != text_in(after)) lines.push_back(item.key() + ": " + text_in(before) + " -> " + text_in(after));
  }
  return lines;
}

}  // namespace conclave::scheduler
