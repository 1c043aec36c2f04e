#include "time_zones.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <optional>

#include "conclave/command_line/zones.hpp"
#include "conclave/program/input.hpp"

namespace conclave::scheduler {
namespace {

constexpr const char* system_zone_file = "/etc/localtime";
constexpr std::size_t zone_file_bytes_max = std::size_t{1} << 20U;

std::filesystem::path zone_database() {
  const char* const directory = std::getenv("TZDIR");
  return directory != nullptr && *directory != '\0' ? directory : "/usr/share/zoneinfo";
}

/// Returns the name without the optional directory "posix", if it is a zone that is the same on every machine.
std::optional<std::string> portable_zone(std::string name) {
  if (const std::string optional = "posix/"; name.starts_with(optional)) name.erase(0, optional.size());
  if (absl::EqualsIgnoreCase(name, "UTC")) return "UTC";
  if (name.ends_with("localtime") || name.ends_with("posixrules") || !command_line::load_zone(name)) return std::nullopt;
  return name;
}

/// Finds the zone of which `file` is a copy, as /etc/localtime is in many containers.
std::optional<std::string> zone_of_copy(const std::filesystem::path& file) {
  std::error_code failed;
  if (!std::filesystem::is_regular_file(file, failed)) return std::nullopt;
  const auto bytes = program::read_input(file.string(), zone_file_bytes_max);
  if (!bytes) return std::nullopt;
  const std::filesystem::path database = zone_database();
  const std::filesystem::recursive_directory_iterator end;
  for (std::filesystem::recursive_directory_iterator entry(database, failed); !failed && entry != end; entry.increment(failed)) {
    std::error_code ignored;
    if (entry->is_symlink(ignored) || entry->file_size(ignored) != bytes->size()) continue;
    const auto other = program::read_input(entry->path().string(), zone_file_bytes_max);
    if (!other || *other != *bytes) continue;
    if (auto name = portable_zone(entry->path().lexically_relative(database).string())) return name;
  }
  return std::nullopt;
}

/// The path below "zoneinfo" is the name of a file of the database.
std::optional<std::string> zone_of_file(const std::filesystem::path& file) {
  std::error_code failed;
  const std::string target = std::filesystem::canonical(file, failed).string();
  const std::string directory = "/zoneinfo/";
  if (const auto at = target.rfind(directory); at != std::string::npos)
    if (auto name = portable_zone(target.substr(at + directory.size()))) return name;
  return zone_of_copy(file);
}

std::optional<std::string> system_zone() {
  std::error_code failed;
  return std::filesystem::exists(system_zone_file, failed) ? zone_of_file(system_zone_file) : "UTC";
}

/// Reads a zone's name or the path of its file, with or without the colon that TZ allows before them.
std::optional<std::string> zone_of_name_or_path(std::string text) {
  if (text.starts_with(':')) text.erase(0, 1);
  if (text == "localtime" || text == system_zone_file) return system_zone();
  return text.starts_with('/') ? zone_of_file(text) : portable_zone(text);
}

/// Reads a POSIX rule with whole hours and no daylight saving time: "JST-9", "<+03>-3". The database has no names for other rules.
std::optional<std::string> zone_of_posix_rule(const std::string& rule) {
  constexpr std::size_t abbreviation_size_min = 3;
  constexpr int hours_max = 24;
  const auto letters = static_cast<std::size_t>(std::ranges::find_if_not(rule, absl::ascii_isalpha) - rule.begin());
  const std::size_t abbreviation = rule.starts_with('<') ? rule.find('>') + 1 : letters;
  std::string offset = rule.substr(abbreviation);
  while (offset.ends_with(":00")) offset.erase(offset.rfind(':'));
  int west = 0;
  if (abbreviation < abbreviation_size_min || !absl::SimpleAtoi(offset, &west) || west < -hours_max || west > hours_max)
    return std::nullopt;
  // Both POSIX and the names in Etc count the hours west of Greenwich.
  return portable_zone(west == 0 ? "UTC" : absl::StrCat("Etc/GMT", west > 0 ? "+" : "", west));
}

/// In summer and in winter.
bool local_clock_shows_utc() {
  constexpr std::time_t half_a_year = std::time_t{182} * 86'400;
  const auto shows_utc = [](std::time_t at) {
    std::tm local{};
    return localtime_r(&at, &local) != nullptr && local.tm_gmtoff == 0;
  };
  const std::time_t now = std::time(nullptr);
  return shows_utc(now) && shows_utc(now + half_a_year);
}

Result<std::string> zone_of_this_machine() {
  const char* const variable = std::getenv("TZ");
  const std::string text = variable == nullptr ? system_zone_file : variable;
  if (text.empty() || text == ":") return "UTC";
  auto name = zone_of_name_or_path(text);
  if (!name) name = zone_of_posix_rule(text.substr(text.starts_with(':') ? 1 : 0));
  // "UTC" needs no zone database, here or on a scheduler's machine. The clock is checked because a host's zone that is mounted
  // over a container's /etc/localtime replaces the file Etc/UTC.
  if (name == "Etc/UTC" || text == "Etc/UTC" || (!name && variable == nullptr)) {
    if (local_clock_shows_utc()) return "UTC";
    name.reset();
  }
  if (name) return *name;
  return fail(Errc::invalid_argument,
              (variable == nullptr ? text : "TZ='" + text + "'") +
                  " matches no name in the time zone database; pass one, such as --time-zone Europe/Berlin");
}

}  // namespace

Result<std::string> schedule_zone(const std::string& flag) {
  if (flag.empty() || flag == "localtime") return zone_of_this_machine();
  // POSIX rules are not read here: "UTC+3" would be three hours behind UTC, which few who type it mean.
  if (auto name = zone_of_name_or_path(flag)) return *name;
  if (const auto zone = command_line::load_zone(flag); !zone)
    return fail(Errc::invalid_argument, "--time-zone: " + zone.error().context);
  return fail(Errc::invalid_argument, "--time-zone: '" + flag + "' is not a known time zone; use a name such as Europe/Berlin");
}

}  // namespace conclave::scheduler
