#include <cstdio>
#include <cstdlib>
#include <string_view>

#define CONCLAVE_MUTANTS
#include "conclave/base/planted_bug.hpp"

/// The variable CONCLAVE_PLANT names the bug to switch on. With "list" the name of each bug is printed instead.
bool conclave::is_planted(const char* name) {
  const char* const variable = std::getenv("CONCLAVE_PLANT");
  const std::string_view chosen = variable == nullptr ? "" : variable;
  if (chosen == "list") std::printf("bug %s\n", name);
  return chosen == name;
}
