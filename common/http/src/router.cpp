#include "conclave/http/router.hpp"

namespace conclave::http {

void Router::add(std::string_view method, std::string_view pattern, Handler handler) {
  table_.add(method, pattern);
  routes_.push_back({std::string(method), std::string(pattern), wrap_ ? wrap_(std::move(handler)) : std::move(handler)});
}

void Router::add_all(const Router& other) {
  for (const Route& route : other.routes_) add(route.method, route.pattern, route.handler);
}

void Router::operator()(const ExchangePtr& exchange) const {
  Request& request = exchange->request();
  RouteTable::Match match = table_.match(request.head.method, request.head.path);
  switch (match.outcome) {
    case RouteTable::Outcome::found: request.parts = std::move(match.parts); return routes_[match.route].handler(exchange);
    case RouteTable::Outcome::no_such_path: return exchange->refuse({404, "not_found", "no such path: " + request.head.path});
    case RouteTable::Outcome::wrong_method:
      return exchange->refuse(
          {405, "wrong_method",
           "method " + request.head.method + " is not allowed for " + request.head.path + "; use " + match.allow},
          {{"Allow", match.allow}});
  }
}

}  // namespace conclave::http
