#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/base/member_list.hpp"
#include "conclave/engine/types.hpp"
#include "conclave/peering/member_now.hpp"
#include "conclave/protocol/handshake.hpp"

/// The decisions of the handshake between members, without sockets. The transport and the simulation both run them.
/// docs/decisions/0301-the-handshake-without-sockets.md gives the reasons.
namespace conclave::peering {

struct Self {
  ClusterId cluster{};  ///< zero: it has no open data directory
  std::uint64_t token_hash = 0;
  MemberId id{};
  MemberId id_of_name{};  ///< what probes call this member, since they know only its name
  Incarnation incarnation{};
  std::string name{};
  std::string address{};
  Index let_in_at{};  ///< the cluster had admitted it by this index, as it was told when it joined; zero: it was told nothing
  std::vector<ListedMember> listed{};  ///< --members
};

/// A peer has shown that this member must stop.
struct Rejection {
  Disowned how;
  Error why;
};

/// What only the owner of the connections knows when a hello arrives.
struct Reception {
  /// Whether the caller's certificate is valid for a peer address.
  std::function<bool(const std::string&)> is_certified_for = [](const std::string&) { return true; };
  /// Whether a link from that member is open.
  std::function<bool(MemberId)> is_connected = [](MemberId) { return false; };
  const PeerReport* waiting = nullptr;  ///< this member's report while it has no open data directory
};

/// The response to a hello.
struct Greeting {
  enum class Kind : std::uint8_t {
    link,    ///< the caller may send messages from now on
    probe,   ///< the caller closes the connection after the welcome
    refuse,  ///< close the connection with `refusal`
    wait,    ///< likewise, but only because this member is waiting to start
  };
  Kind kind = Kind::refuse;
  std::optional<protocol::PeerWelcome> welcome{};  ///< to be sent first, also before a refusal
  Error refusal{};
  std::optional<Rejection> rejection{};
  bool shows_cluster = false;  ///< this member is waiting to start, and the caller has data and takes it for its peer
  /// The caller gets no link, but has a certificate for the address that it names. Unless `kind` is `wait`, it has the token too.
  bool shows_visitor = false;
};

/// The dialling member's response to a welcome.
struct Welcomed {
  Result<void> link;
  std::optional<Rejection> rejection{};
};

/// Whether `record` stands for the data directory with this incarnation. A record without one accepts the first that connects.
[[nodiscard]] inline bool names_directory(const raft::Member& record, Incarnation incarnation) {
  return record.incarnation.is_zero() || record.incarnation == incarnation;
}

/// Whom a member links to, at which addresses, and whose votes it counts. Each member dials every peer and sends only on the links
/// that it has dialled. It lasts for one run of the engine. Not thread-safe.
class Peers {
 public:
  /// `self` outlives this.
  explicit Peers(const Self& self) : self_(self) {}

  void set_members(raft::Membership membership);
  /// Called after a pass of the engine. Returns whether records() may have changed.
  bool expire_announcements(Index membership);
  [[nodiscard]] const raft::Membership& membership() const { return membership_; }
  /// The other members, and those that have joined later than this member's log shows. greet() also changes them.
  [[nodiscard]] const std::map<MemberId, raft::Member>& records() const { return records_; }

  /// The address for the attempt that follows `failures` failed ones. `peer` is in records(), also for hello_to().
  [[nodiscard]] std::string address_to_dial(MemberId peer, std::size_t failures) const;
  [[nodiscard]] protocol::PeerHello hello_to(MemberId peer, const MemberNow& now) const;
  /// Judges the response to `sent`, which went to `address`.
  [[nodiscard]] Welcomed welcomed(const std::string& address, const protocol::PeerHello& sent, const protocol::PeerWelcome& welcome,
                                  const MemberNow& now);

  [[nodiscard]] Greeting greet(protocol::PeerHello hello, const Reception& reception, const MemberNow& now);

  /// Whether an established link with this data directory may stay open.
  [[nodiscard]] Result<void> check_link(MemberId peer, Incarnation incarnation) const;
  /// Whether the engine gets this message. Votes and acknowledgements count only from the directory that the membership names.
  [[nodiscard]] bool admits(MemberId from, Incarnation incarnation, const engine::PeerMessage& message) const;

 private:
  /// A peer as it has described itself, from a later membership than this member's.
  struct Announcement {
    raft::Member record;
    Index since;
    bool is_recorded = false;  ///< the log has shown this directory, so only the address is still of use
  };

  [[nodiscard]] const raft::Member* record_of(MemberId peer) const;
  [[nodiscard]] const raft::Member* in_membership(MemberId member) const;
  [[nodiscard]] std::vector<std::string> addresses_of(const raft::Member& peer) const;
  void update_records();

  [[nodiscard]] protocol::OwnIdentity identity(const MemberNow& now) const;
  [[nodiscard]] Greeting answer_inquiry(protocol::PeerHello hello, const Reception& reception, const MemberNow& now) const;
  [[nodiscard]] Greeting turn_away(const protocol::PeerHello& hello) const;
  [[nodiscard]] Greeting answer_member(const protocol::PeerHello& hello, const Reception& reception, const MemberNow& now);
  void note_announcement(const protocol::PeerHello& hello, const MemberNow& now);
  [[nodiscard]] Result<void> check_caller(const protocol::PeerHello& hello, const Reception& reception) const;
  /// For the log: a member that has no record, by the name that it had or that it claims.
  [[nodiscard]] std::string describe_stranger(MemberId id, const std::string& claimed_name = {}) const;
  [[nodiscard]] MemberId id_of_inquirer(const protocol::PeerHello& hello) const;
  [[nodiscard]] protocol::PeerWelcome welcome_for(const protocol::PeerHello& hello, const MemberNow& now) const;

  [[nodiscard]] std::optional<Rejection> rejection_in(const protocol::PeerHello& hello, const MemberNow& now) const;
  [[nodiscard]] std::optional<Rejection> rejection_in(const protocol::PeerWelcome& welcome, const Error& verdict,
                                                      const MemberNow& now) const;
  [[nodiscard]] Rejection older_history(const raft::Member& peer, ClusterId cluster, TimelineId timeline,
                                        const MemberNow& now) const;
  [[nodiscard]] static bool is_other_timeline(TimelineId timeline, const MemberNow& now);

  const Self& self_;
  raft::Membership membership_;
  std::map<MemberId, Announcement> announced_;
  std::map<MemberId, raft::Member> records_;
  std::map<MemberId, std::string> former_names_;  // of the members whose records have gone since the start
  std::set<MemberId> found_as_listed_;            // last reached at their address in --members, which is not the recorded one
};

}  // namespace conclave::peering
