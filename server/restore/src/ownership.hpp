#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <string>

/// A restore usually runs as root, and the member as a user of its own who must be able to open the files.
namespace conclave::restore {

/// Who is to own a data directory that is about to be written, and which of its parents do not exist yet.
class Ownership {
 public:
  /// Call it before anything is created. The owner is that of the nearest existing directory at or above `directory`. Where that is
  /// root, it is the owner of `source`, the data directory of a surviving member, if there is one.
  Ownership(const std::filesystem::path& directory, const std::optional<std::filesystem::path>& source);

  /// Gives the directory, its content and the parents that were created to the owner. If that fails, or if root is left as the
  /// owner, returns advice with the chown command.
  [[nodiscard]] std::optional<std::string> hand_over() const;

 private:
  struct Account {
    ::uid_t user = 0;
    ::gid_t group = 0;
  };
  [[nodiscard]] static Account account_of(const std::filesystem::path& path);

  std::filesystem::path directory_;  // absolute, without links
  std::filesystem::path existing_;   // the nearest one that existed: `directory_` or above
  Account owner_;
};

}  // namespace conclave::restore
