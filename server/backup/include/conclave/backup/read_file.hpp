#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

/// Files of a backup, with errors that name them.
namespace conclave::backup {

/// A file that gets its name when it is whole and on the disk: until then it is NAME.part, readable by its owner alone. What is not
/// finished is removed.
class WholeFile {
 public:
  /// An unfinished file of an earlier try is begun again.
  [[nodiscard]] static Result<WholeFile> begin(const std::filesystem::path& path);
  WholeFile(WholeFile&& other) noexcept;
  WholeFile& operator=(WholeFile&& other) noexcept;
  ~WholeFile();

  [[nodiscard]] Result<void> append(ByteView bytes);
  [[nodiscard]] Result<void> finish();
  /// Begins again with nothing in it.
  [[nodiscard]] Result<void> restart();

 private:
  WholeFile(std::filesystem::path path, int fd) : path_(std::move(path)), fd_(fd) {}
  [[nodiscard]] std::filesystem::path part() const;

  std::filesystem::path path_;
  int fd_ = -1;
};

/// Hands the file on in pieces; ends with what `on_piece` gives, if that is an error.
[[nodiscard]] Result<void> read_pieces(const std::filesystem::path& path, const std::function<Result<void>(ByteView)>& on_piece);
/// At most the first `count` bytes. Unlike the other readers it also takes a pipe, and waits for its writer.
[[nodiscard]] Result<std::string> read_start(const std::filesystem::path& path, std::size_t count);
/// At most the last `count` bytes, and the size of the file.
struct FileTail {
  std::string bytes;
  std::uint64_t size = 0;
};
[[nodiscard]] Result<FileTail> read_tail(const std::filesystem::path& path, std::size_t count);

}  // namespace conclave::backup
