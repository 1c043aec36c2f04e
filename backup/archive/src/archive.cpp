#include "conclave/archive/archive.hpp"

#include <utility>

namespace conclave::archive {

Result<std::vector<std::string>> Archive::list() {
  auto files = list_files();
  if (!files) return fail(files.error());
  std::vector<std::string> names;
  names.reserve(files->size());
  for (FileInfo& file : *files) names.push_back(std::move(file.name));
  return names;
}

}  // namespace conclave::archive
