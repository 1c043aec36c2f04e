#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/scheduler_core/log_tail.hpp"

/// How an agent is asked for what its runs wrote: somebody puts a question under Keys::asks(), on a lease of its own, and the agent
/// puts the answer at Keys::answer() in the place of the question. So nobody needs a way to the agent but through the store.
namespace conclave::scheduler {

struct FileAsk {
  std::string job;
  std::uint64_t epoch = 0;
  std::string file;  ///< named from where the job ran; empty: its output
  std::uint64_t from = 0;
  std::uint64_t most = 0;  ///< bytes of the answer
  bool operator==(const FileAsk&) const = default;
};
/// What an answer has at most.
inline constexpr std::uint64_t answer_bytes_max = std::uint64_t{512} << 10U;

[[nodiscard]] std::string to_json(const FileAsk& ask);
[[nodiscard]] std::optional<FileAsk> ask_from_json(std::string_view text);

/// A line of JSON, and then the bytes as they are.
[[nodiscard]] std::string answer_text(const Result<OutputPiece>& answer);
[[nodiscard]] Result<OutputPiece> answer_from(std::string_view text);

}  // namespace conclave::scheduler
