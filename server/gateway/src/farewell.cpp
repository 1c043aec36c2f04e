#include "farewell.hpp"

#include <chrono>
#include <utility>

namespace conclave::gateway {
namespace {

/// By then every client that is not far away knows, and what it had sent before has come.
constexpr std::chrono::milliseconds notice(200);
constexpr std::chrono::milliseconds look_interval(20);
constexpr int looks_max = 50;
/// For connections whose clients do not go; longer than a member takes to end.
constexpr Duration connections_patience = seconds(5);

}  // namespace

void Farewell::say(http::Server& server, std::function<void()> then) {
  then_ = std::move(then);
  looks_left_ = looks_max;
  server.stop(connections_patience, [] {});
  timer_.expires_after(server.counters().connections == 0 ? std::chrono::milliseconds(0) : notice);
  timer_.async_wait([this](std::error_code cancelled) {
    if (!cancelled) look();
  });
}

void Farewell::look() {
  const bool answered = services_.unary_calls_open() == 0 && link_.waiting() == 0;
  if (answered || --looks_left_ == 0) return std::exchange(then_, nullptr)();
  timer_.expires_after(look_interval);
  timer_.async_wait([this](std::error_code cancelled) {
    if (!cancelled) look();
  });
}

}  // namespace conclave::gateway
