#pragma once

#include <cstdint>
#include <string>

#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// Whether Config::root_password is set and the applied state is that of a new cluster, or was restored from one.
[[nodiscard]] bool is_root_due(const Context& context);

/// Gives a new cluster the user root and turns access control on, if Config::root_password is set.
///
/// One command, AccessVerb::create_root, does both, and only to a state in which no key or rule was ever written. So every member
/// may send it, at any time and any number of times, and no crash leaves it half done.
class RootSetup {
 public:
  RootSetup(Context& context, Proposals& proposals) : context_(context), proposals_(proposals) {}

  /// Fails with no_leader, which clients retry, as long as this member's state is that of a new cluster. That includes a member
  /// that has joined an older cluster and applied none of its rules yet.
  [[nodiscard]] Result<void> check_done() const;

  void tick();
  void on_password_done(const PasswordDone& done);

 private:
  /// Accounts counts its tickets from 1.
  static constexpr std::uint64_t ticket = UINT64_MAX;

  void submit();
  void warn_if_disabled();

  Context& context_;
  Proposals& proposals_;
  std::string verifier_;
  bool in_flight_ = false;  // the password is being hashed, or the command has no outcome yet
  Instant next_try_{};
  bool warned_ = false;  // since access control was last on
};

}  // namespace conclave::engine
