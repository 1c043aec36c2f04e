#pragma once

#include "conclave/base/ids.hpp"
#include "conclave/base/time.hpp"

/// What apply does differently from which machine version on. Members that apply an entry must do so alike, so each difference asks
/// for the version in force, and what was done before stays as it was.
namespace conclave::mvcc::rules {

/// The state hash holds the codes of refusals and not their texts. Until then the texts are as members of version 1 have them
/// (tests/server/mvcc/version_one_test.cpp).
inline constexpr MachineVersion hash_without_texts{2};
/// What a session remembers of an outcome: see outcome.hpp.
inline constexpr MachineVersion outcomes_whole{2};
/// A store that nothing was written to is at revision 1, so that its first write makes 2.
inline constexpr MachineVersion begins_at_one{2};
/// A transaction may have as many operations as the limit says, whichever way is gone; until then those of both branches counted,
/// and the transaction was one of them.
inline constexpr MachineVersion each_way_alone{2};
/// Leases may live as long as etcd's. Until then they had the limit of sessions, whose memory stays as long as they do.
inline constexpr MachineVersion long_leases{2};
inline constexpr milliseconds long_lease_ttl_max = seconds(9'000'000'000);
/// History names the user of each revision. Older members could not read such a row when it comes in a snapshot.
inline constexpr MachineVersion users_in_history{4};
/// A lease or session that a known user obtains while access control is off belongs to that user. Until then it belonged to nobody.
inline constexpr MachineVersion lease_owner_while_off{5};
/// The ids of leases and sessions look random. Until then they came from the log index, which a rollback of the disks takes back.
inline constexpr MachineVersion random_lease_ids{7};

}  // namespace conclave::mvcc::rules
