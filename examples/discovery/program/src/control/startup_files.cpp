#include "startup_files.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <fstream>
#include <set>
#include <utility>

#include "conclave/command_line/parse.hpp"
#include "conclave/program/input.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t tls_file_bytes_max = std::size_t{1} << 20U;  // systemd's limit for credentials

/// The three daemons share one file.
bool is_setting_of(const std::string& role, absl::string_view line) {
  absl::ConsumePrefix(&line, "export ");
  if (line.empty() || line.front() == '#' || line.front() == ';') return false;
  for (const char* const other : {"agent", "dns", "render"})
    if (role != other && absl::StartsWith(line, absl::AsciiStrToUpper(other) + "_FLAGS=")) return false;
  return true;
}

}  // namespace

StartupFiles::StartupFiles(std::string role, Paths paths)
    : role_(std::move(role)), paths_(std::move(paths)), settings_(read_settings()) {}

StartupFiles StartupFiles::of_process(std::string role, std::string environment_file) {
  return {std::move(role), {std::move(environment_file), command_line::process_environment("CREDENTIALS_DIRECTORY").value_or("")}};
}

Result<void> StartupFiles::check_unchanged() const {
  const std::string changed = read_settings() != settings_ ? paths_.environment_file : changed_tls_file().string();
  if (changed.empty()) return {};
  return fail(Errc::io_error,
              changed + " has changed, and takes effect only with `systemctl restart conclave-discovery-" + role_ + "`");
}

std::vector<std::string> StartupFiles::read_settings() const {
  std::vector<std::string> settings;
  std::ifstream file(paths_.environment_file);
  for (std::string line; std::getline(file, line);) {
    absl::StripAsciiWhitespace(&line);
    if (is_setting_of(role_, line)) settings.push_back(line);
  }
  return settings;
}

std::filesystem::path StartupFiles::changed_tls_file() const {
  if (paths_.credentials.empty()) return {};
  std::set<std::string> compared;
  // A unit that was migrated from earlier packages still gets some files from the shared directory.
  for (const std::filesystem::path& directory : {paths_.tls / paths_.credentials.stem(), paths_.tls}) {
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator it(directory, error), end; !error && it != end; it.increment(error)) {
      std::string name = "tls_" + it->path().lexically_relative(directory).string();
      std::ranges::replace(name, '/', '_');
      const auto copy = program::read_input(paths_.credentials / name, tls_file_bytes_max);
      if (!copy || !compared.insert(name).second) continue;
      const auto source = program::read_input(it->path(), tls_file_bytes_max);
      if (!source || *source != *copy) return it->path();
    }
  }
  return {};
}

}  // namespace conclave::discovery
