#pragma once

#include <memory>
#include <string>

#include "commands.hpp"
#include "print.hpp"

/// What the verbs about access control share.
namespace conclave::ctl {

/// Carries it out and says what was done.
[[nodiscard]] int change_rules(Session& session, AccessChange change, const std::string& done);
/// The rules, as far as the user may see them; on an error ends with its exit code in `use`'s place.
template <class Use>
int with_rules(Session& session, Use use) {
  const auto rules = session.client().access_list(session.call());
  return rules ? use(*rules) : report(rules.error());
}

/// "team/ and all below it", for people.
[[nodiscard]] std::string spoken(const Keys& keys);
[[nodiscard]] std::string_view name_of(Permission permission);
[[nodiscard]] Json to_json(const AccessRole& role);
/// A line for each grant of the role.
[[nodiscard]] std::vector<std::vector<std::string>> grant_rows(const AccessRole& role);
[[nodiscard]] std::string joined(const std::vector<std::string>& names);

/// A verb with these words and flags: `run` gets them when the command line was read.
template <class Flags>
CLI::App* add_rules_verb(CLI::App& app, Run& run, const char* name, const char* text, const std::shared_ptr<Flags>& flags,
                         int (*work)(Session&, const Flags&)) {
  CLI::App* verb = app.add_subcommand(name, text);
  verb->callback([flags, work, &run] { run = [flags, work](Session& session) { return work(session, *flags); }; });
  return verb;
}

}  // namespace conclave::ctl
