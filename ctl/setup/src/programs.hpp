#pragma once

#include <string>
#include <vector>

namespace conclave::setup {

/// A program that a machine may run beside a member, or without one. Its name is also that of its user and of its role.
struct Program {
  std::string name;
  std::vector<std::string> prefixes;  ///< of the keys that it needs
  bool writes = true;
  std::vector<std::string> units;  ///< that log in as this user
  std::string settings_file;       ///< in /etc/default
  std::string settings;            ///< its lines; {host} is the machine's address, and {listen} the one to listen on
};

/// Null for any other name, also for "member".
[[nodiscard]] const Program* find_program(const std::string& name);

}  // namespace conclave::setup
