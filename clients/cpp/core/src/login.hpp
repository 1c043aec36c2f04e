#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "shared.hpp"

namespace conclave::client {

/// Authenticates each link before any other request goes over it. With the token of an earlier login, requests follow at once. With
/// the password they wait for the response, which also carries the user's namespace. A login ends when the password changes or the
/// token expires; the password is then sent again.
class Login {
 public:
  explicit Login(Shared& shared) : shared_(shared) {}

  /// Requests may go over `link`.
  [[nodiscard]] bool opens(LinkId link) const;
  /// Whether a login must be sent now. After a rejection that is so only if a request waits for it (`wanted`).
  [[nodiscard]] bool is_due(LinkId link, bool wanted) const;
  /// The login frame, to be sent before any other. Errors: why there is no password.
  [[nodiscard]] Result<Bytes> begin(LinkId link, std::uint64_t wire_id);

  void on_done(LinkId link, const WireLoggedIn& answer);
  /// Returns nothing if the login will be retried, else the final error for the requests that wait.
  [[nodiscard]] std::optional<Error> on_refused(LinkId link, const Error& why);
  void on_link_lost(LinkId link);
  /// A request that was sent over `link` as `wire_id` was rejected as unauthenticated.
  void on_unknown_caller(LinkId link, std::uint64_t wire_id);

  [[nodiscard]] std::optional<Instant> next_deadline(LinkId link, bool wanted) const;

 private:
  enum class State : std::uint8_t {
    none,
    asked,    ///< the response is pending
    assumed,  ///< sent with a token that was valid the last time
    done,
  };
  void pause();

  Shared& shared_;
  LinkId link_;
  State state_ = State::none;  ///< on link_
  std::uint64_t wire_id_ = 0;  ///< of the last login
  std::string token_;
  bool showed_token_ = false;
  bool has_home_ = false;
  std::uint32_t refusals_ = 0;
  Instant not_before_{};
};

}  // namespace conclave::client
