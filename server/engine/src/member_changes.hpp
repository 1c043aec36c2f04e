#pragma once

#include <cstdint>
#include <vector>

#include "context.hpp"
#include "membership_keeper.hpp"
#include "stewardship.hpp"

namespace conclave::engine {

/// Carries out a MemberChange that any member has received: that member sends it to the leader, and repeats it while the leader is
/// changing or busy with another change. The caller has checked the user's permission.
class MemberChanges {
 public:
  MemberChanges(Context& context, MembershipKeeper& members, const Stewardship& stewardship)
      : context_(context), members_(members), stewardship_(stewardship) {}

  /// Replies exactly once, unless the connection closes first.
  void submit(ConnectionId connection, RequestId request, MemberChange change);
  void on_forward(MemberId from, const MemberChangeForward& forward);
  void on_done(const MemberChangeDone& done);
  /// The leader closes its links to a member that it removes, so a request to remove this member gets its result this way.
  void on_removed();
  void on_leader_changed();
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
  /// A change that this member has proposed as leader.
  struct Proposed {
    MemberId origin;
    std::uint64_t attempt = 0;
    Index index;
  };

  void start_due_attempts();
  [[nodiscard]] Result<void> propose(const MemberChange& change);
  [[nodiscard]] Result<void> propose_addition(const MemberChange& change);
  [[nodiscard]] Result<void> propose_removal(MemberId id);
  [[nodiscard]] Result<void> propose_promotion(const raft::Member& member);
  [[nodiscard]] raft::Membership public_membership() const;
  void answer(MemberId origin, MemberChangeDone done);

  Context& context_;
  MembershipKeeper& members_;
  const Stewardship& stewardship_;
  std::vector<Pending> pending_;
  std::vector<Proposed> proposed_;
};

}  // namespace conclave::engine
