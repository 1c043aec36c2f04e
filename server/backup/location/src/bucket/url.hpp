#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace conclave::location {

/// Percent-encodes all but the unreserved characters of RFC 3986 and those in `keep`, as Signature Version 4 requires.
[[nodiscard]] std::string url_encode(std::string_view text, std::string_view keep = {});

/// Sorted by name, which is the order in which they are signed.
using QueryParameters = std::map<std::string, std::string>;
[[nodiscard]] std::string encode_query(const QueryParameters& parameters);

/// The host of an http or https URL, as libcurl reads it. Nothing: the text is no such URL, or it has a user name.
[[nodiscard]] std::optional<std::string> host_of_url(const std::string& url);

/// The parts of a URL as a request carries them.
struct RequestTarget {
  std::string host;  ///< with the port, unless that is the scheme's default
  std::string path;
  std::string query;
};
/// Nothing: as for host_of_url().
[[nodiscard]] std::optional<RequestTarget> target_of_url(const std::string& url);

}  // namespace conclave::location
