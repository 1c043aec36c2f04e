#include "signature.hpp"

#include <absl/strings/ascii.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>
#include <map>

#include "aws_responses.hpp"
#include "conclave/base/assert.hpp"
#include "conclave/base/format.hpp"
#include "conclave/base/hex.hpp"
#include "url.hpp"

namespace conclave::location {
namespace {

/// By lower-case name, which is the order in which they are signed.
using CanonicalHeaders = std::map<std::string, std::string>;

std::string sha256_hex(ByteView bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  const int done = EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha256(), nullptr);
  CONCLAVE_ASSERT(done == 1);
  return to_hex(std::string(digest.begin(), digest.end()));
}

std::string hmac_sha256(ByteView key, ByteView text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  const auto* const done = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
                                reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), nullptr);
  CONCLAVE_ASSERT(done != nullptr);
  return {digest.begin(), digest.end()};
}

CanonicalHeaders canonical_headers(const std::vector<std::string>& headers) {
  CanonicalHeaders canonical;
  for (const std::string& header : headers) {
    const std::size_t colon = header.find(':');
    CONCLAVE_ASSERT(colon != std::string::npos);
    std::string value = header.substr(colon + 1);
    absl::RemoveExtraAsciiWhitespace(&value);
    const bool is_unique = canonical.emplace(absl::AsciiStrToLower(header.substr(0, colon)), std::move(value)).second;
    CONCLAVE_ASSERT(is_unique);
  }
  return canonical;
}

std::string authorization(const Signing& signing, const std::string& time, const std::string& header_names,
                          const std::string& canonical_request) {
  const std::string day = time.substr(0, time.find('T'));
  const std::string scope = day + "/" + signing.region + "/" + signing.service + "/aws4_request";
  std::string key = "AWS4" + signing.credentials.secret;
  for (const std::string& part : {day, signing.region, signing.service, std::string("aws4_request")}) key = hmac_sha256(key, part);
  const std::string signature = hmac_sha256(key, "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + sha256_hex(canonical_request));
  return "AWS4-HMAC-SHA256 Credential=" + signing.credentials.key_id + "/" + scope + ", SignedHeaders=" + header_names +
         ", Signature=" + to_hex(signature);
}

}  // namespace

Result<std::vector<std::string>> signed_headers(const HttpRequest& request, ByteView body,
                                                std::chrono::system_clock::time_point now) {
  CONCLAVE_ASSERT(request.signing.has_value());
  const Signing& signing = *request.signing;
  const auto target = target_of_url(request.url);
  if (!target) return fail(Errc::io_error, "'" + printable(request.url) + "' is not a valid URL");
  const std::string time = format_utc("{:%Y%m%dT%H%M%SZ}", std::chrono::floor<std::chrono::seconds>(now));
  const std::string body_hash = sha256_hex(body);

  std::vector<std::string> headers = request.headers;
  headers.push_back("Host: " + target->host);  // replaces libcurl's own, so that the server gets what was signed
  headers.push_back("X-Amz-Date: " + time);
  if (signing.service == "s3") headers.push_back("x-amz-content-sha256: " + body_hash);
  if (!signing.credentials.session_token.empty()) headers.push_back("x-amz-security-token: " + signing.credentials.session_token);

  std::string canonical = request.method + "\n" + target->path + "\n" + target->query + "\n";
  std::string names;
  for (const auto& [name, value] : canonical_headers(headers)) {
    canonical.append(name).append(":").append(value).append("\n");
    names.append(names.empty() ? "" : ";").append(name);
  }
  headers.push_back("Authorization: " + authorization(signing, time, names, canonical + "\n" + names + "\n" + body_hash));
  return headers;
}

}  // namespace conclave::location
