#include "bucket_location.hpp"

#include <algorithm>

#include "aws_config.hpp"
#include "aws_responses.hpp"
#include "conclave/base/text.hpp"
#include "url.hpp"

namespace conclave::location {
namespace {

/// Wider than AWS's rule of today: old buckets have capitals and underscores, and Ceph writes TENANT:BUCKET.
bool is_bucket_name(const std::string& name) {
  return name.find_first_not_of('.') != std::string::npos && is_alphanumeric_or(name, ".-_:");
}

/// XML cannot carry anything else in a listing.
bool is_plain_utf8(std::string_view text) {
  return is_utf8(text) && std::ranges::none_of(text, [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; });
}

}  // namespace

Result<BucketLocation> parse_bucket_location(const std::string& s3_url) {
  const auto refuse = [&](const std::string& why) { return fail(Errc::invalid_argument, "'" + printable(s3_url) + "' " + why); };
  const std::string path = s3_url.substr(std::string_view("s3://").size());
  const std::size_t slash = std::min(path.find('/'), path.size());
  BucketLocation location{path.substr(0, slash), {}, path.substr(std::min(slash + 1, path.size()))};
  if (location.bucket.empty()) return refuse("names no bucket");
  if (!is_bucket_name(location.bucket)) return refuse("has an invalid bucket name; use letters, digits, dots and hyphens");

  std::string& literal = location.literal_prefix;
  if (!is_plain_utf8(literal)) return refuse("has a prefix with a control character or invalid UTF-8");
  if (!literal.empty() && !literal.ends_with('/')) literal += '/';
  for (std::size_t at = 0; at < literal.size(); at = literal.find('/', at) + 1) {
    const std::string segment = literal.substr(at, literal.find('/', at) - at);
    // HTTP clients and proxies resolve these in the path of an object, but not in the prefix of a listing.
    if (segment == "." || segment == "..") return refuse("has '" + segment + "' in its prefix; write the prefix without it");
    if (!segment.empty()) location.prefix += segment + "/";
  }
  return location;
}

std::string bucket_url(const std::string& bucket, const std::string& endpoint, const std::string& region) {
  if (!endpoint.empty()) return endpoint + "/" + url_encode(bucket) + "/";
  // AWS's wildcard certificate covers one DNS label, so any other name has to go into the path.
  const bool is_label = bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
  const std::string host = aws_host("s3", region);
  return is_label ? "https://" + bucket + "." + host + "/" : "https://" + host + "/" + url_encode(bucket) + "/";
}

}  // namespace conclave::location
