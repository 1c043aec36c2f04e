#pragma once

#include <memory>
#include <optional>
#include <string>
#include "conclave/base/log_sink.hpp"
#include "conclave/lifecycle_core/actions.hpp"

namespace conclave::lifecycle {

/// What an operator, an option or --recover-after wants of a member.
struct Order {
  enum class Kind : std::uint8_t { recover, set_aside };
  Kind kind = Kind::recover;
  doctor::RecoveryOrder recovery{};
  std::string reason{};  ///< for the log
  ClusterId given_up{};  ///< for `set_aside`
};
/// This member's part of the `plan` that `user` has accepted. `findings` are its own, taken after the request came. With
/// Diagnosis::Step::reclaim only the reason counts. invalid_argument: it sees something else than the operator saw.
[[nodiscard]] Result<Order> order_for(const Findings& findings, const advice::Plan& plan, const std::string& user);

/// The survey of a member with these options. `listing` as in doctor::SurveyPlan.
[[nodiscard]] doctor::SurveyPlan plan_survey(const Config& config, OwnView view, doctor::Survey listing);

/// A member's whole life outside the engine, from an empty directory through founding, joining, serving, damage, rejoining and
/// recovery to its removal. It has no clock, thread or I/O: the driver carries out one action at a time, and reports the outcome.
/// conclaved and the simulation both run it. Not thread-safe. docs/internals/lifecycle.md explains the states.
class Lifecycle {
 public:
  /// `log` outlives this.
  Lifecycle(Config config, LogSink& log);
  ~Lifecycle();
  Lifecycle(const Lifecycle&) = delete;
  Lifecycle& operator=(const Lifecycle&) = delete;

  /// `event` is Begin at first, and then the outcome of the action that the last call gave. `now` never goes back.
  [[nodiscard]] Action next(const Event& event, Instant now);

  /// A member with data has dialled this one while it waits.
  void note_caller(const ListedMember& caller, ClusterId cluster, Instant now);
  /// A member that has no link to this one has called it. True: it is new, and a Pause may end early.
  bool note_visitor(const ListedMember& visitor, Instant now);
  /// It is carried out after one of the next actions.
  void take(Order order);

  /// As which member the present action is carried out.
  [[nodiscard]] const Identity& identity() const;
  /// What its ports say during the present action. Nothing: they are closed, or the engine has them.
  [[nodiscard]] std::optional<OwnView> waiting() const;
  /// Whether the member has logged why it waits, which may then take any time.
  [[nodiscard]] bool has_announced() const;
  /// Adds what neither the engine nor waiting() says, before a report is used.
  void complete(PeerReport& report) const;
  /// The same for a survey, which also gets OwnView::callers.
  void complete(OwnView& view) const;
  /// Why the last recovery did not take place, or empty.
  [[nodiscard]] const std::string& refusal() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace conclave::lifecycle
