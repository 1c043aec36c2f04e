#pragma once

#include <optional>
#include <string>

#include "conclave/engine/ports.hpp"

namespace conclave::engine {

/// A login returns a token so that further connections need no password. This file has the text form; TokenKeeper chooses the key.
struct Token {
  std::string user;
  std::uint64_t credential = 0;  ///< identifies the password that the login used
  ClusterTime until{};           ///< the expiry unless it is renewed
  TimelineId timeline{};
};

/// Printable ASCII without blanks.
[[nodiscard]] std::string write_token(const Token& token, ByteView key, const Passwords& passwords);
/// Parses a token without verifying it. Returns nothing if the text is no token.
[[nodiscard]] std::optional<Token> read_token(ByteView text);
[[nodiscard]] bool is_signed(ByteView text, ByteView key, const Passwords& passwords);

}  // namespace conclave::engine
