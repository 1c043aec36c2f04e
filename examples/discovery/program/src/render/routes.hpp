#pragma once

#include <string>
#include <vector>

#include "conclave/discovery_core/services.hpp"

/// Which HTTP host names belong to which services.
namespace conclave::discovery::templates {

/// The services that one host name stands for. There are several if their names differ only in case, as in DNS.
struct Route {
  std::string name;                   ///< a dotted name that no other route has, in any case
  std::string host;                   ///< `name` in lower case
  std::vector<std::string> services;  ///< their registered names
  bool is_prefix = false;             ///< another route's host is this one, a dot and more
};

/// A service whose name is no dotted name is spelled as its word. A route comes before those that are a prefix of it, so the first
/// match is the longest. Appends a line to `notes` for each service that gets no route and, without `has_domain`, for each route
/// whose requests another would get once it is gone.
[[nodiscard]] std::vector<Route> routes_of(const Services& services, bool has_domain, std::vector<std::string>& notes);

}  // namespace conclave::discovery::templates
