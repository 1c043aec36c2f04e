#include "s3_client.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <set>

#include "aws_responses.hpp"
#include "bucket_location.hpp"
#include "conclave/base/base64.hpp"
#include "conclave/base/hex.hpp"

namespace conclave::location {
namespace {

/// Empty if OpenSSL does not offer MD5, as in FIPS mode.
std::string md5_of(ByteView bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_md5(), nullptr) != 1) return {};
  return {digest.begin(), digest.begin() + size};
}

HttpRequest object_request(const char* method, const std::string& key) {
  HttpRequest request;
  request.method = method;
  request.url = url_encode(key, "/");
  return request;
}

Unexpected not_from_s3(const HttpResponse& response) {
  const std::string content = response.content_type.empty() ? "an unexpected body" : printable(response.content_type);
  return fail(Errc::io_error, "the server returned " + std::to_string(response.status) + " with " + content +
                                  ", which is not an S3 response; check that the endpoint is an S3 API");
}

bool rejects_credentials(const HttpResponse& response) {
  if (response.status == 401 || response.status == 403) return true;
  if (response.status != 400) return false;
  const std::string code = error_code_of(response);
  return code == "ExpiredToken" || code == "InvalidToken" || code == "InvalidTokenId" || code == "TokenRefreshRequired";
}

/// Collects the pages of one listing, and makes sure that they advance.
class Listing {
 public:
  Listing(const std::string& prefix, const std::string& after)
      : prefix_(prefix), after_(after), query_{{"delimiter", "/"}, {"list-type", "2"}, {"prefix", prefix}} {
    if (!after.empty()) query_["start-after"] = after;
  }

  [[nodiscard]] const QueryParameters& query() const { return query_; }

  /// True: query() now asks for the next page.
  [[nodiscard]] Result<bool> take(const ListPage& page) {
    for (const FileInfo& object : page.objects) {
      if (!object.name.starts_with(prefix_))
        return fail(Errc::unsupported, "the server listed '" + printable(object.name) + "', which is outside the prefix");
      if (!objects_.emplace(object.name, object).second) return does_not_advance();
    }
    for (const std::string& folder : page.folders)
      if (folder.starts_with(prefix_) && folder.ends_with('/')) objects_.emplace(folder, FileInfo{folder});
    if (!page.truncated) return false;
    empty_pages_ = page.objects.empty() ? empty_pages_ + 1 : 0;
    const std::string& position = page.next_token.empty() ? page.last_key : page.next_token;
    if (position.empty() || !positions_.insert(position).second || empty_pages_ > empty_pages_max) return does_not_advance();
    query_.erase("start-after");
    query_.erase("marker");
    query_.erase("continuation-token");
    if (!page.next_token.empty()) {
      query_["continuation-token"] = position;
    } else {
      // A server that knows only the first version of ListObjects ignores start-after and continues at a marker.
      query_["start-after"] = position;
      query_["marker"] = position;
    }
    return true;
  }

  /// Filters again, for servers that ignore start-after or the delimiter.
  [[nodiscard]] S3Client::Listed result() const {
    S3Client::Listed listed;
    for (auto object = objects_.upper_bound(after_); object != objects_.end(); ++object) {
      const std::size_t slash = object->first.find('/', prefix_.size());
      if (slash == std::string::npos) {
        listed.objects.push_back(object->second);
      } else {
        listed.folders.insert(object->first.substr(0, slash));
      }
    }
    return listed;
  }

 private:
  static Unexpected does_not_advance() {
    return fail(Errc::io_error, "the listing is truncated and the server does not continue it; it must support ListObjectsV2");
  }

  std::string prefix_;
  std::string after_;
  QueryParameters query_;
  std::map<std::string, FileInfo> objects_;
  std::set<std::string> positions_;
  int empty_pages_ = 0;
};

}  // namespace

Result<HttpRequest> S3Client::complete(HttpRequest request) {
  const auto config = AwsConfig::read(process_environment);
  if (!config) return fail(config.error());
  const auto endpoint = endpoint_.empty() ? config->endpoint("s3") : endpoint_;
  if (!endpoint) return fail(endpoint.error());
  auto credentials = credentials_.get(*config, http_, {!endpoint->empty(), attempts_max, over_});
  if (!credentials) return fail(credentials.error());
  region_ = config->region();
  request.url = bucket_url(bucket_, *endpoint, region_) + request.url;
  request.signing = Signing{std::move(*credentials), region_, "s3"};
  request.ca_bundle = config->ca_bundle();
  return request;
}

