#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>
#include "conclave/evidence/judge.hpp"
#include "conclave/lifecycle_core/lifecycle.hpp"

namespace conclave::lifecycle {

using doctor::RecoveryOrder;
using doctor::RecoveryVerdict;
using evidence::gives_up;
using evidence::Rival;
using evidence::Sightings;
using evidence::Verdict;
namespace verdict = evidence::verdict;

/// A member dials its peers at least once a second.
inline constexpr Duration callers_remembered = seconds(3);

/// What all states of one member share.
struct Context {
  struct Caller {
    ListedMember member;
    ClusterId cluster;
    Instant called;
  };

  const Config config;
  LogSink& log;
  Instant now{};
  Identity self{};
  bool has_inspected = false;
  std::optional<Owner> owner{};
  std::optional<StateCopy> set_aside{};
  std::optional<Rival> rival{};
  Index known_commit{};  ///< as it was shown at its start; zero: not known, or it has had a leader since
  std::optional<Order> order{};
  std::string refusal{};
  std::map<std::string, Caller> callers{};   ///< recent ones, by name
  std::map<std::string, Caller> visitors{};  ///< likewise

  /// Of its newest membership. They outlast its data.
  std::vector<ListedMember> peers{};
  std::string peers_note{};  ///< as on the disk
  /// Visitors that have responded with an earlier or a competing timeline of this cluster.
  std::vector<ListedMember> left_behind{};

  std::optional<OwnView> waiting{};
  std::string announced{};
  Instant announced_at{};
  Instant warn_from{};  ///< of the present wait

  /// Opens the waiting ports, or changes what they say.
  void wait_as(OwnView view, const std::string& reason);
  /// Changes only the reason, and logs it when it is new and once a minute.
  void announce(const std::string& reason);
  void stop_waiting();
  /// The view of a member that has read its directory; `data` is nothing if that has no entries.
  [[nodiscard]] OwnView closed_view(const std::optional<OwnView>& data) const;
  /// The same before it has read it.
  [[nodiscard]] OwnView unread_view() const;

  void complete(PeerReport& report) const;
  void complete(OwnView& view) const;
  /// Takes `peers` from the newest membership.
  void follow(const raft::Membership& membership);
  /// All other members that it knows of, and the voters that `answers` name.
  [[nodiscard]] std::vector<ListedMember> contacts(std::span<const PeerAnswer> answers = {}) const;
  [[nodiscard]] action::RecordPeers record_peers() const;
  [[nodiscard]] std::vector<ListedMember> caller_addresses() const;
  [[nodiscard]] action::TakeSurvey survey(OwnView view) const;
  /// Leaves this member out.
  [[nodiscard]] action::Probe probe(std::vector<ListedMember> targets, bool roll_call = false) const;

  [[nodiscard]] bool is_replaced() const { return rival && rival->replaces(); }
  /// Takes note of a rival. True: that is news, and remember() is due.
  [[nodiscard]] bool learn(const OwnView& own, Sightings seen);
  [[nodiscard]] action::Remember remember() const;
  /// A member that cannot write the note still acts on it while it runs.
  void remembered(const Result<void>& written) const;

  /// The option that has a recovery id, for messages.
  [[nodiscard]] std::string recovery_option() const { return is_forced() ? "--force-new-cluster" : "--recover-from"; }
  [[nodiscard]] bool is_forced() const { return config.recovery_id == forced_recovery_id; }
  /// Drops an order to set aside data that the member no longer has.
  [[nodiscard]] bool has_order();
  [[nodiscard]] action::Exit cannot_start(const Error& why) const;
  [[nodiscard]] action::Exit cannot_go_on(const Error& why) const;
};

}  // namespace conclave::lifecycle
