#pragma once

#include <cstdint>
#include <string>

#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "requests/proposals.hpp"

namespace conclave::engine {

/// Whether Config::root_password is set and the applied state is that of a new timeline without users. A timeline that began with a
/// restore, an import or a recovery is new until a client writes a key. This follows from the state alone, so a crash forgets
/// nothing.
[[nodiscard]] bool is_root_due(const Context& context);

/// Gives a new timeline the user root and turns access control on, if Config::root_password is set. One log entry does both, so no
/// crash leaves it half done.
///
/// AccessVerb::create_root changes only a state without keys and rules, so every member may send it, at any time and any number of
/// times. For any other state the leader appends the three commands that an operator would send.
class RootSetup {
 public:
  RootSetup(Context& context, Proposals& proposals) : context_(context), proposals_(proposals) {}

  /// Fails with no_leader, which clients retry, as long as this member's state is that of a new timeline. That includes a member
  /// that has joined an older cluster and applied none of its rules yet.
  [[nodiscard]] Result<void> check_done() const;

  void tick();
  void on_password_done(const PasswordDone& done);

 private:
  /// Accounts counts its tickets from 1.
  static constexpr std::uint64_t ticket = UINT64_MAX;

  [[nodiscard]] Bytes command(mvcc::AccessVerb verb) const;
  void submit();
  void append_as_leader();
  void warn_if_disabled();

  Context& context_;
  Proposals& proposals_;
  std::string verifier_;
  bool in_flight_ = false;  // the password is being hashed, or the command has no outcome yet
  Instant next_try_{};
  raft::EntryId appended_{};  // the last entry of append_as_leader()
  bool warned_ = false;       // since access control was last on
};

}  // namespace conclave::engine
