#pragma once

#include <optional>
#include <string>
#include <vector>

#include "conclave/http_core/message.hpp"

/// The defence against DNS rebinding. A web site can point its own name at any address, such as 127.0.0.1. A browser then takes the
/// server there for a part of that site, and lets the site's pages read and write. Only the name in Host gives this away.
namespace conclave::http {

/// The names of a server, besides IP addresses and localhost.
struct AllowedHosts {
  std::vector<std::string> names{};  ///< each is HOST, HOST:PORT or an origin, whose host counts; "*" allows every name
  std::string advice{};              ///< how an operator allows a name, such as "add it with --allow-host"; may be empty
};

/// Whether a web page may have sent the request, even one that tries to look like a program.
[[nodiscard]] bool may_be_from_browser(const RequestHead& head);

/// Refuses a request for a name that is not allowed, unless its Origin is among `allowed.names`.
[[nodiscard]] std::optional<Refusal> refuse_unknown_host(const RequestHead& head, const AllowedHosts& allowed);

}  // namespace conclave::http
