#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>

#include "conclave/base/bytes.hpp"
#include "conclave/base/result.hpp"

/// Reading backup files. Errors name the file.
namespace conclave::backup {

/// Passes the file to `on_piece` in chunks, and stops at its first error.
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
