#include "bucket_archive.hpp"

#include <curl/curl.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <cstdio>

#include "aws_settings.hpp"

namespace conclave::archive {
namespace {

constexpr std::size_t reply_bytes_max = std::size_t{64} << 20;
constexpr long connect_seconds = 10;
constexpr long silent_seconds = 20;
constexpr long request_seconds = 120;

struct Freed {
  void operator()(CURL* easy) const { curl_easy_cleanup(easy); }
  void operator()(curl_slist* list) const { curl_slist_free_all(list); }
  void operator()(char* text) const { curl_free(text); }
};

std::size_t take_reply(char* bytes, std::size_t, std::size_t count, void* to) {
  auto& reply = *static_cast<std::string*>(to);
  if (reply.size() + count > reply_bytes_max) return 0;
  reply.append(bytes, count);
  return count;
}

/// curl asks about once a second, whatever it waits for.
int is_over(void* over, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(over)->load() ? 1 : 0;
}

std::string sha256(ByteView bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  std::string text;
  for (const unsigned char byte : digest) {
    text += "0123456789abcdef"[byte >> 4];
    text += "0123456789abcdef"[byte & 0xf];
  }
  return text;
}

/// What stands between <tag> and </tag>, from `at` on, which moves behind it; empty: there is no more. What we look for in a
/// server's answers has no markup within.
std::string next_element(const std::string& xml, const std::string& tag, std::size_t& at) {
  const std::size_t begin = xml.find("<" + tag + ">", at);
  const std::size_t end = begin == std::string::npos ? begin : xml.find("</" + tag + ">", begin);
  at = end;
  if (end == std::string::npos) return {};
  return xml.substr(begin + tag.size() + 2, end - begin - tag.size() - 2);
}

std::string first_element(const std::string& xml, const std::string& tag) {
  std::size_t at = 0;
  return next_element(xml, tag, at);
}

class BucketArchive final : public Archive {
 public:
  BucketArchive(std::string bucket, std::string prefix, std::string endpoint, const std::atomic<bool>* over)
      : bucket_(std::move(bucket)),
        prefix_(std::move(prefix)),
        endpoint_(std::move(endpoint)),
        over_(over),
        place_("s3://" + bucket_) {
    if (!prefix_.empty()) place_ += "/" + prefix_;
    if (!prefix_.empty() && !prefix_.ends_with('/')) prefix_ += '/';
    static const CURLcode ready = curl_global_init(CURL_GLOBAL_DEFAULT);
    if (ready == CURLE_OK) easy_.reset(curl_easy_init());
  }

  Result<std::vector<FileInfo>> list_files(std::string_view prefix, std::string_view after) override {
    std::vector<FileInfo> files;
    std::string more;
    do {
      // In the order of their names, which is how they are signed.
      std::string query = more.empty() ? "" : "continuation-token=" + escaped(more) + "&";
      query += "list-type=2&prefix=" + escaped(prefix_ + std::string(prefix));
      if (more.empty() && !after.empty()) query += "&start-after=" + escaped(prefix_ + std::string(after));
      const auto page = ask("GET", "", query, {});
      if (!page) return fail(page.error());
      for (std::size_t at = 0; at != std::string::npos;) {
        const std::string key = next_element(*page, "Key", at);
        const std::string size = next_element(*page, "Size", at);
        if (key.size() > prefix_.size()) files.push_back({key.substr(prefix_.size()), std::strtoull(size.c_str(), nullptr, 10)});
      }
      more = first_element(*page, "IsTruncated") == "true" ? first_element(*page, "NextContinuationToken") : "";
    } while (!more.empty());
    std::ranges::sort(files, {}, &FileInfo::name);
    return files;
  }
  Result<void> put(const std::string& name, ByteView bytes) override { return done(ask("PUT", prefix_ + name, "", bytes)); }
  Result<std::string> get(const std::string& name) override { return ask("GET", prefix_ + name, "", {}); }
  Result<void> remove(const std::string& name) override { return done(ask("DELETE", prefix_ + name, "", {})); }
  const std::string& place() const override { return place_; }

 private:
  static Result<void> done(const Result<std::string>& reply) {
    if (!reply) return fail(reply.error());
    return {};
  }

  [[nodiscard]] std::string escaped(const std::string& text) const {
    const std::unique_ptr<char, Freed> copy(curl_easy_escape(easy_.get(), text.data(), static_cast<int>(text.size())));
    return copy ? copy.get() : "";
  }
  /// A key in a path keeps its slashes.
  [[nodiscard]] std::string path_of(const std::string& key) const {
    std::string path;
    for (std::size_t at = 0; at <= key.size();) {
      const std::size_t slash = std::min(key.find('/', at), key.size());
      path += (at == 0 ? "" : "/") + escaped(key.substr(at, slash - at));
      at = slash + 1;
    }
    return path;
  }
  [[nodiscard]] std::string url_of(const std::string& key, const std::string& query, const std::string& region) const {
    const std::string base =
        endpoint_.empty() ? "https://" + bucket_ + ".s3." + region + ".amazonaws.com/" : endpoint_ + "/" + bucket_ + "/";
    return base + path_of(key) + (query.empty() ? "" : "?" + query);
  }

