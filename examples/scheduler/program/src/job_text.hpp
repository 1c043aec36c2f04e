#pragma once

#include <string>
#include <utility>
#include <vector>

#include "conclave/scheduler/board.hpp"
#include "conclave/scheduler_core/queue.hpp"

/// Jobs as people read them on a terminal. Whatever users wrote is on one line and obeyed by nothing.
namespace conclave::scheduler {

/// Why a job is where it is, on one line.
[[nodiscard]] std::string why_of(const Waiting& waiting, const std::string& name, const Job& job);

using NamedJobs = std::vector<std::pair<std::string, const Job*>>;
/// A table: arrays are one line each unless they are `open`.
[[nodiscard]] std::string table_of(const Picture& picture, const Waiting& waiting, const NamedJobs& jobs, bool open,
                                   std::int64_t now_ms);
/// Everything about a job or an array.
[[nodiscard]] std::string details_of(const Board::Shown& shown, const Waiting& waiting, std::int64_t now_ms);

}  // namespace conclave::scheduler
