#pragma once

#include <algorithm>
#include <cstddef>

#include "conclave/base/time.hpp"

// The intervals and limits of Links. They are in one place because they are chosen in relation to each other.
namespace conclave::client {

constexpr Duration move_pause = seconds(1);               // between two moves
constexpr Duration failed_avoided_for = seconds(5);       // a member that could not be reached
constexpr Duration leaderless_avoided_for = seconds(15);  // one that let requests wait in vain, which each return would repeat

// A member answers everything within seconds, if only by a refusal. One that has a leader may take as long as the program's
// patience lasts; of one that has none, a little more than the two seconds after which it refuses is waited for.
constexpr Duration retired_max = seconds(30);
constexpr Duration abandoned_max = seconds(3);
constexpr Duration second_try_after = milliseconds(250);  // a member that is slower is not waited for alone
constexpr Duration outage_told_after = seconds(1);        // a change of leader or a restart is none
constexpr Duration same_address_again_after = milliseconds(500);
constexpr Duration same_member_again_after = seconds(4);  // its machine may have restarted without closing the connection
constexpr Duration revision_asked_every = milliseconds(50);
constexpr Duration zone_awaited_for = milliseconds(250);
constexpr Duration leader_wanted_for = seconds(5);
constexpr Duration idle_leaderless_max = seconds(3);
constexpr std::size_t attempts_max = 8;        // without the overdue ones
constexpr Duration overdue_max = seconds(30);  // longer than a member waits for a handshake

// When a zone is cut off, its members close no connection. The others elect a leader after their election timeout, and the client
// should have arrived at one of them by then. A longer timeout than the default is no reason to stay at a silent member.
constexpr Duration silent_after_max = milliseconds(750);

/// How long a response may be due before its member counts as silent. A ping goes after a third of that time. A client that is
/// further from the members than they are from each other would never get a response in time, so its own handshake sets a lower
/// bound.
constexpr Duration silent_after(Duration election_timeout, Duration handshake) {
  return std::min(silent_after_max, std::max(election_timeout * 3 / 4, 3 * handshake));
}

// A large request on a slow network looks like silence, too. Its repeat must get the whole of silence_max. So must a member that is
// short of processor time, because each search for another one costs all members handshakes.
constexpr Duration patient_for = seconds(5);
// If all clients closed their links during a stall of the whole cluster, their handshakes would cause the next stall.
constexpr Duration costly_link_grace = seconds(10);
constexpr Duration costly_return_within = seconds(30);  // nor may they all return together to a leader that was silent

}  // namespace conclave::client
