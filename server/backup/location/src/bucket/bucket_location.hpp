#pragma once

#include <string>

#include "conclave/base/result.hpp"

namespace conclave::location {

struct BucketLocation {
  std::string bucket;
  std::string prefix;          ///< empty, or ends with a slash; without empty segments
  std::string literal_prefix;  ///< as it was written, with a slash at the end; differs from `prefix` only by repeated slashes
};

/// `s3_url` starts with s3://. invalid_argument: the bucket or the prefix cannot be used.
[[nodiscard]] Result<BucketLocation> parse_bucket_location(const std::string& s3_url);

/// The URL to which an encoded key is appended. `endpoint` is empty for AWS.
[[nodiscard]] std::string bucket_url(const std::string& bucket, const std::string& endpoint, const std::string& region);

}  // namespace conclave::location
