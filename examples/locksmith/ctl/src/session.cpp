#include "session.hpp"

#include <pwd.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>

#include "conclave/command_line/zones.hpp"
#include "conclave/locksmith_core/duration_text.hpp"
#include "conclave/command_line/text.hpp"
#include "conclave/program/process.hpp"
#include "json_text.hpp"
#include "polling.hpp"

namespace conclave::locksmith::ctl {
namespace {

std::string environment(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? std::string() : std::string(value);
}

std::size_t terminal_width() {
  const std::string columns = environment("COLUMNS");
  const bool number = !columns.empty() && columns.size() < 5 && columns.find_first_not_of("0123456789") == std::string::npos;
  if (number && std::stoul(columns) > 0) return std::stoul(columns);
  winsize size{};
  return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

bool has_unicode() {
  for (const char* const name : {"LC_ALL", "LC_CTYPE", "LANG"}) {
    std::string value = environment(name);
    if (value.empty()) continue;
    std::transform(value.begin(), value.end(), value.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    return value.find("utf-8") != std::string::npos || value.find("utf8") != std::string::npos;
  }
  return false;
}

terminal::Look look_of_output() {
  if (isatty(STDOUT_FILENO) == 0) return {};
  const std::string terminal = environment("TERM");
  return {terminal_width(), environment("NO_COLOR").empty() && !terminal.empty() && terminal != "dumb", has_unicode()};
}

}  // namespace

Result<Session> Session::open(GlobalFlags flags) {
  auto options = program::client_options(flags.connection, "locksmithctl");
  if (!options) return fail(std::move(options.error()));
  const milliseconds timeout = flags.connection.timeout;
  if (timeout.count() == 0) return fail(Errc::invalid_argument, "--timeout: must be greater than 0");
  if (flags.group.empty()) flags.group = default_group;
  if (flags.debug)
    complain("debug: group " + flags.group + ", endpoints " + CLI::detail::join(options->endpoints, " ") + ", timeout " +
             duration_text(timeout));
  auto client = Client::open(std::move(*options));
  if (!client) return fail(std::move(client.error()));
  return Session(std::move(flags), timeout, std::move(*client), look_of_output());
}

Result<Claim> Session::self() const {
  Claim claim;
  claim.host = program::host_name("unknown");
  if (flags_.machine.empty() || flags_.boot.empty()) {
    auto read = this_machine();
    if (read) claim = std::move(*read);
    if (!read && flags_.machine.empty()) return fail(std::move(read.error()));
  }
  if (!flags_.machine.empty()) claim.machine = flags_.machine;
  if (!flags_.boot.empty()) claim.boot = flags_.boot;
  if (!can_be_machine(claim.machine)) return fail(Errc::invalid_argument, "a machine id must be valid text of 1 to 1024 bytes");
  return claim;
}

std::string Session::by() const {
  std::string user = environment("SUDO_USER");
  if (user.empty())
    if (const passwd* const entry = getpwuid(getuid()); entry != nullptr) user = entry->pw_name;
  return (user.empty() ? std::to_string(getuid()) : user) + "@" + program::host_name("unknown");
}

report::Viewer Session::viewer(const Policy& policy) const {
  report::Viewer viewer;
  viewer.now = wall_now();
  if (const auto claim = self()) viewer.machine = claim->machine;
  if (policy.windows.empty()) return viewer;
  auto zone = command_line::load_zone(policy.zone);
  if (zone)
    viewer.zone = std::move(*zone);
  else
    complain("time zone " + policy.zone + " is not installed on this machine; showing windows in UTC");
  return viewer;
}

void print(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

void print_json(const report::Json& body) { print(report::document(body)); }

void complain(const std::string& text) { program::print_error("locksmithctl", terminal::clean(text)); }

int report_error(const Error& error) {
  program::report("locksmithctl", {error.code, terminal::clean(error.context)}, "(unknown)");
  return error.code == Errc::invalid_argument || error.code == Errc::malformed || error.code == Errc::unsupported ? exit_usage
                                                                                                                  : exit_error;
}

int usage_error(const std::string& text) {
  complain(text);
  return exit_usage;
}

int refuse(const std::string& text) {
  complain(text);
  return exit_refused;
}

std::string name_of_input(const std::string& path) { return path.empty() || path == "-" ? "standard input" : path; }

Result<std::string> read_json(const std::string& path, std::size_t bytes_max) {
  const bool standard = path.empty() || path == "-";
  std::ifstream file;
  if (!standard) file.open(path, std::ios::binary);
  std::istream& input = standard ? std::cin : file;
  if (!input) return fail(Errc::io_error, "cannot read " + path);
  std::string text(bytes_max + 1, '\0');
  input.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (input.bad()) return fail(Errc::io_error, "cannot read " + name_of_input(path));
  text.resize(static_cast<std::size_t>(input.gcount()));
  if (text.size() > bytes_max) return fail(Errc::malformed, "the input is larger than " + std::to_string(bytes_max) + " bytes");
  return read_json_text(text, name_of_input(path));
}

}  // namespace conclave::locksmith::ctl