  /// One request, signed by curl. Gives the body of the answer.
  Result<std::string> ask(const char* method, const std::string& key, const std::string& query, ByteView body) {
    if (!easy_) return fail(Errc::io_error, "libcurl cannot be used");
    const auto settings = read_aws_settings();
    if (!settings) return fail(settings.error());
    CURL* const easy = easy_.get();
    curl_easy_reset(easy);  // connections stay
    const std::string url = url_of(key, query, settings->region);
    const std::string provider = "aws:amz:" + settings->region + ":s3";
    const std::string login = settings->key_id + ":" + settings->secret;
    std::unique_ptr<curl_slist, Freed> headers;
    const auto add = [&](const std::string& header) { headers.reset(curl_slist_append(headers.release(), header.c_str())); };
    add("Content-Type: application/octet-stream");
    add("x-amz-content-sha256: " + sha256(body));
    if (!settings->session_token.empty()) add("x-amz-security-token: " + settings->session_token);
    std::string reply;
    std::array<char, CURL_ERROR_SIZE> why{};
    curl_easy_setopt(easy, CURLOPT_URL, url.c_str());
    curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, method);
    curl_easy_setopt(easy, CURLOPT_AWS_SIGV4, provider.c_str());
    curl_easy_setopt(easy, CURLOPT_USERPWD, login.c_str());
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers.get());
    if (method == std::string_view("PUT")) {
      curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
      curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.data());
    }
    curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_reply);
    curl_easy_setopt(easy, CURLOPT_WRITEDATA, &reply);
    curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, why.data());
    curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, connect_seconds);
    curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, silent_seconds);
    curl_easy_setopt(easy, CURLOPT_TIMEOUT, request_seconds);
    if (over_ != nullptr) {
      curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
      curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, is_over);
      curl_easy_setopt(easy, CURLOPT_XFERINFODATA, const_cast<std::atomic<bool>*>(over_));
    }
    const CURLcode code = curl_easy_perform(easy);
    if (code == CURLE_ABORTED_BY_CALLBACK) return fail(Errc::shutting_down);
    const std::string what = place_ + "/" + key.substr(std::min(prefix_.size(), key.size()));
    if (code != CURLE_OK) return fail(Errc::io_error, what + ": " + (why[0] != '\0' ? why.data() : curl_easy_strerror(code)));
    long status = 0;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 == 2) return reply;
    if (first_element(reply, "Code") == "NoSuchKey") return fail(Errc::key_not_found, what + " does not exist");
    return fail(Errc::io_error, what + ": the server says " + std::to_string(status) + " " + first_element(reply, "Code"));
  }

  std::string bucket_;
  std::string prefix_;
  std::string endpoint_;
  const std::atomic<bool>* over_;  // may be null
  std::string place_;
  std::unique_ptr<CURL, Freed> easy_;
};

}  // namespace

std::unique_ptr<Archive> in_bucket(const std::string& bucket, const std::string& prefix, const std::string& endpoint,
                                   const std::atomic<bool>* over) {
  return std::make_unique<BucketArchive>(bucket, prefix, endpoint, over);
}

Result<std::unique_ptr<Archive>> open_archive(const std::string& place, const std::string& endpoint,
                                              const std::atomic<bool>* over) {
  constexpr std::string_view scheme = "s3://";
  if (!place.starts_with(scheme)) {
    const bool is_url = place.find("://") != std::string::npos;
    if (place.empty() || is_url) return fail(Errc::invalid_argument, "'" + place + "' is no directory and no s3://BUCKET/PREFIX");
    return in_directory(place);
  }
  const std::string path = place.substr(scheme.size());
  const std::size_t slash = std::min(path.find('/'), path.size());
  const std::string bucket = path.substr(0, slash);
  if (bucket.empty()) return fail(Errc::invalid_argument, "'" + place + "' names no bucket");
  if (!endpoint.empty() && !endpoint.starts_with("http://") && !endpoint.starts_with("https://"))
    return fail(Errc::invalid_argument, "'" + endpoint + "' is no URL of a server");
  return in_bucket(bucket, path.substr(std::min(slash + 1, path.size())), endpoint.substr(0, endpoint.find_last_not_of('/') + 1),
                   over);
}

}  // namespace conclave::archive
