#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "leadership/leadership.hpp"
#include "roll_call.hpp"

namespace conclave::engine {

/// The records of a membership by role, as a change wants them.
struct Roles {
  std::vector<raft::Member> voters;
  std::vector<raft::Member> learners;
};
[[nodiscard]] Roles roles_of(const raft::Membership& membership);

/// Changes of the membership that operators ask for, through either API. A member that is added learns first and votes when it has
/// caught up; whoever leads meanwhile sees to it. One that is removed forgets nothing by it: what comes back under its name must be
/// added as new.
class MembershipKeeper {
 public:
  /// Called once: with the refusal, when the change is committed, or when its outcome cannot be known.
  using Done = std::function<void(const Result<void>&)>;

  MembershipKeeper(Context& context, Proposals& proposals, Leadership& leadership)
      : context_(context), proposals_(proposals), leadership_(leadership) {}

  /// The native API, which names members. The reply comes when the change is committed.
  void add(ConnectionId connection, RequestId request, const MemberAddRequest& wanted);
  void remove(ConnectionId connection, RequestId request, const MemberRemoveRequest& wanted);
  void update(ConnectionId connection, RequestId request, const MemberUpdateRequest& wanted);
  void apply(ConnectionId connection, RequestId request, const ClusterApplyRequest& wanted);
  /// etcd's API, which has ids and addresses.
  void change(const MemberChange& wanted, Done done);
  /// Starts the change to these members; declared learners get their declared roles. Errors: not_leader, membership_busy, invalid_argument.
  [[nodiscard]] Result<void> propose(Roles roles);
  /// The member leads.
  [[nodiscard]] RollCall call_roll() { return {context_, proposals_}; }
  /// On the leader: brings the records of learners in line with the declaration.
  void record_declared_roles();
  void on_connected(ConnectionId connection) { clients_[connection] = {context_.core.membership_index()}; }
  void on_connection_closed(ConnectionId connection) { clients_.erase(connection); }
  void on_leader_changed();
  void tick();

 private:
  /// All that differs between the APIs, because released clients rely on it.
  struct Api {
    bool by_name;
    bool hands_over;  ///< a leader that is to be removed does; otherwise it refuses
    Errc unknown_member;
    Errc address_in_use;
    Errc loses_quorum;
    int commit_timeouts;  ///< in election timeouts
  };
  static constexpr Api native_api{true, false, Errc::invalid_argument, Errc::invalid_argument, Errc::invalid_argument, 2};
  /// A refusal for the quorum is one that MemberChanges repeats.
  static constexpr Api etcd_api{false, true, Errc::key_not_found, Errc::already_exists, Errc::membership_busy, 7};

  enum class Verb : std::uint8_t { add, remove, update, promote };
  struct Change {
    Api api;
    Verb verb;
    raft::Member member;  ///< the fields that the request has
    std::optional<RollCall> roll_call{};  ///< of a removal or promotion
  };
  struct Waiting {
    Term term;
    Index index;  ///< of a membership that has the change
    Instant deadline;
    Done done;
  };
  /// The indexes of memberships that were in force before a client sent its next request.
  struct Client {
    Index connected_at;
    std::map<MemberId, Index> removal_refused_at{};
  };

  [[nodiscard]] Done reply_to(ConnectionId connection, RequestId request) const;
  void submit(Change change, Done done);
  [[nodiscard]] const raft::Member* member_of(const Change& change) const;
  [[nodiscard]] bool has_answers_for(const Change& change) const;
  void end_roll_calls();
  void await_commit(const Result<void>& proposed, const Api& api, Done done);
  [[nodiscard]] Result<void> propose_change(const Change& change);
  [[nodiscard]] Result<void> propose_addition(const Change& change);
  [[nodiscard]] Result<void> propose_removal(const Change& change, MemberId id);
  [[nodiscard]] Result<void> propose_address(const Change& change, const raft::Member& member);
  [[nodiscard]] Result<void> propose_promotion(const Change& change, const raft::Member& member);
  [[nodiscard]] Result<void> propose_settings(const raft::ClusterSettings& wanted);
  [[nodiscard]] MemberId id_for(const raft::Member& wanted) const;
  [[nodiscard]] Result<void> check_address_is_free(const Change& change, MemberId owner) const;
  [[nodiscard]] bool settled() const;
  void answer();
  void promote_learners();

  Context& context_;
  Proposals& proposals_;
  Leadership& leadership_;
  std::map<ConnectionId, Client> clients_;
  std::vector<std::pair<Change, Done>> calling_;  ///< changes that wait for their roll call
  std::vector<Waiting> waiting_;
  Term promoting_in_;  ///< the term in which this member, leading, last named every learner for promotion
};

}  // namespace conclave::engine
