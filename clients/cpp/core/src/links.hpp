#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/protocol/handshake.hpp"
#include "shared.hpp"

namespace conclave::client {

/// What became of a link that requests went over.
struct LinkNews {
  enum class Kind : std::uint8_t {
    lost,       ///< it is closed: nothing more is answered on it
    retired,    ///< nothing new goes over it, but what is under way there is still answered
    abandoned,  ///< the same, but its member is of little use at the moment: what may be asked twice is better asked elsewhere
    stalled,    ///< abandoned for a member that answers: what may be sent twice need not wait for it at all
  };
  Kind kind = Kind::lost;
  LinkId link;
  std::string why;
};

/// Which member to be connected to. One link serves. Another one is made and takes over when a better member is known (one of the
/// preferred zone, else the leader), or when requests wait at a member that is silent or has no leader. The one that served before
/// retires: it stays until it is let go because everything was answered, until it breaks, or at most for a while. Links are
/// checked with pings and replaced with a jittered, growing pause.
class Links {
 public:
  explicit Links(Shared& shared) : shared_(shared), looked_(shared.now), useless_since_(shared.now) {}

  void on_time();
  void on_resolved(const std::string& endpoint, std::size_t addresses) { address_counts_[endpoint] = addresses; }
  void on_handshake_started(LinkId link);
  void on_connected(LinkId link);
  /// Handles handshake, ping and farewell frames; for others only notes that the link lives.
  void on_control_frame(LinkId link, const protocol::Frame& frame);
  void on_closed(LinkId link, const Error& why);
  /// The serving member cannot do what it is asked at the moment (no leader, shutting down): go elsewhere if there is another.
  /// A single address may be a load balancer. The link then stays, with its login and renewals, until another member answers there.
  void abandon(const Error& why);
  /// What came over the link makes no sense.
  void reject(LinkId link, const Error& why);
  /// Nothing is under way any more on the link that retired.
  void let_go();
  void learn(const std::vector<Member>& members);
  /// The serving member says who leads; zero: nobody that it knows of.
  void on_leader(MemberId leader);
  /// A member has reached this revision.
  void on_revision(Revision revision) { revision_ = std::max(revision_, revision); }
  /// A linearizable read has found the cluster at `current`. It was sent when revision() was `seen`.
  void on_revision_checked(Revision seen, Revision current);
  /// The client may not read, so it holds nothing that a rollback could take.
  void skip_revision_check() { may_be_rolled_back_ = false; }
  /// A request was refused that only the leader carries out: for a while the leader is preferred to the zone.
  void want_leader();
  /// Whether responses are due on the serving link.
  void on_waiting(bool waiting);
  void close_all();

  /// Whether the first requests should wait, because a member of the preferred zone may serve in a moment.
  [[nodiscard]] bool looks_for_zone();
  /// A zone is preferred, but the serving member is in another one.
  [[nodiscard]] bool is_outside_zone() const { return main_ && !shared_.options.zone.empty() && !is_in_zone(main_->member); }
  /// The member list is worth reading often: the preferred zone does not serve, or a recovery has left too few members.
  [[nodiscard]] bool expects_members() const;
  /// Another member leads, and the last member list had no address for it. A new member publishes its address only after it has joined.
  [[nodiscard]] bool lacks_leader_address() const {
    return main_ && !leader_.is_zero() && leader_ != main_->member && !addresses_.contains(leader_);
  }

  /// The last member list named only the serving member, so nobody else could name its successor.
  [[nodiscard]] bool knows_no_other_member() const { return main_ && addresses_.size() == 1 && addresses_.contains(main_->member); }
  [[nodiscard]] MemberId leader() const { return leader_; }
  [[nodiscard]] Revision revision() const { return revision_; }
  /// The client has lost touch with its cluster, and has not checked the revision since.
  [[nodiscard]] bool may_be_rolled_back() const { return may_be_rolled_back_; }

  /// The link that requests go over; nothing while there is none.
  [[nodiscard]] std::optional<LinkId> serving() const;
  /// The link that served before and still answers.
  [[nodiscard]] std::optional<LinkId> retired() const;
  /// What became of links since the last call.
  [[nodiscard]] std::vector<LinkNews> take_news() { return std::exchange(news_, {}); }
  /// Why the last link failed, if one did since the last call and no other is left.
  [[nodiscard]] std::optional<Error> take_failure() { return std::exchange(failure_, std::nullopt); }
  /// Why the cluster counts as replaced, if a connection has failed since the last call and it does.
  [[nodiscard]] std::optional<Error> take_replacement() { return std::exchange(replacement_, std::nullopt); }
  /// No member with a leader has been heard since the last failure.
  [[nodiscard]] bool is_in_outage() const { return useless_since_.has_value(); }
  /// Adds the serving member.
  void describe(ClientStats& stats) const;
  [[nodiscard]] std::optional<Instant> next_deadline() const;
  [[nodiscard]] std::uint32_t requests_max() const { return requests_max_; }

