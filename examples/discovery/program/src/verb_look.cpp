#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>

#include "command_line.hpp"
#include "conclave/command_line/output.hpp"
#include "conclave/discovery_core/services.hpp"
#include "conclave/recipes/cached_view.hpp"

namespace conclave::discovery {
namespace {

using nlohmann::json;
using recipes::core::ServiceRecord;
using recipes::core::ServiceState;

Result<Services> read_services(const GlobalFlags& flags) {
  auto client = connect(flags, "conclave-discovery");
  if (!client) return fail(client.error());
  recipes::CachedView view(*client, std::string(services_prefix));
  if (const auto ready = view.ready({flags.connection.timeout, {}}); !ready) return fail(ready.error());
  return services_in(*view.snapshot().keys);
}

/// Replaces control characters in untrusted text.
std::string clean(std::string text) {
  for (char& c : text)
    if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) c = '?';
  return text;
}

std::string joined(const std::vector<std::string>& words) {
  std::string all;
  for (const std::string& word : words) all += (all.empty() ? "" : ",") + clean(word);
  return all.empty() ? "-" : all;
}

std::string address_of(const ServiceRecord& record) {
  const bool is_6 = record.address.find(':') != std::string::npos;
  return clean(is_6 ? "[" + record.address + "]" : record.address) + ":" + std::to_string(record.port);
}

void print_json(const json& object) {
  command_line::write_output(object.dump(-1, ' ', false, json::error_handler_t::replace) + "\n");
}

struct Counts {
  std::ptrdiff_t up = 0, draining = 0, unhealthy = 0;
};
Counts counts_of(const Instances& instances) {
  const auto count = [&instances](ServiceState state) {
    return std::count_if(instances.begin(), instances.end(), [state](const auto& one) { return one.second.state == state; });
  };
  return {count(ServiceState::up), count(ServiceState::draining), count(ServiceState::unhealthy)};
}

void print_headings() { std::printf("%-28s %5s %9s %9s\n", "SERVICE", "UP", "DRAINING", "UNHEALTHY"); }
void print_counts(const std::string& name, const Counts& counts) {
  std::printf("%-28s %5td %9td %9td\n", clean(name).c_str(), counts.up, counts.draining, counts.unhealthy);
}

int list(const GlobalFlags& flags) {
  const auto services = read_services(flags);
  if (!services) return report(services.error());
  json all = json::array();
  if (!flags.json) print_headings();
  for (const auto& [name, instances] : *services) {
    const Counts counts = counts_of(instances);
    if (flags.json)
      all.push_back({{"service", name}, {"up", counts.up}, {"draining", counts.draining}, {"unhealthy", counts.unhealthy}});
    else
      print_counts(name, counts);
  }
  if (flags.json) print_json({{"services", all}});
  return exit_ok;
}

struct TopFlags {
  milliseconds every{1000};
  std::uint64_t rounds = 0;
};

/// The height of the terminal; practically unlimited if the output is not a terminal.
std::size_t lines_of_screen() {
  winsize size{};
  const bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0;
  return is_known ? size.ws_row : std::size_t{1'000'000};
}

/// Prints the services with the most unhealthy instances first, and then the failing checks.
void print_top(const Services& services, std::size_t lines) {
  std::vector<std::pair<std::string, Counts>> rows;
  std::vector<std::string> failing;
  Counts all;
  for (const auto& [name, instances] : services) {
    const Counts counts = counts_of(instances);
    rows.emplace_back(name, counts);
    all = {all.up + counts.up, all.draining + counts.draining, all.unhealthy + counts.unhealthy};
    for (const auto& [id, record] : instances)
      if (const auto why = record.meta.find(failing_field); why != record.meta.end())
        failing.push_back(clean(name + " " + id + ": " + why->second));
  }
  std::stable_sort(rows.begin(), rows.end(), [](const auto& left, const auto& right) {
    return std::pair(-left.second.unhealthy, left.second.up) < std::pair(-right.second.unhealthy, right.second.up);
  });
  std::printf("%zu services, instances: %td up, %td draining, %td unhealthy\n\n", services.size(), all.up, all.draining,
              all.unhealthy);
  print_headings();
  constexpr std::size_t other_lines = 6;  // headings, blank lines and the cursor's line
  const std::size_t available = lines > other_lines + 2 ? lines - other_lines : 2;
  const std::size_t failing_shown = std::min(failing.size(), available / 2),
                    shown = std::min(rows.size(), available - failing_shown);
  for (std::size_t i = 0; i < shown; ++i) print_counts(rows[i].first, rows[i].second);
  if (failing_shown > 0) std::printf("\n");
  for (std::size_t i = 0; i < failing_shown; ++i) std::printf("%s\n", failing[i].c_str());
}

int top(const GlobalFlags& flags, const TopFlags& how) {
  auto client = connect(flags, "conclave-discovery");
  if (!client) return report(client.error());
  recipes::CachedView view(*client, std::string(services_prefix));
  if (const auto ready = view.ready({flags.connection.timeout, {}}); !ready) return report(ready.error());
  const bool is_screen = isatty(STDOUT_FILENO) == 1;
  for (std::uint64_t round = 0; how.rounds == 0 || round < how.rounds; ++round) {
    if (round > 0) std::this_thread::sleep_for(how.every);
    if (is_screen) std::printf("\033[H\033[2J");
    print_top(services_in(*view.snapshot().keys), lines_of_screen());
    if (std::fflush(stdout) != 0) return exit_error;  // the reader has closed the pipe
  }
  return exit_ok;
}

/// The current failure, or else the latest one.
std::string failure_of(const ServiceRecord& record) {
  if (const auto failing = record.meta.find(failing_field); failing != record.meta.end()) return clean(failing->second);
  const auto failed = record.meta.find(failed_field);
  return failed == record.meta.end() ? "-" : "none; last: " + clean(failed->second);
}

int show(const GlobalFlags& flags, const std::string& service) {
  const auto services = read_services(flags);
  if (!services) return report(services.error());
  const auto found = services->find(service);
  if (found == services->end())
    return report(Error{Errc::key_not_found, "there is no service '" + service + "'; see `conclave-discovery ls`"});
  if (flags.json) {
    json all = json::array();
    for (const auto& [id, record] : found->second) {
      json one = json::parse(recipes::core::to_json(record), nullptr, false);
      one["id"] = id;
      one["state"] = name_of(record.state);
      all.push_back(std::move(one));
    }
    print_json({{"service", service}, {"instances", all}});
    return exit_ok;
  }
  std::printf("%-24s %-24s %-9s %6s %-16s %s\n", "INSTANCE", "ADDRESS", "STATE", "WEIGHT", "TAGS", "FAILING");
  for (const auto& [id, record] : found->second) {
    std::printf("%-24s %-24s %-9s %6llu %-16s %s\n", clean(id).c_str(), address_of(record).c_str(),
                std::string(name_of(record.state)).c_str(), static_cast<unsigned long long>(record.weight),
                joined(record.tags).c_str(), failure_of(record).c_str());
  }
  return exit_ok;
}

}  // namespace

void add_listing(CLI::App& app, Verb& verb) {
  app.add_subcommand("ls", "List services with their numbers of up, draining and unhealthy instances")
      ->group("Operators")
      ->callback([&verb] { verb = list; });
  auto* const watching = app.add_subcommand("top", "Show a live view of services and failing checks")->group("Operators");
  const auto how = std::make_shared<TopFlags>();
  command_line::add_duration(*watching, "--every", how->every, "Refresh interval");
  watching->add_option("--rounds", how->rounds, "Exit after this many refreshes (default: run until interrupted)");
  watching->callback([how, &verb] { verb = [how](const GlobalFlags& flags) { return top(flags, *how); }; });
  auto* const command = app.add_subcommand("show", "List the instances of a service and their failing checks")->group("Operators");
  command->footer("Examples:\n  conclave-discovery show web\n  conclave-discovery --json show web");
  const auto service = std::make_shared<std::string>();
  command->add_option("service", *service, "Name of the service")->required();
  command->callback([service, &verb] { verb = [service](const GlobalFlags& flags) { return show(flags, *service); }; });
}

}  // namespace conclave::discovery
