#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

namespace conclave::location {

struct FileInfo {
  std::string name;
  std::uint64_t bytes = 0;
  std::string version{};  ///< opaque; changes when the file is written again. Empty if the server sends none
  bool operator==(const FileInfo& other) const { return name == other.name && bytes == other.bytes; }
};

/// The storage of a continuous backup: a flat set of named files, none larger than some mebibytes. Calls block, and one thread at a
/// time makes them. Errors name the file and say what the system or the server said. A bucket has already retried what is
/// transient, so a failing call can take about 6 s, and 20 s if the server hangs. A directory that hangs fails a listing after 5 s
/// and other calls after 30 s, unless the location was opened with `over`.
class Location {
 public:
  virtual ~Location() = default;
  /// The files whose names start with `prefix` and sort after `after`, in ascending byte order. A bucket takes one request for each
  /// 1,000 files returned. A directory that does not exist yet has no files.
  [[nodiscard]] virtual Result<std::vector<FileInfo>> list_files(std::string_view prefix = {}, std::string_view after = {}) = 0;
  /// The names of the subdirectories that start with `prefix`, ascending.
  [[nodiscard]] virtual Result<std::vector<std::string>> list_folders(std::string_view prefix) = 0;
  /// The names of all files, ascending.
  [[nodiscard]] Result<std::vector<std::string>> list();
  /// Creates or replaces the file atomically. After an error either version may be stored. A
  /// bucket waits until a second has passed since the last put of the same name.
  [[nodiscard]] virtual Result<void> put(const std::string& name, ByteView bytes) = 0;
  /// key_not_found: there is no such file.
  [[nodiscard]] virtual Result<std::string> get(const std::string& name) = 0;
  /// A missing file is not an error.
  [[nodiscard]] virtual Result<void> remove(const std::string& name) = 0;
  /// For messages.
  [[nodiscard]] virtual const std::string& location() const = 0;
};

/// `location` is a directory, or s3://BUCKET/PREFIX: then `endpoint` is the URL of the server, empty for AWS's settings.
/// invalid_argument: it is neither. Requests under way end with shutting_down soon after `over`, which outlives the location, if
/// there is one.
[[nodiscard]] Result<std::unique_ptr<Location>> open_location(const std::string& location, const std::string& endpoint,
                                                              const std::atomic<bool>* over = nullptr);

/// The directory is created with the first file.
[[nodiscard]] std::unique_ptr<Location> in_directory(const std::string& path);
/// open_location() for a `location` that starts with s3://. It sends no request.
[[nodiscard]] Result<std::unique_ptr<Location>> in_bucket(const std::string& location, const std::string& endpoint,
                                                          const std::atomic<bool>* over);

}  // namespace conclave::location
