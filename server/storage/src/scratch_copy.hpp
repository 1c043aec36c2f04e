#pragma once

#include <filesystem>
#include <utility>

#include "conclave/base/result.hpp"
#include "file.hpp"

namespace conclave::storage {

/// A stand-in for the data directory of a stopped member, so that recovery code can run without write access to the original.
///
/// It is a private directory under $TMPDIR with copies of the small files that opening modifies (WiredTiger's, MARK, TIMES) and
/// symbolic links to the large ones (log segments, runs, history, values). Code that uses it may remove or rename a link, but must
/// never write to or truncate a linked file. The original stays locked against a start of its member while this object lives.
class ScratchCopy {
 public:
  /// `parent`, unless empty, is used in the place of $TMPDIR. Errors: already_exists (a member has the directory open), io_error.
  [[nodiscard]] static Result<ScratchCopy> of(const std::filesystem::path& original, const std::filesystem::path& parent = {});
  ScratchCopy(ScratchCopy&& other) noexcept
      : original_(std::move(other.original_)), path_(std::exchange(other.path_, {})), lock_(std::move(other.lock_)) {}
  ScratchCopy& operator=(ScratchCopy&&) = delete;
  ~ScratchCopy();

  [[nodiscard]] const std::filesystem::path& path() const { return path_; }
  /// `error` with the original's path wherever it names the copy.
  [[nodiscard]] Error in_terms_of_original(Error error) const;

 private:
  explicit ScratchCopy(std::filesystem::path original) : original_(std::move(original)) {}
  [[nodiscard]] Result<void> lock_original();
  [[nodiscard]] Result<void> fill(const std::filesystem::path& parent);

  std::filesystem::path original_;
  std::filesystem::path path_;
  File lock_;
};

}  // namespace conclave::storage
