#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string_view>

#include "conclave/base/result.hpp"

/// Files that readers see either complete or not at all: they are written under a temporary name and then renamed.
///
///     program::write_atomically("/var/lib/locksmith/journal", text);
///
///     auto file = program::AtomicFile::create(path, {.suffix = ".part", .mode = 0600});
///     file->append(chunk);  // as often as needed
///     file->commit();
namespace conclave::program {

struct FileOptions {
  /// Of the temporary name, which a second writer is refused. Empty or beginning with ".XXXXXX": a unique name, with mode 0600, for
  /// concurrent writers.
  std::string_view suffix = ".new";
  ::mode_t mode = 0644;  ///< before the umask
  bool durable = true;   ///< flush the file before the rename, and the directory after it
};

/// The temporary file is removed unless commit() has renamed it. All errors are io_error, and name the path and the cause.
class AtomicFile {
 public:
  [[nodiscard]] static Result<AtomicFile> create(const std::filesystem::path& path, const FileOptions& options = {});
  AtomicFile(AtomicFile&& other) noexcept;
  AtomicFile& operator=(AtomicFile&& other) noexcept;
  ~AtomicFile();

  [[nodiscard]] Result<void> append(std::string_view bytes);
  /// Discards what was appended.
  [[nodiscard]] Result<void> truncate();
  /// Replaces the file at `path`. Nothing may be appended afterwards.
  [[nodiscard]] Result<void> commit();

  /// For checking the content, or setting owner and mode, before commit().
  [[nodiscard]] const std::filesystem::path& temporary_path() const { return temporary_; }
  [[nodiscard]] int descriptor() const { return descriptor_; }

 private:
  AtomicFile() = default;

  std::filesystem::path path_, temporary_;
  int descriptor_ = -1;
  bool durable_ = true;
};

[[nodiscard]] Result<void> write_atomically(const std::filesystem::path& path, std::string_view bytes,
                                            const FileOptions& options = {});

}  // namespace conclave::program
