#pragma once

#include <vector>

#include "conclave/client/access.hpp"
#include "inventory.hpp"

/// The users and roles that `conclavectl setup` makes. docs/use/fleet.md says what each can do to other machines.
namespace conclave::setup {

using AccessChanges = std::vector<AccessChange>;

/// The users that the units of this program log in as; none for "member".
[[nodiscard]] std::set<std::string> users_of(const std::string& program);
/// The namespace; empty: none.
[[nodiscard]] std::string home_of(const Sharing& sharing);

/// Fails for a user with a password, and for a user or role that somebody else has made, whose rights a certificate would inherit.
[[nodiscard]] Result<void> check_user(const AccessList& rules, const Inventory& inventory, const std::string& name,
                                      bool takes_over);
/// Gives the cluster this user, without a password and with a role of its name. Of a complete user it changes nothing, because
/// later changes are the operator's, unless the inventory says what the user shares. Empty: the user is as it should be.
[[nodiscard]] AccessChanges changes_for_user(const AccessList& rules, const Inventory& inventory, const std::string& name);

/// Whether the operator has given the user `scheduler` other rights than version 0.4 did. Its agents may then depend on them.
[[nodiscard]] bool has_custom_scheduler(const AccessList& rules);
/// Takes from the role `discovery`, if it is as version 0.4 made it, what its agents never needed.
[[nodiscard]] AccessChanges narrowing_of_discovery(const AccessList& rules);
/// Lets the role `locksmith`, if it is as versions up to 0.6 made it, read the runs of actions.
[[nodiscard]] AccessChanges widening_of_locksmith(const AccessList& rules);

}  // namespace conclave::setup
