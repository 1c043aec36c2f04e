#pragma once

#include <string>

#include "commands.hpp"
#include "print.hpp"

/// Code shared by the verbs auth, user, role and quota.
namespace conclave::ctl {

/// Applies `change`, prints `done` on success, and returns the exit code.
[[nodiscard]] int change_rules(Session& session, AccessChange change, const std::string& done);
/// Calls `use` with the access rules that the user may see. Returns its exit code, or that of the failed request.
template <class Use>
int with_rules(Session& session, Use use) {
  const auto rules = session.client().access_list(session.call());
  return rules ? use(*rules) : report(rules.error());
}

/// The KEYS column of a grant, such as "team/...".
[[nodiscard]] std::string keys_text(const Keys& keys);
[[nodiscard]] std::string_view name_of(Permission permission);
[[nodiscard]] Json to_json(const AccessRole& role);
/// One table row for each grant of the role.
[[nodiscard]] std::vector<std::vector<std::string>> grant_rows(const AccessRole& role);

}  // namespace conclave::ctl
