#include "programs.hpp"

#include <algorithm>

namespace conclave::setup {

const Program* find_program(const std::string& name) {
  static const std::vector<std::string> services{"/conclave/service", "/conclave/gone/conclave/service", "/conclave/drain/"};
  static const std::vector<Program> programs{
      {.name = "locksmith",
       .prefixes = {"/conclave/reboot/", "/conclave/gone/conclave/reboot/"},
       .units = {"locksmithd"},
       .settings_file = "locksmithd",
       .settings = "LOCKSMITHD_CONNECTION=/etc/conclave/tls/locksmithd/connection.toml\n"
                   "LOCKSMITHD_METRICS={listen}:7431\n"},
      {.name = "discovery",
       .prefixes = services,
       .units = {"conclave-discovery-agent"},
       .settings_file = "conclave-discovery",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"
                   "AGENT_FLAGS=--address {host} --metrics {listen}:7492\n"},
      {.name = "balancer",
       .prefixes = services,
       .writes = false,
       .units = {"conclave-discovery-render", "conclave-discovery-dns"},
       .settings_file = "conclave-discovery",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"},
      {.name = "scheduler",
       .prefixes = {"/conclave/scheduler/main/", "/conclave/scheduler-run/main/", "/conclave/gone/conclave/scheduler/main/"},
       .units = {"conclave-scheduler", "conclave-scheduler-agent", "conclave-scheduler-api"},
       .settings_file = "conclave-scheduler",
       .settings = "CONCLAVE_CONNECTION=tls_connection.toml\n"
                   "SCHEDULER_FLAGS=--metrics {listen}:7481\n"
                   "AGENT_FLAGS=--metrics {listen}:7482\n"
                   "API_FLAGS=--require-login\n"}};
  const auto found = std::ranges::find(programs, name, &Program::name);
  return found == programs.end() ? nullptr : &*found;
}

}  // namespace conclave::setup
