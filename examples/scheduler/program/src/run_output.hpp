#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "conclave/scheduler_core/log_tail.hpp"

/// The output of a run on its agent's disk: all of it up to a limit; beyond that the first half of the limit and the newest half.
namespace conclave::scheduler {

inline constexpr std::uint64_t output_limit_default = std::uint64_t{64} << 20U;
/// The store keeps this much of the output's beginning and of its end, in case the agent is lost.
inline constexpr std::size_t output_excerpt_bytes = 4096;

/// Writes a run's output. After a write error it still counts the bytes and keeps the two excerpts.
class OutputFile {
 public:
  OutputFile(const std::filesystem::path& path, std::uint64_t limit);
  ~OutputFile();
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  void add(std::string_view bytes);
  /// Puts the two excerpts and the size into a record.
  void fill(RunRecord& record) const;

 private:
  void write_at(std::uint64_t at, std::string_view bytes);
  int file_;
  int ring_ = -1;  ///< a file with the total size, once the output has exceeded its limit
  std::filesystem::path path_;
  std::uint64_t half_;
  std::uint64_t total_ = 0;
  std::string head_;
  std::string end_;
};

/// Reads at most `most` bytes at offset `from`, or at the next stored offset if those were overwritten. Empty at the end.
[[nodiscard]] OutputPiece read_output(const std::filesystem::path& path, std::uint64_t from, std::size_t most);
/// Like OutputFile::fill(), for the output of a run that another process is still writing.
void read_excerpts(const std::filesystem::path& path, RunRecord& record);

}  // namespace conclave::scheduler
