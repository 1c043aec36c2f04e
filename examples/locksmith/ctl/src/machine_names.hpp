#pragma once

#include <cstdint>
#include <string>

#include "session.hpp"

namespace conclave::locksmith::ctl {

/// What a verb does with a name that the group does not know.
enum class IfUnknown : std::uint8_t {
  use_as_id,       ///< machines without a daemon are known only while they hold a slot
  expect_to_join,  ///< an error if the group has daemons, unless the name has the form of /etc/machine-id
  expect_gone,     ///< an error, unless the machine is in the history or the name has that form: the verb may be a repetition
};

/// The id of the machine that an operator means by `name`: an id, a unique host name, or nothing for this machine.
/// invalid_argument for a name that is invalid, ambiguous or unknown.
[[nodiscard]] Result<std::string> machine_id_of(Session& session, const std::string& name, IfUnknown if_unknown);

}  // namespace conclave::locksmith::ctl
