#include "command_line.hpp"
#include "control_socket.hpp"

namespace conclave::discovery {
namespace {

/// Covers render's --check and --reload commands, and is below systemd's default timeout of 90 s.
constexpr std::chrono::seconds reload_timeout{80};

int run_reload(const std::string& role) {
  if (state_directory().empty()) {
    log_line("reload needs the daemon's CONCLAVE_DISCOVERY_STATE_DIR; under systemd, use `systemctl reload`");
    return exit_usage;
  }
  const std::filesystem::path path = control_socket_path(state_directory(), role);
  const auto response = control_call(path, reload_request, reload_timeout);
  if (response && *response) return exit_ok;
  log_line("reload failed: " + (response ? "no " + role + " listens at " + path.string() : response.error().context));
  return exit_error;
}

}  // namespace

void add_reload(CLI::App& app, Verb& verb) {
  auto* const command = app.add_subcommand("reload", "Make a local daemon read its files again, and fail if it cannot use them");
  command->group("For systemd and locksmithd");
  const auto role = std::make_shared<std::string>();
  command->add_option("daemon", *role, "The daemon to reload")->required()->check(CLI::IsMember({"agent", "render"}));
  command->callback([role, &verb] { verb = [role](const GlobalFlags&) { return run_reload(*role); }; });
}

}  // namespace conclave::discovery
