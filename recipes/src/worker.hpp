#pragma once

#include <memory>

#include "conclave/client_loop.hpp"
#include "conclave/recipes/work_queue.hpp"

namespace conclave::recipes {

/// WorkQueue::run().
[[nodiscard]] Result<void> run_worker(WorkQueue& queue, const std::shared_ptr<ClientLoop>& loop, const WorkQueue::Handler& handler,
                                      const WorkerOptions& options);

}  // namespace conclave::recipes
