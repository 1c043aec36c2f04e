#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/scheduler_core/log_tail.hpp"

/// File requests to an agent go through the store, so that clients need no connection to agents. A client puts its request under
/// Keys::asks(), on its own lease. The agent deletes the request and puts the response at Keys::answer().
namespace conclave::scheduler {

struct FileRequest {
  std::string job;
  std::uint64_t epoch = 0;
  std::string file;  ///< relative to the job's working directory; empty: the job's output
  std::uint64_t from = 0;
  std::uint64_t most = 0;  ///< the most bytes to return
  bool operator==(const FileRequest&) const = default;
};
/// The largest chunk of a file in one response.
inline constexpr std::uint64_t file_chunk_bytes_max = std::uint64_t{512} << 10U;

[[nodiscard]] std::string to_json(const FileRequest& request);
[[nodiscard]] std::optional<FileRequest> file_request_from_json(std::string_view text);

/// A response is one line of JSON, followed by the raw bytes.
[[nodiscard]] std::string encode_file_response(const Result<OutputPiece>& response);
[[nodiscard]] Result<OutputPiece> decode_file_response(std::string_view text);

}  // namespace conclave::scheduler
