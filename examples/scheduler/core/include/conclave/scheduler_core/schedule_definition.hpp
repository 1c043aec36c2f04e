#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/scheduler_core/schedule.hpp"

/// The part of a schedule that its user writes. These checks apply to new input only, so that stored schedules stay readable.
namespace conclave::scheduler {

struct ScheduleDefinition {
  std::string name;
  ScheduleRecord record;
  std::string path;  ///< the prefix of its fields in errors: "jobs[2].", or empty if the file is this one job
};

/// Reads a submission whose jobs also have `cron`, `time_zone`, `overlap` and `catch_up`; `id` names the schedule. A `time_zone`
/// beside `jobs` is their default. A `command` or `on_failure` that is a string becomes a shell_command().
/// Errors name the field, as those of parse_submission() do.
[[nodiscard]] Result<std::vector<ScheduleDefinition>> parse_schedules(std::string_view json, const ZoneOf& zones);

[[nodiscard]] Result<void> check_schedule_name(const std::string& field, const std::string& name);

/// The words that run a line of shell. A stored command is always a list of words.
[[nodiscard]] std::vector<std::string> shell_command(const std::string& line);
/// The words that run a command which `schedule add` got as one argument. A program's name or path still starts that program.
[[nodiscard]] std::vector<std::string> command_of_argument(const std::string& argument);

/// Refuses a command whose first word is not a program: shell syntax, or a path that is relative to the run's empty directory.
/// Otherwise the user would find out only at the first due time. `command` is not empty.
[[nodiscard]] Result<void> check_startable(const std::string& field, const std::vector<std::string>& command,
                                           const std::string& directory);

/// One line for each field of the definition that differs, such as `priority: 50 -> 80`.
[[nodiscard]] std::vector<std::string> definition_changes(const ScheduleRecord& stored, const ScheduleRecord& wanted);

}  // namespace conclave::scheduler
