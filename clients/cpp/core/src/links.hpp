#pragma once

#include <deque>
#include <map>
#include <optional>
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
  };
  Kind kind = Kind::lost;
  LinkId link;
  std::string why;
};

/// Which member to be connected to. One link serves; when the leader is another member and its address is known, a second link is
/// made to it and takes over. The one that served before retires: it stays until it is let go because everything was answered,
/// until it breaks, or at most for a while. Links are checked with pings and replaced with a jittered, growing pause.
class Links {
 public:
  explicit Links(Shared& shared) : shared_(shared), looked_(shared.now), useless_since_(shared.now) {}

  void on_time();
  void on_resolved(const std::string& endpoint, std::size_t addresses) { address_counts_[endpoint] = addresses; }
  void on_connected(LinkId link);
  /// Handles handshake, ping and farewell frames; for others only notes that the link lives.
  void on_control_frame(LinkId link, const protocol::Frame& frame);
  void on_closed(LinkId link, const Error& why);
  /// The serving member cannot do what it is asked at the moment (no leader, shutting down): go elsewhere if there is another.
  void abandon(const Error& why);
  /// What came over the link makes no sense.
  void reject(LinkId link, const Error& why);
  /// Nothing is under way any more on the link that retired.
  void let_go();
  void learn(const std::vector<Member>& members);
  /// The serving member says who leads; zero: nobody that it knows of.
  void on_leader(MemberId leader);
  void close_all();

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
  /// Accepts the next cluster that answers.
  void forget_cluster();
  /// No member with a leader has been heard since the last failure.
  [[nodiscard]] bool is_in_outage() const { return useless_since_.has_value(); }
  /// Adds the serving member.
  void describe(ClientStats& stats) const;
  [[nodiscard]] std::optional<Instant> next_deadline() const;
  [[nodiscard]] std::uint32_t requests_max() const { return requests_max_; }
  /// What both sides of the serving link know (protocol/version.hpp); nothing while there is none.
  [[nodiscard]] std::uint64_t features() const { return main_ && main_->ready ? main_->features : 0; }

 private:
  struct Link {
    LinkId id;
    std::string endpoint;
    bool ready = false;
    MemberId member;
    std::uint64_t features = 0;
    Instant since;  ///< when the attempt started, then when it was ready
    Instant last_received;
    std::optional<Instant> pinged;
    Instant until{};  ///< retired: for how long at most
  };

  Link start(const std::string& endpoint);
  [[nodiscard]] std::optional<Link>* find(LinkId id);
  void allow_for_own_pause();
  [[nodiscard]] std::optional<Instant> next_try() const;
  void cut(LinkId id, const Error& why);
  void retire(LinkNews::Kind kind, Duration longest);
  void fail_attempt(const Error& why, bool lasted);
  [[nodiscard]] std::optional<Error> fault_of(const Link& link) const;
  void check(const std::optional<Link>& link);
  void ping(std::optional<Link>& link);
  void move_if_useful();
  [[nodiscard]] std::string next_endpoint();
  void on_hello(Link& link, const protocol::Frame& frame);
  void take_over();
  void note_use(bool of_use);
  void tell_outage();
  [[nodiscard]] std::size_t address_count(const std::string& endpoint) const;
  [[nodiscard]] std::size_t targets() const;
  void note_failure(const std::string& endpoint, const Error& why);
  [[nodiscard]] bool is_replaced() const;

  Shared& shared_;
  std::optional<Link> main_;
  std::optional<Link> candidate_;  ///< to the leader; while main_ is being made, to another member
  std::optional<Link> retired_;    ///< was main_
  std::uint64_t next_link_ = 1;
  std::size_t next_endpoint_ = 0;
  std::uint32_t failures_ = 0;
  Instant looked_;                        ///< when on_time() was called last
  std::optional<Instant> useless_since_;  ///< no link, or a member without a leader
  bool outage_told_ = false;
  Instant next_attempt_{};
  Instant next_move_{};
  MemberId leader_;
  std::map<MemberId, std::string> addresses_;
  std::uint32_t requests_max_ = 1024;
  std::vector<LinkNews> news_;
  std::optional<Error> failure_;
  std::map<std::string, std::size_t> address_counts_;
  /// Of each endpoint, since a leader was last known: whether its latest connections, one for each address, met another cluster.
  std::map<std::string, std::deque<bool>> foreign_;
  std::string foreign_reason_;
  std::optional<Error> replacement_;
  std::uint64_t connections_ = 0;
  bool closed_ = false;
  bool started_ = false;
};

}  // namespace conclave::client
