#pragma once

#include <map>
#include <string>

namespace conclave::setup {

/// The user of the scheduler's agents, whose jobs can read its login. No name from `setup user` has an '@'.
inline constexpr const char* agent_user = "agent@scheduler";

/// A program that a machine may run beside a member, or without one.
struct Program {
  std::string name;
  std::map<std::string, std::string> users;  ///< by the unit that logs in as it; each user has a role of its name
  std::string settings_file;                 ///< in /etc/default
  std::string settings;                      ///< its lines; {host} is the machine's address, and {listen} the one to listen on
};

/// Null for any other name, also for "member".
[[nodiscard]] const Program* find_program(const std::string& name);
[[nodiscard]] bool is_fleet_user(const std::string& name);

}  // namespace conclave::setup
