#pragma once

#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>
#include "conclave/doctor/diagnosis.hpp"
#include "conclave/evidence/own_view.hpp"

namespace conclave::doctor {

/// A survey with what follows from it.
struct Findings {
  Survey survey;
  Diagnosis diagnosis{};
  std::vector<ListedMember> peers{};                         ///< whom it has probed, in the order of Survey::answers
  std::optional<evidence::Administrators> administrators{};  ///< of the newest copy, if that was read from a backup or a snapshot
};

/// Without `lost`, `refusal`, `peer_scheme` and the times of the copies, which have the order of Diagnosis::copies.
[[nodiscard]] advice::Report report_of(const Findings& findings);

/// What only reading all of a backup or a snapshot shows.
struct StoredContent {
  StateCopy copy;
  std::vector<ListedMember> members{};
  evidence::Administrators administrators{};
  std::string damage{};  ///< why it may end too early
};

/// Gathers what diagnose() decides on: it probes every member that any member or the chosen backup names. The caller lists
/// the stored copies first, and then carries out each step.
class SurveyPlan {
 public:
  struct Probe {
    std::vector<ListedMember> peers;
  };
  struct Read {
    StateCopy copy;
  };
  using Step = std::variant<Probe, Read, Findings>;

  /// What the options of the surveying member say.
  struct Options {
    std::vector<ListedMember> known;  ///< members whose addresses the operator keeps current
    std::vector<ListedMember> standbys;
    std::string peer_address;
  };

  /// `listing` has `stored`, `backup_problem`, `backup_is_forked`, `backup_moved_to` and `keep`.
  SurveyPlan(const Options& options, evidence::OwnView view, Survey listing);

  [[nodiscard]] Step next();
  /// The outcomes of the steps, with one answer for each peer.
  void probed(std::span<const PeerAnswer> answers);
  void read(const Result<StoredContent>& content);

 private:
  [[nodiscard]] std::vector<ListedMember> unasked_peers() const;

  evidence::OwnView view_;
  std::vector<ListedMember> known_;
  Findings findings_;
  std::vector<StoredContent> contents_;
  int rounds_ = 0;
};

}  // namespace conclave::doctor
