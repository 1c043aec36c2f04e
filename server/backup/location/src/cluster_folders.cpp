#include "cluster_folders.hpp"

#include <algorithm>

#include "conclave/backup/checksummed.hpp"
#include "conclave/backup/file_names.hpp"

namespace conclave::location {

Result<std::vector<std::string>> with_cluster_folders(const std::string& location, const std::string& endpoint,
                                                      const std::atomic<bool>* over) {
  constexpr std::size_t locations_max = 1000;
  const std::string prefix = "cluster-";
  std::vector<std::string> locations{location};
  for (std::size_t i = 0; i < locations.size(); ++i) {
    if (i == locations_max) return fail(Errc::too_large, location + " has too many cluster-ID directories; move old ones away");
    const auto parent = open_location(locations[i], endpoint, over);
    const auto names = parent ? (*parent)->list_folders(prefix) : fail(parent.error());
    if (!names) return fail(names.error());
    for (const std::string& name : *names) {
      if (name.find_first_not_of("0123456789", prefix.size()) != std::string::npos) continue;
      std::string path = locations[i].substr(0, locations[i].find_last_not_of('/') + 1) + "/" + name;
      const auto folder = open_location(path, endpoint, over);
      const auto claims = folder ? (*folder)->list_files(backup::claim_prefix) : fail(folder.error());
      if (!claims) return fail(claims.error());
      // A name that an operator has chosen, such as cluster-2, is not the id of the cluster in the folder.
      const auto has_that_id = [&](const FileInfo& file) {
        const auto claim = backup::parse_claim_name(file.name);
        return claim && name == prefix + to_string(claim->cluster);
      };
      if (std::ranges::any_of(*claims, has_that_id)) locations.push_back(std::move(path));
    }
  }
  return locations;
}

Result<void> add_write_times(Location& store, WriteTimes& times) {
  const auto names = store.list();
  if (!names) return fail(names.error());
  const backup::BackupFiles files(*names);
  for (const backup::SnapshotPartName& snapshot : files.snapshots())
    times = {std::min(times.first, snapshot.end->made), std::max(times.last, snapshot.end->made)};
  for (auto segment = files.segments.rbegin(); segment != files.segments.rend(); ++segment) {
    const auto file = store.get(text_of(*segment));
    if (!file && file.error().code != Errc::key_not_found) return fail(file.error());
    const auto labels = file ? backup::read_end(*file, file->size()) : fail(file.error());
    if (!labels) continue;  // merged meanwhile, or damaged
    times.last = std::max(times.last, static_cast<std::int64_t>(backup::number_in(*labels, "made")));
    break;
  }
  return {};
}

}  // namespace conclave::location
