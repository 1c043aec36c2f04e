#include "routes.hpp"

#include <absl/strings/ascii.h>

#include "spelling.hpp"

namespace conclave::discovery::templates {
namespace {

/// By sort_key().
using RoutesByHost = std::map<std::string, Route>;

/// The last character sorts after the dot, which puts api.v2 before api.
std::string sort_key(const std::string& host) { return host + '/'; }

void add_route(RoutesByHost& routes, const std::string& service, const std::string& name, std::vector<std::string>& notes) {
  if (!is_dotted_name(name)) return notes.push_back("left out service " + in_quotes(service) + ": its name cannot be a host name");
  const std::string host = absl::AsciiStrToLower(name);
  Route& route = routes.try_emplace(sort_key(host), Route{.name = name, .host = host, .services = {}}).first->second;
  if (route.services.empty() || absl::AsciiStrToLower(route.services.front()) == absl::AsciiStrToLower(service))
    return route.services.push_back(service);
  notes.push_back("left out service " + in_quotes(service) + ": its host name " + in_quotes(host) + " belongs to service " +
                  in_quotes(route.services.front()));
}

}  // namespace

std::vector<Route> routes_of(const Services& services, bool has_domain, std::vector<std::string>& notes) {
  RoutesByHost routes;
  // A name that needs no escapes wins against one whose word happens to equal it.
  for (const auto& [name, instances] : services)
    if (is_dotted_name(name)) add_route(routes, name, name, notes);
  for (const auto& [name, instances] : services)
    if (!is_dotted_name(name)) add_route(routes, name, word_of(name), notes);

  for (const auto& [key, route] : routes) {
    for (auto dot = route.host.find('.'); dot != std::string::npos; dot = route.host.find('.', dot + 1)) {
      const auto shorter = routes.find(sort_key(route.host.substr(0, dot)));
      if (shorter == routes.end()) continue;
      shorter->second.is_prefix = true;
      if (!has_domain)
        notes.push_back("requests for service " + in_quotes(route.name) + " will go to service " + in_quotes(shorter->second.name) +
                        " if the former is deregistered; prevent that with --set domain=DOMAIN");
    }
  }
  std::vector<Route> sorted;
  sorted.reserve(routes.size());
  for (auto& [key, route] : routes) sorted.push_back(std::move(route));
  return sorted;
}

}  // namespace conclave::discovery::templates
