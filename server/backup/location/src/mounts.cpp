#include "conclave/location/mounts.hpp"
#include "conclave/location/share_call.hpp"

#include <mntent.h>

#include <algorithm>
#include <filesystem>
#include <vector>

namespace conclave::location {
namespace {

/// Holds a line of a mount table; the options of an overlay mount can take a page.
constexpr int mount_line_bytes = 64 << 10;

std::vector<std::filesystem::path> mount_points_in(const std::string& table) {
  std::vector<std::filesystem::path> points;
  FILE* const file = ::setmntent(table.c_str(), "re");
  if (file == nullptr) return points;
  std::vector<char> line(mount_line_bytes);
  for (::mntent entry{}; ::getmntent_r(file, &entry, line.data(), mount_line_bytes) != nullptr;) {
    const std::filesystem::path point = std::filesystem::path(entry.mnt_dir).lexically_normal();
    if (point.is_absolute()) points.push_back(point.has_filename() ? point : point.parent_path());
  }
  ::endmntent(file);
  return points;
}

bool is_at_or_below(const std::filesystem::path& path, const std::filesystem::path& directory) {
  return std::mismatch(directory.begin(), directory.end(), path.begin(), path.end()).first == directory.end();
}

std::filesystem::path without_links(const std::filesystem::path& path) {
  std::error_code failed;
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(path, failed);
  return failed ? path : resolved;
}

}  // namespace

std::string unmounted_share_of(const std::string& location, const MountTables& tables) {
  if (location.empty() || location.find("://") != std::string::npos) return {};
  std::error_code failed;
  const std::filesystem::path written = std::filesystem::absolute(location, failed).lexically_normal();
  const std::vector<std::filesystem::path> mounted = mount_points_in(tables.mounted);
  if (failed || mounted.empty()) return {};
  const std::filesystem::path directory = without_links(written);
  for (const std::filesystem::path& declared : mount_points_in(tables.declared)) {
    // Other mount points are not resolved, because any of them may be a share that hangs.
    if (!declared.has_relative_path() || (!is_at_or_below(written, declared) && !is_at_or_below(directory, declared))) continue;
    const std::filesystem::path share = without_links(declared);
    const auto holds_directory = [&](const std::filesystem::path& point) {
      return point == share || (is_at_or_below(point, share) && is_at_or_below(directory, point));
    };
    if (std::ranges::none_of(mounted, holds_directory)) return declared.string();
  }
  return {};
}

std::string why_unmounted(const std::string& location) {
  if (location.find("://") != std::string::npos) return {};
  const auto why = call_share({location}, [location](ShareProgress&) -> Result<std::string> {
    if (const std::string share = unmounted_share_of(location); !share.empty())
      return share + " is in /etc/fstab but not mounted; mount it, or correct --backup-to";
    std::error_code failed;
    const auto directory = std::filesystem::absolute(location.substr(0, location.find_last_not_of('/') + 1), failed);
    if (std::filesystem::exists(directory.parent_path(), failed) || failed) return std::string();
    return std::string("its parent directory is missing; mount or create it, or correct --backup-to");
  });
  return why ? *why : why.error().context;
}

}  // namespace conclave::location
