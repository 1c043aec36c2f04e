#include "programs.hpp"

#include <algorithm>

namespace conclave::setup {

const Program* find_program(const std::string& name) {
  static const std::vector<Program> programs{
      {.name = "locksmith",
       .users = {{"locksmithd", "locksmith"}},
       .settings_file = "locksmithd",
       .settings = "LOCKSMITHD_CONNECTION=/etc/conclave/tls/locksmithd/connection.toml\n"
                   "LOCKSMITHD_METRICS={listen}:7431\n"},
      {.name = "discovery",
       .users = {{"conclave-discovery-agent", "discovery"}},
       .settings_file = "conclave-discovery",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"
                   "AGENT_FLAGS=--address {host} --metrics {listen}:7492\n"},
      {.name = "balancer",
       .users = {{"conclave-discovery-render", "balancer"}, {"conclave-discovery-dns", "balancer"}},
       .settings_file = "conclave-discovery",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"},
      {.name = "scheduler-agent",
       .users = {{"conclave-scheduler-agent", agent_user}},
       .settings_file = "conclave-scheduler",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"
                   "AGENT_FLAGS=--metrics {listen}:7482\n"},
      {.name = "scheduler",
       .users = {{"conclave-scheduler", "scheduler"},
                 {"conclave-scheduler-agent", agent_user},
                 {"conclave-scheduler-api", "scheduler"}},
       .settings_file = "conclave-scheduler",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"
                   "SCHEDULER_FLAGS=--metrics {listen}:7481\n"
                   "AGENT_FLAGS=--metrics {listen}:7482\n"
                   "API_FLAGS=--require-login\n"}};
  const auto found = std::ranges::find(programs, name, &Program::name);
  return found == programs.end() ? nullptr : &*found;
}

bool is_fleet_user(const std::string& name) {
  return name == agent_user || (name != "scheduler-agent" && find_program(name) != nullptr);
}

}  // namespace conclave::setup