Result<HttpResponse> S3Client::send(const HttpRequest& request, ByteView body) {
  const auto first = complete(request);
  if (!first) return fail(first.error());
  auto response = http_.send(*first, body);
  if (!response || !rejects_credentials(*response)) return response;

  // Credentials can be revoked or rotated before they expire. If their source has other ones, those get one more try.
  credentials_.forget();
  const auto second = complete(request);
  if (!second) return fail(second.error().code, describe_failure(*response, region_) + "; " + second.error().context);
  if (second->signing->credentials == first->signing->credentials) return response;
  if (auto waited = http_.wait_until(std::chrono::steady_clock::now() + request.pause_min); !waited) return fail(waited.error());
  return http_.send(*second, body);
}

Unexpected S3Client::rejected(const HttpResponse& response) const {
  return fail(Errc::io_error, describe_failure(response, region_));
}

Result<S3Client::Listed> S3Client::list(const std::string& prefix, const std::string& after) {
  Listing listing(prefix, after);
  for (;;) {
    HttpRequest request;
    request.url = "?" + encode_query(listing.query());
    const auto response = send(request);
    if (!response) return fail(response.error());
    if (!response->is_success() && error_code_of(*response).ends_with("InvalidObjectName"))
      return fail(Errc::unsupported, describe_failure(*response, region_));
    if (!response->is_success()) return rejected(*response);
    const auto page = parse_list_page(response->body);
    if (!page) return fail(page.error());
    const auto more = listing.take(*page);
    if (!more) return fail(more.error());
    if (!*more) return listing.result();
  }
}

Result<void> S3Client::put(const std::string& key, ByteView bytes) {
  using Clock = std::chrono::steady_clock;
  std::erase_if(writable_at_, [now = Clock::now()](const auto& entry) { return entry.second <= now; });
  if (const auto recent = writable_at_.find(key); recent != writable_at_.end()) {
    if (auto waited = http_.wait_until(recent->second); !waited) return waited;
  }
  HttpRequest request = object_request("PUT", key);
  request.pause_min = same_name_interval;
  request.headers.emplace_back("Content-Type: application/octet-stream");
  // A bucket with Object Lock refuses an upload without this checksum.
  const std::string md5 = md5_of(bytes);
  if (!md5.empty()) request.headers.push_back("Content-MD5: " + to_base64(md5));
  const auto response = send(request, bytes);
  writable_at_[key] = Clock::now() + same_name_interval;
  if (!response) return fail(response.error());
  if (!response->is_success()) return rejected(*response);

  // S3 answers with an ETag and no body. The ETag is the MD5 unless the bucket encrypts with a key of its own.
  if (!md5.empty() && response->etag.find(to_hex(md5)) != std::string::npos) return {};
  if (!without_blanks(response->body).empty()) return not_from_s3(*response);
  if (response->etag.empty()) return confirm_upload(key, bytes);
  return {};
}

Result<void> S3Client::confirm_upload(const std::string& key, ByteView bytes) {
  const auto stored = get(key);
  if (stored && *stored == bytes) return {};
  if (!stored && stored.error().code != Errc::key_not_found) return fail(stored.error());
  return fail(Errc::io_error, "the server accepted the upload but did not store it; check that the endpoint is an S3 API");
}

Result<std::string> S3Client::get(const std::string& key) {
  auto response = send(object_request("GET", key));
  if (!response) return fail(response.error());
  // A 404 alone proves nothing: a missing bucket and a proxy without a route give one too.
  if (response->status == 404 && error_code_of(*response) == "NoSuchKey") return fail(Errc::key_not_found, "no such object");
  if (!response->is_success()) return rejected(*response);
  if (response->status != 200 || response->content_type.starts_with("text/html")) return not_from_s3(*response);
  return std::move(response->body);
}

Result<void> S3Client::remove(const std::string& key) {
  const auto response = send(object_request("DELETE", key));
  if (!response) return fail(response.error());
  if (response->status == 404 && error_code_of(*response) == "NoSuchKey") return {};
  if (!response->is_success()) return rejected(*response);
  if (!without_blanks(response->body).empty()) return not_from_s3(*response);
  return {};
}

}  // namespace conclave::location
