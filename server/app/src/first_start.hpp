#pragma once

#include <optional>

#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::app {

/// How long a member with an empty directory waits for the answers of its peers.
inline constexpr Duration probe_patience = seconds(1);

/// What a data directory is created with, if it has to be.
struct FirstStart {
  Incarnation incarnation{};                    ///< zero: a random one
  std::optional<raft::Membership> bootstrap{};  ///< nothing: what follows from the options
};

}  // namespace conclave::app
