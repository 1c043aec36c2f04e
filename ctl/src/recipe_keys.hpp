#pragma once

#include <string>
#include <vector>

#include "conclave/backup/recipe_keys.hpp"
#include "session.hpp"

namespace conclave::ctl {

/// The prefixes to spare in `keys`, for the namespaces that the session's user can see.
[[nodiscard]] inline Result<std::vector<std::string>> spared_prefixes(Session& session, const Keys& keys) {
  if (keys.kind == Keys::Kind::single) return std::vector<std::string>();
  return session.client().access_list(session.call()).transform([&](const auto& rules) {
    return recipe_keys::spared_prefixes(keys, rules.users, session.flags().user);
  });
}

inline void note_spared(const std::string& prefix) { program::print_error("conclavectl", recipe_keys::spared_note(prefix)); }

}  // namespace conclave::ctl
