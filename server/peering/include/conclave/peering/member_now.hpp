#pragma once

#include "conclave/base/lineage.hpp"
#include "conclave/engine/request_limits.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::engine {
class Engine;
}

namespace conclave::peering {

/// What handshakes tell about this member at the moment. The default is that of a member without an open data directory.
struct MemberNow {
  MemberId leader;  ///< zero: none known
  Term term;
  Revision revision;
  bool has_entries = false;           ///< its log or state is not empty
  MachineVersion machine_version{1};  ///< in force
  Index membership{};                 ///< an index as of which its membership holds
  bool membership_committed = false;
  TimelineId timeline{};                 ///< as applied; zero: none yet
  Revision restored_from{};              ///< zero: the cluster began empty
  engine::RequestLimits requests{0, 0};  ///< as RequestLimits::set_in() gives them
  Ancestry ancestry{};
};

[[nodiscard]] MemberNow member_now(const engine::Engine& engine);

/// Why a member must stop.
enum class Disowned : std::uint8_t {
  other_directory,  ///< the cluster knows it with another data directory
  removed,          ///< the cluster went on without it
  older_history,    ///< its cluster was founded in the place of one that still has a member
};

}  // namespace conclave::peering
