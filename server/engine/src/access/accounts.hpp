#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "certificate_logins.hpp"
#include "conclave/engine/event.hpp"
#include "context.hpp"
#include "leases/lease_keeper.hpp"
#include "requests/proposals.hpp"
#include "requests/reads.hpp"
#include "token_keeper.hpp"
#include "watches/watch_feed.hpp"

namespace conclave::engine {

/// Handles logins and changes to access control, which may need a password hashed. Only the state machine authorizes requests.
class Accounts {
 public:
  Accounts(Context& context, Proposals& proposals, Reads& reads, const LeaseKeeper& leases)
      : context_(context), proposals_(proposals), reads_(reads), tokens_(context, proposals, leases) {}

  void on_connected(const ClientConnected& connected);
  void on_closed(ConnectionId connection);
  [[nodiscard]] CertificateLogins& certificates() { return certificates_; }
  /// A connection that has a watch keeps its token in use.
  void tick(const WatchFeed& watches);

  /// Whether this member's state, which may be outdated, accepts the login's token or the connection's certificate.
  [[nodiscard]] bool accepts_locally(ConnectionId connection, const LoginRequest& login) const;
  /// `locally` skips the linearizable read before a user is looked up. It requires accepts_locally() if the login names one.
  void login(ConnectionId connection, RequestId request, LoginRequest login, bool locally);
  void change(ConnectionId connection, RequestId request, AccessRequest change);
  void on_password_done(PasswordDone& done);

  /// Checks a request while access control is on. Errors: unauthenticated if the connection's token has expired, overloaded if the
  /// user has exceeded the rate limit in this second. Renewals are counted apart from all other requests.
  [[nodiscard]] Result<void> admit(ConnectionId connection, bool is_renewal);

 private:
  struct Waiting {
    ConnectionId connection;
    RequestId request;
    std::string user;
    std::uint64_t credential = 0;  // of a login: what the verifier belonged to
    AccessRequest change{};
    bool is_login = false;
    bool stale = false;                    // of a login: no leader has confirmed the state that it is checked against
    bool has_configured_password = false;  // of a login: see TokenKeeper::find_user()
  };
  /// Counts a user's requests in one second.
  struct Second {
    Instant began{};
    std::uint64_t requests = 0;
    std::uint64_t renewals = 0;
  };

  /// A login that waits for the timeline.
  struct Held {
    ConnectionId connection;
    RequestId request;
    Instant since;
    std::function<void()> resume;
  };

  void login_by_token(ConnectionId connection, RequestId request, std::string token);
  /// Requires a state that has every write from before the request.
  void decide_token(ConnectionId connection, RequestId request, const std::string& token);
  void finish_password_login(const Waiting& waiting, bool is_right);
  /// Calls `then` as soon as tokens can be issued and verified, which is usually at once.
  void with_timeline(ConnectionId connection, RequestId request, std::function<void()> then);
  void resume_held();
  void accept_unverified(ConnectionId connection, RequestId request, const std::string& name);
  /// Replies with the user that the connection already has from a certificate or an earlier login.
  void reply_current_user(ConnectionId connection, RequestId request);
  void check_password(ConnectionId connection, RequestId request, const LoginRequest& login, bool stale);
  void refuse_stale_login(ConnectionId connection, RequestId request);
  void accept_login(ConnectionId connection, RequestId request, Identity identity, std::string token);
  void submit(ConnectionId connection, RequestId request, const AccessRequest& change, const std::string& verifier);
  /// Returns the ticket by which the password port answers.
  [[nodiscard]] std::uint64_t await_password(Waiting waiting);

  Context& context_;
  Proposals& proposals_;
  Reads& reads_;
  TokenKeeper tokens_;
  CertificateLogins certificates_{context_};
  std::map<ConnectionId, std::string> addresses_;
  std::vector<Held> held_;
  Instant next_watch_scan_{};
  std::uint64_t next_ticket_ = 1;
  std::map<std::uint64_t, Waiting> waiting_;  // for a password, by ticket
  std::map<std::string, Second> seconds_;     // of users with a rate
};

}  // namespace conclave::engine
