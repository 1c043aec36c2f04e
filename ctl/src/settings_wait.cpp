#include "settings_wait.hpp"

#include <absl/strings/str_join.h>

#include <string>
#include <utility>

#include "conclave/base/duration_text.hpp"
#include "deadline.hpp"
#include "members.hpp"

namespace conclave::ctl {
namespace {

class SettingsWait {
 public:
  SettingsWait(Session& session, WantedSettings wanted, SettingsApplied applied)
      : session_(session), wanted_for_(std::move(wanted)), applied_(std::move(applied)), deadline_(session.timeout()) {}

  Result<void> run() {
    Result<bool> done = round();
    for (; !done || !*done; done = round()) {
      if (!done && (is_overruled_ || done.error().code == Errc::permission_denied)) return fail(done.error());
      if (!done) client_.reset();  // its member may have been removed, or be cut off from the leader
      if (!deadline_.pause_for_next_round()) return fail(why_given_up(done));
    }
    return {};
  }

 private:
  /// Whether all is done. The member list shows changes before they are committed. But a leader acknowledges settings, also those
  /// in force, only when its whole membership is committed, and that includes what it listed earlier in the same term.
  Result<bool> round() {
    if (!client_) {
      auto opened = session_.another_client();
      if (!opened) return fail(opened.error());
      client_.emplace(std::move(*opened));
    }
    const auto list = client_->members({deadline_.for_request()});
    if (!list) return fail(list.error());
    wanted_ = wanted_for_(list->settings);
    wanted_.version = list->settings.version;
    const bool in_force = list->settings == wanted_;
    is_overruled_ = !in_force && confirmed_version_ && list->settings.version > *confirmed_version_;
    if (is_overruled_) return fail(Errc::cancelled, "the settings were applied, but somebody else has changed them since");
    if (in_force) note_progress(*list);
    const auto confirmed = client_->submit(Ask{Ask::ClusterApply{wanted_}}, deadline_.for_request()).get();
    if (!in_force && (confirmed || confirmed.error().certainty() == Certainty::unknown)) before_ = list->settings;
    if (!confirmed) return fail(confirmed.error());
    if (!std::exchange(confirmed_version_, wanted_.version + (in_force ? 0 : 1))) applied_(before_);
    const bool same_leader = list->header.member == confirmed->header.member && list->header.term == confirmed->header.term;
    return in_force && same_leader && undeclared_members(*list).empty();
  }

  void note_progress(const MemberList& list) {
    undeclared_ = absl::StrJoin(undeclared_members(list), ", ");
    if (undeclared_.empty()) return;
    if (const auto status = client_->status({deadline_.for_request()}); status && status->role == "leader") step_ = status->step;
  }

  [[nodiscard]] Error why_given_up(const Result<bool>& last) const {
    const std::string after = "gave up after " + duration_text(session_.timeout());
    if (!confirmed_version_ && !last) {
      const Error& error = last.error();
      return {before_ ? Errc::timeout : error.code, after + ": " + (error.context.empty() ? error.message() : error.context)};
    }
    std::string text = after + ": the settings are applied, but ";
    text += undeclared_.empty() ? "the leader has not confirmed the membership" : "undeclared members remain: " + undeclared_;
    if (!undeclared_.empty() && !step_.empty()) text += "; the leader says: " + step_;
    if (!last) text += "; the last request failed: " + last.error().message();
    return {Errc::timeout, text};
  }

  Session& session_;
  WantedSettings wanted_for_;
  ClusterSettings wanted_;
  SettingsApplied applied_;
  Deadline deadline_;
  std::optional<Client> client_;
  std::optional<ClusterSettings> before_;  ///< set once a request may have replaced them
  std::optional<std::uint64_t> confirmed_version_;
  bool is_overruled_ = false;
  std::string undeclared_;
  std::string step_;
};

}  // namespace

Result<void> apply_and_wait(Session& session, const WantedSettings& wanted, const SettingsApplied& applied) {
  static_cast<void>(session.client());  // wrong options are no reason to try again
  return SettingsWait(session, wanted, applied).run();
}

}  // namespace conclave::ctl
