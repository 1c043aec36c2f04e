#pragma once

#include <string>
#include <vector>

#include "session.hpp"

namespace conclave::ctl {

/// What the cluster has for an argument of that name: keys, members, groups of machines and things that are held; for the shell's
/// completions (command_line::KnownValues). Nothing if it cannot be asked at once.
[[nodiscard]] std::vector<std::string> known_values(const GlobalFlags& flags, const std::string& verbs, const std::string& what,
                                                    const std::string& begun);

}  // namespace conclave::ctl
