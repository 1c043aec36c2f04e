#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/advice/report.hpp"
#include "conclave/base/peer_report.hpp"
#include "conclave/base/time.hpp"

/// What the doctor tells the operator. A member sees only its peers, at one moment. The operator may reach other members, and can
/// look twice, and so has the last word. conclavectl and the simulation both call last_word(), and only carry its requests.
namespace conclave::advice {

/// The responses to `describe`, by the address that was called.
using Descriptions = std::map<std::string, Result<PeerReport>>;

/// All that the operator has learned in one look at the cluster.
struct Evidence {
  std::vector<std::string> endpoints;
  std::optional<Report> earlier{};  ///< LookAgain::unconfirmed of the previous look
  Descriptions described{};
  std::map<std::string, Result<Report>> diagnosed{};  ///< likewise for `diagnose`
  bool orders_recovery = false;  ///< the operator may overrule a recovery that waits, and so needs the plan beside it
};

/// Add an entry to Evidence::described for each address, and call again.
struct Describe {
  std::vector<std::string> addresses;
};
/// Add an entry to Evidence::diagnosed, and call again.
struct Diagnose {
  std::string address;
};
/// The advice rests on silence. Wait for `second_look_delay`, and begin again with only the endpoints and Evidence::earlier.
struct LookAgain {
  Report unconfirmed;
};
/// A process opens its ports well within this time, and a member with data dials its peers at least once a second.
inline constexpr milliseconds second_look_delay{2000};

/// A request for more evidence, the final report, or why no member gave one. No address is requested twice in one look.
using Word = std::variant<Describe, Diagnose, LookAgain, Report, Error>;
[[nodiscard]] Word last_word(const Evidence& evidence);

/// The last word on a report that was made from the files of `seen_by`, whose process is not running.
[[nodiscard]] Report for_stopped_member(Report report);

/// The report with the step `wait`, and nothing to carry out.
[[nodiscard]] Report withheld(Report report, std::string problem);

[[nodiscard]] bool describes(const PeerReport& report, const Report::Member& member);
/// The addresses of the voters that the responses name, but that have been neither called nor found at another address.
[[nodiscard]] std::vector<std::string> uncalled_voters(const Descriptions& described);
/// Names two members that have a leader on different timelines; empty: there are none.
[[nodiscard]] std::string split_among(const Descriptions& described);

}  // namespace conclave::advice