 private:
  /// A connection that does not serve yet.
  struct Attempt {
    LinkId id;
    std::string endpoint;
    MemberId target;  ///< the better member that it is made for; zero: any member that works
    Instant since;
    Instant until;
    Revision needed;                                ///< a member of the zone takes over only when it has reached this
    std::optional<protocol::ServerHello> hello{};  ///< set while it is asked for its revision
    std::optional<Instant> ask_at{};
    Lineage foreign{};  ///< the other cluster that has answered, if any
    bool overdue = false;  ///< the connect timeout has passed; it holds up no other attempt, but may still succeed
    bool at_member = false;  ///< its TLS handshake waits at a member, where another one would only queue behind it
  };
  struct Link {
    LinkId id;
    std::string endpoint;
    MemberId member;
    bool has_leader = false;
    Instant since;
    Instant last_received;
    std::optional<Instant> pinged{};
    std::optional<Instant> waiting_since{};     ///< responses have been due without a break; restarts when the leader is lost
    std::optional<Instant> unanswered_since{};  ///< a response was due then, and nothing has been received since
    Instant until{};                            ///< retired: for how long at most
    bool costly = false;                        ///< a replacement would cost a member a TLS handshake
    std::optional<Instant> refused_since{};     ///< it has a leader but cannot serve, and its address is the only one
    Duration silent_after{};                    ///< counted from `unanswered_since`
  };

  void start(const std::string& endpoint, MemberId target);
  [[nodiscard]] std::optional<Link>* find(LinkId id);
  [[nodiscard]] Attempt* find_attempt(LinkId id);
  [[nodiscard]] std::size_t timely_attempts() const;
  void time_out(const Attempt& attempt);
  void drop_attempt(LinkId id);
  void drop_attempts();
  void allow_for_own_pause();
  void be_patient(MemberId silent_leader);
  [[nodiscard]] std::optional<Instant> silent_from() const;
  [[nodiscard]] std::optional<Instant> stalled_from() const;
  [[nodiscard]] bool is_due(std::optional<Instant> at) const { return at && shared_.now >= *at; }
  [[nodiscard]] std::optional<Instant> next_try() const;
  void adopt_file_if_it_names(const std::string& own_address);
  [[nodiscard]] std::vector<std::string> known_addresses() const;
  [[nodiscard]] std::vector<std::string> endpoints_to_try() const;
  [[nodiscard]] Instant free_from(const std::string& endpoint) const;
  [[nodiscard]] std::string next_endpoint();
  void cut(LinkId id, const Error& why);
  void retire(LinkNews::Kind kind, Duration longest);
  void on_attempt_failed(const Attempt& attempt, const Error& why);
  void fail_attempt(const Error& why, bool lasted);
  void back_off();
  [[nodiscard]] Instant dead_from(const Link& link) const;
  [[nodiscard]] std::optional<Error> fault_of(const Link& link) const;
  void check(const std::optional<Link>& link);
  void check_attempts();
  [[nodiscard]] Instant next_ping(const Link& link) const;
  void ping(std::optional<Link>& link);
  [[nodiscard]] bool is_in_zone(MemberId member) const;
  [[nodiscard]] bool is_avoided(MemberId member) const;
  void avoid(MemberId member, Duration span);
  [[nodiscard]] MemberId better_member();
  void move_if_useful();
  void on_hello(LinkId id, const protocol::Frame& frame);
  void ask_revision(Attempt& attempt);
  void on_attempt_reply(Attempt& attempt, const protocol::Frame& frame);
  [[nodiscard]] bool is_better(const Attempt& attempt, const protocol::ServerHello& hello) const;
  void take_over(const Attempt& attempt, const protocol::ServerHello& hello);
  void note_use(bool of_use);
  void tell_outage();
  [[nodiscard]] std::size_t address_count(const std::string& endpoint) const;
  [[nodiscard]] std::size_t targets() const;
  void note_failure(const std::string& endpoint, const Lineage& foreign);
  [[nodiscard]] bool has_most_endpoints(const Lineage& other) const;
  void on_other_cluster(LinkId id, const std::string& endpoint, const Lineage& other);
  void drop_links();

  Shared& shared_;
  std::vector<std::string> file_endpoints_;  ///< of the connection file, until they replace the configured ones
  std::set<std::string> unproven_endpoints_;  ///< configured by that file alone: the own cluster has not answered at or named them
  std::optional<Link> main_;
  std::optional<Link> retired_;    ///< was main_
  std::vector<Attempt> attempts_;  ///< oldest first
  std::uint64_t next_link_ = 1;
  std::size_t next_endpoint_ = 0;
  std::uint32_t failures_ = 0;
  Instant looked_;                        ///< when on_time() was called last
  std::optional<Instant> useless_since_;  ///< no link, or a member without a leader
  bool outage_told_ = false;
  bool tls_failure_told_ = false;  ///< during this outage
  bool tls_failed_last_ = false;   ///< of Shared::last_link_error
  Instant next_attempt_{};
  Instant next_move_{};
  Instant patient_until_{};               ///< no member is left early for its silence until then
  MemberId silent_leader_;                ///< the leader whose silence began that time, if it was one
  Instant leader_wanted_until_{};
  std::optional<Instant> zone_deadline_;  ///< of looks_for_zone()
  MemberId leader_;
  Revision revision_;  ///< the highest that a member has named
  bool may_be_rolled_back_ = false;
  std::map<MemberId, std::string> addresses_;
  std::vector<MemberId> zone_members_;         ///< of the preferred zone, with an address
  std::map<MemberId, Instant> avoided_until_;  ///< members that have failed lately: the client does not move to them
  std::uint32_t requests_max_ = 1024;
  std::vector<LinkNews> news_;
  std::optional<Error> failure_;
  std::map<std::string, std::size_t> address_counts_;
  /// Of each endpoint, since a leader was last known: the other clusters that its latest connections met, one for each address.
  /// A connection that failed in another way has a zero entry.
  std::map<std::string, std::deque<Lineage>> foreign_;
  std::optional<Error> superseded_;  ///< by a successor or a rollback, and the client does not follow: no member serves it again
  std::optional<Error> replacement_;
  std::uint64_t connections_ = 0;
  bool closed_ = false;
  bool started_ = false;
};

}  // namespace conclave::client
