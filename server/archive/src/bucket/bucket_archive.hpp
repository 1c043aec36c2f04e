#pragma once

#include <memory>
#include <string>

#include "conclave/archive/archive.hpp"

namespace conclave::archive {

/// open_archive() for a `place` that starts with s3://. It sends no request.
[[nodiscard]] Result<std::unique_ptr<Archive>> in_bucket(const std::string& place, const std::string& endpoint,
                                                         const std::atomic<bool>* over);

}  // namespace conclave::archive
