#pragma once

#include "conclave/base/history.hpp"

/// A history as a member tells it to its clients, in the handshake and in the header Conclave-Timeline.
namespace conclave {

/// All zero: the member has no timeline yet, and so no proof of its origin.
struct Ancestry {
  ClusterId parent_cluster{};  ///< this and the next are set only by a recovery: a restored copy may be a drill
  TimelineId parent{};
  Revision first_revision{};  ///< at least 1; it orders the recoveries of one cluster
  bool operator==(const Ancestry&) const = default;
};

struct Lineage {
  ClusterId cluster{};
  TimelineId timeline{};
  Ancestry ancestry{};
  bool operator==(const Lineage&) const = default;
};

[[nodiscard]] History history_of(const Lineage& lineage);

}  // namespace conclave
