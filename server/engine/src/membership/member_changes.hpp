#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "context.hpp"
#include "membership_keeper.hpp"

namespace conclave::engine {

/// Takes a MemberChange that any member has received to the leader's MembershipKeeper, and repeats it while the leader is changing
/// or busy with another change. The caller has checked the user's permission.
class MemberChanges {
 public:
  MemberChanges(Context& context, MembershipKeeper& members) : context_(context), members_(members) {}

  /// Replies exactly once, unless the connection closes first.
  void submit(ConnectionId connection, RequestId request, MemberChange change);
  void on_forward(MemberId from, const MemberChangeForward& forward);
  void on_done(const MemberChangeDone& done);
  /// The leader closes its links to a member that it removes, so a request to remove this member gets its result this way.
  void on_removed();
  void on_connection_closed(ConnectionId connection);
  void tick();

 private:
  /// A request of a client of this member.
  struct Pending {
    ConnectionId connection;
    RequestId request;
    MemberChange change;
    Instant since;
    Instant next_attempt;
    std::uint64_t attempt = 0;  ///< the number of the attempt that a leader has not answered yet; zero: none
  };

  void start_due_attempts();
  [[nodiscard]] raft::Membership public_membership() const;
  void answer(MemberId origin, MemberChangeDone done);

  Context& context_;
  MembershipKeeper& members_;
  std::vector<Pending> pending_;
  std::set<std::uint64_t> in_progress_;  ///< attempts that this member has proposed as leader
};

}  // namespace conclave::engine
