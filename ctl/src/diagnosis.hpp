#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/advice/last_word.hpp"
#include "conclave/protocol/operator.hpp"
#include "deadline.hpp"
#include "session.hpp"

/// Carries the requests of advice::last_word() to the members. They need no quorum.
namespace conclave::ctl {

using DiagnosedMember = advice::Report::Member;

/// A member may have to read a whole backup. A dead one is noticed much sooner, by its silence.
inline constexpr milliseconds member_work_max = std::chrono::hours(1);

/// Calls all addresses at once, because each dead machine costs a timeout.
[[nodiscard]] advice::Descriptions describe_members(const Session& session, const std::vector<std::string>& addresses,
                                                    milliseconds timeout);
/// Sends `request` with the session's login to `member`: at its advertised address, or else at the endpoint that leads to it.
[[nodiscard]] Result<protocol::OperatorReply> call_diagnosed(const Session& session, const DiagnosedMember& member,
                                                             const protocol::OperatorRequest& request,
                                                             const Deadline& limit = Deadline(member_work_max));

struct Inquiry {
  milliseconds wait{};                   ///< how long to repeat it while the members are starting or finding each other
  milliseconds limit = member_work_max;  ///< for everything; a look that it cuts short does not count
  std::string choice{};                  ///< the plan by which an operator chooses a history
  bool needs_advice = true;              ///< false: the caller ignores the step, so silence needs no second look
  bool (*may_pass)(const advice::Report&) = nullptr;  ///< what else is worth waiting for, beside the step `wait`
  bool orders_recovery = false;                       ///< as in advice::Evidence
  std::optional<DiagnosedMember> first{};             ///< is asked before the endpoints, if it responds at its advertised address
};
[[nodiscard]] Result<advice::Report> get_diagnosis(const Session& session, const Inquiry& inquiry);

/// For a read that has timed out: adds the members that run but cannot store log entries, and why. Asking them takes up to a
/// second. Any other error is returned at once.
[[nodiscard]] Error with_impaired_members(const Session& session, Error error);

}  // namespace conclave::ctl
