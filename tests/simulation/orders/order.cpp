#include "orders/order.hpp"

#include <algorithm>

namespace conclave::sim::orders {
namespace {

constexpr std::string_view backup_suffix = "+backup";

std::string_view take_until(std::string_view& text, char separator) {
  const std::string_view word = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

}  // namespace

std::string name_of(const Order& order) {
  std::string name(start_names.at(static_cast<std::size_t>(order.start)));
  if (order.has_backup) name += backup_suffix;
  for (std::size_t i = 0; i < order.events.size(); ++i) name.append(i == 0 ? ":" : ",").append(name_of(order.events[i]));
  return name;
}

std::optional<Order> parse_order(std::string_view name) {
  std::string_view head = take_until(name, ':');
  Order order{.has_backup = head.ends_with(backup_suffix)};
  if (order.has_backup) head.remove_suffix(backup_suffix.size());
  const auto* const start = std::ranges::find(start_names, head);
  if (start == start_names.end()) return std::nullopt;
  order.start = static_cast<Start>(start - start_names.begin());
  while (!name.empty()) {
    const auto* const event = std::ranges::find(event_names, take_until(name, ','));
    if (event == event_names.end()) return std::nullopt;
    order.events.push_back(static_cast<Event>(event - event_names.begin()));
  }
  return order;
}

}  // namespace conclave::sim::orders
