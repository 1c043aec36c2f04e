#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/location/location.hpp"
#include "http_client.hpp"

/// Reads what S3, STS and credential providers return. Nothing here trusts a body to be what was requested.
namespace conclave::location {

/// Text from another program, made fit for one line of a log: valid UTF-8, no control characters, bounded length.
[[nodiscard]] std::string printable(std::string_view text);
/// " (3 attempts)", or nothing for one.
[[nodiscard]] std::string attempts_text(int attempts);

/// The Code of an error document; empty: the body is none.
[[nodiscard]] std::string error_code_of(const HttpResponse& response);
[[nodiscard]] bool is_transient(const HttpResponse& response);
/// The status, the server's Code and Message, and the bucket's region if the server names it. `region` signed the request.
[[nodiscard]] std::string describe_failure(const HttpResponse& response, const std::string& region);

struct ListPage {
  std::vector<FileInfo> objects;  ///< with their full keys
  bool truncated = false;
  std::string next_token;              ///< empty: the server sent none
  std::string last_key;                ///< where a listing without a token continues
  std::vector<std::string> folders{};  ///< full prefixes that end in a slash
};
/// io_error: the body is no complete ListBucketResult.
[[nodiscard]] Result<ListPage> parse_list_page(std::string_view body);

/// From the response to `action`, which is AssumeRole or AssumeRoleWithWebIdentity. Errors never quote the body.
[[nodiscard]] Result<Credentials> parse_sts_credentials(std::string_view body, const std::string& action);
/// From the output of a credential_process.
[[nodiscard]] Result<Credentials> parse_process_credentials(std::string_view output);
/// From the response of a container's credential endpoint.
[[nodiscard]] Result<Credentials> parse_container_credentials(std::string_view body);

}  // namespace conclave::location
