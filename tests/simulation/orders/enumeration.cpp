#include "orders/enumeration.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <sstream>

#include "conclave/base/assert.hpp"

namespace conclave::sim::orders {
namespace {

constexpr int status_recorded = 3;
constexpr std::size_t failure_bytes_max = 600;

}  // namespace

Enumeration::Enumeration(const RunSettings& settings) : settings_(settings), outcomes_(std::tmpfile(), std::fclose) {
  CONCLAVE_ASSERT(outcomes_ != nullptr);
}

void Enumeration::run(const Order& order, const Bounds& bounds) {
  in_child(order, [&] {
    OrderRun run(order, settings_);
    for (const Event event : order.events)
      require(run.can_apply(event) && run.apply(event), [&] { return "an event does not apply: " + name_of(event); });
    extend(run, order, bounds);
  });
}

void Enumeration::extend(OrderRun& run, const Order& order, const Bounds& bounds) {
  const auto finish = [&] {
    run.finish();
    record(order, "");
  };
  if (order.events.size() >= bounds.depth) return finish();
  if (!in_child(order, finish)) return;
  const bool allows_variant = std::cmp_less(std::ranges::count_if(order.events, is_variant), bounds.variants);
  for (std::size_t number = 0; number < event_names.size(); ++number) {
    const auto event = static_cast<Event>(number);
    if (!run.can_apply(event) || (is_variant(event) && !allows_variant)) continue;
    Order longer = order;
    longer.events.push_back(event);
    in_child(longer, [&] {
      if (run.apply(event)) extend(run, longer, bounds);
    });
  }
}

bool Enumeration::in_child(const Order& order, const std::function<void()>& work) {
  const pid_t child = fork();
  CONCLAVE_ASSERT(child >= 0);
  if (child == 0) {
    try {
      work();
    } catch (const Violation& broken) {
      record(order, broken.what());
      _exit(status_recorded);
    }
    _exit(0);
  }
  int status = 0;
  const pid_t ended = waitpid(child, &status, 0);
  CONCLAVE_ASSERT(ended == child);
  if (status != 0 && !(WIFEXITED(status) && WEXITSTATUS(status) == status_recorded))
    record(order, "the process crashes: wait status " + std::to_string(status));
  return status == 0;
}

void Enumeration::record(const Order& order, std::string failure) {
  std::ranges::replace(failure, '\n', ' ');
  const int written = dprintf(fileno(outcomes_.get()), "%zu %s %s\n", order.events.size(), name_of(order).c_str(),
                              failure.substr(0, failure_bytes_max).c_str());
  CONCLAVE_ASSERT(written > 0);
}

bool Enumeration::print_summary(std::size_t examples_max) const {
  std::map<std::size_t, std::size_t> counts;
  std::map<std::string, std::multimap<std::size_t, std::string>> failures;
  std::rewind(outcomes_.get());
  for (std::array<char, 4096> line{}; std::fgets(line.data(), line.size(), outcomes_.get()) != nullptr;) {
    std::istringstream fields(std::string(line.data(), std::strcspn(line.data(), "\n")));
    std::size_t length = 0;
    std::string name, rule, details;
    fields >> length >> name >> std::ws;
    std::getline(std::getline(fields, rule, ':'), details);
    ++counts[length];
    if (!rule.empty()) failures[rule].emplace(length, name + " " + details);
  }
  for (const auto& [rule, orders] : failures) {
    std::printf("FAILED in %zu orders: %s\n", orders.size(), rule.c_str());
    std::size_t shown = 0;
    for (const auto& order : orders)
      if (shown++ < examples_max) std::printf("  %s\n", order.second.c_str());
  }
  for (const auto& [length, count] : counts) std::printf("ran %zu orders of %zu events\n", count, length);
  return failures.empty() && !counts.empty();
}

}  // namespace conclave::sim::orders
