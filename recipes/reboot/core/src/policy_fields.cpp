#include <algorithm>

#include "conclave/base/text.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "conclave/locksmith_core/policy.hpp"

namespace conclave::locksmith {
namespace {

bool is_none(std::string_view value) { return value.empty() || value == "none"; }

/// "mon,thu 02:00 1h; 22:00 6h"
Result<std::vector<Window>> windows_from(std::string_view value) {
  std::vector<Window> windows;
  while (!is_none(trimmed(value))) {
    const std::size_t semicolon = value.find(';');
    const std::string one(trimmed(value.substr(0, semicolon)));
    value = semicolon == std::string_view::npos ? std::string_view() : value.substr(semicolon + 1);
    const std::size_t colon = one.find(':');  // of the start; the days before it and the length after it may contain spaces
    const std::size_t space = colon == std::string::npos ? one.rfind(' ') : one.find(' ', colon);
    if (space == std::string_view::npos)
      return fail(Errc::invalid_argument, "'" + std::string(one) + "' is not a window such as 'mon,thu 02:00 1h30m'");
    auto window = parse_window(trimmed(one.substr(0, space)), trimmed(one.substr(space + 1)));
    if (!window) return fail(window.error());
    windows.push_back(std::move(*window));
  }
  return windows;
}

template <class T>
Result<void> set(T& target, Result<T> value) {
  if (!value) return fail(value.error());
  target = std::move(*value);
  return {};
}

Result<void> set_field(Policy& policy, std::string_view name, std::string_view value) {
  if (name == "slots") return set(policy.slots, parse_amount(value));
  if (name == "spacing") return set(policy.spacing, is_none(value) ? milliseconds(0) : parse_duration(value));
  if (name == "deadline") return set(policy.deadline, is_none(value) ? milliseconds(0) : parse_duration(value));
  if (name == "trial") return set(policy.trial, is_none(value) ? milliseconds(0) : parse_duration(value));
  if (name == "windows") return set(policy.windows, windows_from(value));
  if (name == "zone") {
    policy.zone = std::string(value);
    return {};
  }
  if (name == "order") {
    if (value != "arrival" && value != "priority")
      return fail(Errc::invalid_argument, "'" + std::string(value) + "' is neither arrival nor priority");
    policy.order = value == "arrival" ? Order::arrival : Order::priority;
    return {};
  }
  if (name == "unhealthy_max") {
    policy.unhealthy_max.reset();
    return is_none(value) ? Result<void>() : set(policy.unhealthy_max.emplace(), parse_amount(value));
  }
  if (name == "auto_release") {
    policy.auto_release.reset();
    return is_none(value) ? Result<void>() : set(policy.auto_release.emplace().after, parse_duration(value));
  }
  if (name == "down_max") {
    if (!policy.auto_release) return fail(Errc::invalid_argument, "set auto_release first");
    Amount number;
    if (const auto read = set(number, parse_amount(value)); !read) return read;
    if (number.kind != Amount::Kind::absolute) return fail(Errc::invalid_argument, "must be a number, not a percentage");
    policy.auto_release->down_max = number.number;
    return {};
  }
  return fail(Errc::invalid_argument, "unknown field; expected one of " + joined(policy_fields(), ", ", &PolicyField::name));
}

}  // namespace

const std::vector<PolicyField>& policy_fields() {
  static const std::vector<PolicyField> fields{
      {"slots", "Machines that may reboot at once: a number, or a percentage such as 20%"},
      {"spacing", "Minimum time from granting or releasing a slot to the next grant: 0s, or 2s to 24h"},
      {"trial", "Time for which the first machine must work before the others go: 0s to 24h"},
      {"zone", "Time zone of the windows, such as Europe/Berlin"},
      {"windows", "Reboot windows, such as 'mon-thu 02:00 1h30m; sat 22:00 6h'; none: any time"},
      {"order", "Order of the queue: arrival (the oldest need first) or priority"},
      {"unhealthy_max", "Grant no slot while more machines are unhealthy: a number, a percentage, or none"},
      {"deadline", "Time after which a slot holder is reported as overdue, or none"},
      {"auto_release", "Time after which an unreachable machine loses its slot: 2s to 24h, or none"},
      {"down_max", "Maximum number of machines that are down after an automatic release"},
  };
  return fields;
}

Result<Policy> with_field(Policy policy, std::string_view name, std::string_view value) {
  auto done = set_field(policy, name, value);
  if (!done) return fail(done.error().code, std::string(name) + ": " + done.error().context);
  if (auto ok = check(policy); !ok) return fail(ok.error());
  return policy;
}

}  // namespace conclave::locksmith
