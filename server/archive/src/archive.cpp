#include "conclave/archive/archive.hpp"

#include <utility>

#include "bucket/bucket_archive.hpp"

namespace conclave::archive {

Result<std::vector<std::string>> Archive::list() {
  auto files = list_files();
  if (!files) return fail(files.error());
  std::vector<std::string> names;
  names.reserve(files->size());
  for (FileInfo& file : *files) names.push_back(std::move(file.name));
  return names;
}

Result<std::unique_ptr<Archive>> open_archive(const std::string& place, const std::string& endpoint,
                                              const std::atomic<bool>* over) {
  if (place.starts_with("s3://")) return in_bucket(place, endpoint, over);
  if (place.empty() || place.find("://") != std::string::npos)
    return fail(Errc::invalid_argument, "'" + place + "' is no directory and no s3://BUCKET/PREFIX");
  return in_directory(place);
}

}  // namespace conclave::archive
