#include "aws_responses.hpp"

#include <absl/time/time.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <pugixml.hpp>

#include "conclave/base/parse_number.hpp"
#include "conclave/base/text.hpp"
#include "conclave/json/parse.hpp"

namespace conclave::location {
namespace {

struct ErrorDocument {
  std::string code;
  std::string message;
  std::string region;
};

ErrorDocument parse_error_document(std::string_view body) {
  pugi::xml_document document;
  if (!document.load_buffer(body.data(), body.size())) return {};
  pugi::xml_node error = document.child("Error");
  if (!error) error = document.child("ErrorResponse").child("Error");  // STS
  return {error.child_value("Code"), error.child_value("Message"), error.child_value("Region")};
}

Unexpected not_a_listing(const std::string& why) {
  return fail(Errc::io_error, "the response is not a complete S3 listing (" + why + "); check that the endpoint is an S3 API");
}

Result<Credentials> make_credentials(Credentials credentials, const std::string& expiration) {
  if (credentials.key_id.empty()) return fail(Errc::unauthenticated, "the result has no AccessKeyId");
  if (credentials.secret.empty()) return fail(Errc::unauthenticated, "the result has no SecretAccessKey");
  if (expiration.empty()) return credentials;
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, expiration, &time, nullptr) &&
      !absl::ParseTime("%Y-%m-%d %H:%M:%E*S%Ez", expiration, &time, nullptr) &&
      !absl::ParseTime("%Y-%m-%dT%H:%M:%E*S", expiration, &time, nullptr))
    return fail(Errc::unauthenticated, "the Expiration '" + printable(expiration) + "' is not an RFC 3339 time");
  credentials.expires = absl::ToChronoTime(time);
  return credentials;
}

std::string string_field(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) return {};
  return found->is_string() ? found->get<std::string>() : found->dump();
}

Result<Credentials> json_credentials(const nlohmann::json& object, const char* token_name) {
  return make_credentials(
      {string_field(object, "AccessKeyId"), string_field(object, "SecretAccessKey"), string_field(object, token_name), {}},
      string_field(object, "Expiration"));
}

}  // namespace

std::string printable(std::string_view text) {
  constexpr std::size_t bytes_max = 400;
  std::string line;
  while (!text.empty() && line.size() < bytes_max) {
    const Utf8Character character = first_character(text);
    const bool is_blank = character.point <= U' ' || (character.point >= 0x7f && character.point <= 0x9f);
    if (!character.valid)
      line += '?';
    else if (!is_blank)
      line += text.substr(0, character.bytes);
    else if (!line.empty() && line.back() != ' ')
      line += ' ';
    text.remove_prefix(character.bytes);
  }
  if (line.ends_with(' ')) line.pop_back();
  return text.empty() ? line : line + "...";
}

std::string attempts_text(int attempts) { return attempts > 1 ? " (" + std::to_string(attempts) + " attempts)" : ""; }

std::string error_code_of(const HttpResponse& response) { return parse_error_document(response.body).code; }

bool is_transient(const HttpResponse& response) {
  if (response.is_success()) return false;
  constexpr std::array<long, 6> statuses{408, 429, 500, 502, 503, 504};
  // These come with 400 or 409. The last three say that the body was damaged on its way.
  constexpr std::array<std::string_view, 7> codes{"RequestTimeout",           "OperationAborted", "Throttling",
                                                  "IDPCommunicationError",    "IncompleteBody",   "BadDigest",
                                                  "XAmzContentSHA256Mismatch"};
  return std::ranges::count(statuses, response.status) != 0 || std::ranges::count(codes, error_code_of(response)) != 0;
}

std::string describe_failure(const HttpResponse& response, const std::string& region) {
  const ErrorDocument error = parse_error_document(response.body);
  std::string text = "the server returned " + std::to_string(response.status);
  text += error.code.empty() ? " without an S3 error code" : " " + printable(error.code);
  if (!error.message.empty()) text += ": " + printable(error.message);
  text += attempts_text(response.attempts);
  const std::string actual = printable(response.bucket_region.empty() ? error.region : response.bucket_region);
  if (!actual.empty()) text += "; the bucket is in region " + actual;
  if (!actual.empty() && actual != region) return text + ", not " + region + ": set AWS_REGION=" + actual;
  if (response.status / 100 == 3) text += "; redirects are not followed: check the endpoint and the region";
  return text;
}

Result<ListPage> parse_list_page(std::string_view body) {
  pugi::xml_document document;
  if (const auto parsed = document.load_buffer(body.data(), body.size()); !parsed)
    return not_a_listing(std::string("invalid XML: ") + parsed.description());
  const pugi::xml_node result = document.child("ListBucketResult");
  if (!result) return not_a_listing("its root element is <" + printable(document.document_element().name()) + ">");
  const std::string_view truncated = result.child_value("IsTruncated");
  if (truncated != "true" && truncated != "false") return not_a_listing("it has no IsTruncated");

  ListPage page{{}, truncated == "true", result.child_value("NextContinuationToken"), result.child_value("NextMarker")};
  for (const pugi::xml_node object : result.children("Contents")) {
    FileInfo file{object.child_value("Key"), 0, object.child_value("ETag")};
    if (file.version.empty()) file.version = object.child_value("LastModified");
    const auto size = parse_whole_number<std::uint64_t>(object.child_value("Size"));
    if (file.name.empty() || !size) return not_a_listing("an object has no Key or no Size");
    file.bytes = *size;
    page.last_key = std::max(page.last_key, file.name);
    page.objects.push_back(std::move(file));
  }
  for (const pugi::xml_node folder : result.children("CommonPrefixes"))
    page.last_key = std::max(page.last_key, page.folders.emplace_back(folder.child_value("Prefix")));
  return page;
}

Result<Credentials> parse_sts_credentials(std::string_view body, const std::string& action) {
  pugi::xml_document document;
  const bool parsed = document.load_buffer(body.data(), body.size());
  const pugi::xml_node found = document.first_element_by_path((action + "Response/" + action + "Result/Credentials").c_str());
  if (!parsed || !found) return fail(Errc::unauthenticated, "the response is not an " + action + "Response with Credentials");
  return make_credentials(
      {found.child_value("AccessKeyId"), found.child_value("SecretAccessKey"), found.child_value("SessionToken"), {}},
      found.child_value("Expiration"));
}

Result<Credentials> parse_process_credentials(std::string_view output) {
  const auto object = parse_json<nlohmann::json>(output, nullptr, false);
  if (!object.is_object()) return fail(Errc::unauthenticated, "its output is not a JSON object");
  if (string_field(object, "Version") != "1") return fail(Errc::unauthenticated, "its output does not have \"Version\": 1");
  return json_credentials(object, "SessionToken");
}

Result<Credentials> parse_container_credentials(std::string_view body) {
  const auto object = parse_json<nlohmann::json>(body, nullptr, false);
  if (!object.is_object()) return fail(Errc::unauthenticated, "the response is not a JSON object");
  return json_credentials(object, "Token");
}

}  // namespace conclave::location
