#include "http_checker.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <asio/post.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <atomic>
#include <map>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "conclave/base/assert.hpp"

namespace conclave::discovery {
namespace {

constexpr std::size_t check_body_bytes_max = std::size_t{256} * 1024;
constexpr long check_redirects_max = 10;
constexpr long check_lookup_cache_seconds = 5;
constexpr int check_poll_millis = 60'000;

using CurlUrl = std::unique_ptr<CURLU, decltype(&curl_url_cleanup)>;
using CurlList = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

std::string url_part(const CurlUrl& url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(url.get(), part, &text, flags) != CURLUE_OK) return {};
  std::string copy = text;
  curl_free(text);
  return copy;
}

void append_to(CurlList& list, const std::string& line) { list.reset(curl_slist_append(list.release(), line.c_str())); }

/// One request. It belongs to the worker's thread from its submission until `done` is cancelled.
class CheckRequest {
 public:
  CheckRequest(asio::io_context& io, HttpCheck check, std::chrono::milliseconds timeout)
      : done(io, asio::steady_timer::time_point::max()), check_(std::move(check)) {
    CONCLAVE_ASSERT(easy_ != nullptr);
    set(CURLOPT_URL, check_.url.c_str());
    set(CURLOPT_PROTOCOLS_STR, "http,https");
    set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
    set(CURLOPT_PROXY, "");
    set(CURLOPT_USERAGENT, "conclave-discovery");
    set(CURLOPT_TIMEOUT_MS, static_cast<long>(timeout.count()));
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_QUICK_EXIT, 1L);  // or else a timeout waits for a name lookup that hangs, and all other checks with it
    set(CURLOPT_DNS_CACHE_TIMEOUT, check_lookup_cache_seconds);
    set(CURLOPT_FORBID_REUSE, 1L);  // a server that accepts no new connections is not healthy
    set(CURLOPT_FOLLOWLOCATION, check_.follow_redirects ? 1L : 0L);
    set(CURLOPT_MAXREDIRS, check_redirects_max);
    set(CURLOPT_ERRORBUFFER, error_.data());
    set(CURLOPT_WRITEFUNCTION, &CheckRequest::receive);
    set(CURLOPT_WRITEDATA, this);
    // To libcurl "NAME:" removes a header, and "NAME;" sends it empty.
    for (const auto& [name, value] : check_.headers) append_to(headers_, name + (value.empty() ? ";" : ": " + value));
    set(CURLOPT_HTTPHEADER, headers_.get());
    set_tls();
  }

  [[nodiscard]] CURL* easy() const { return easy_.get(); }

  [[nodiscard]] CheckResult result() const {
    long status = 0;
    curl_off_t length = -1;
    curl_easy_getinfo(easy(), CURLINFO_RESPONSE_CODE, &status);
    curl_easy_getinfo(easy(), CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &length);
    const bool is_cut = code == CURLE_WRITE_ERROR && body_.size() == check_body_bytes_max;
    // A server that ends its response by closing the connection may reset it.
    const bool is_reset = code == CURLE_RECV_ERROR && status != 0 && length < 0;
    if (code == CURLE_OPERATION_TIMEDOUT) return {"timed out"};
    if (code == CURLE_COULDNT_CONNECT) return {connect_error()};
    if (code != CURLE_OK && !is_cut && !is_reset) return {error_[0] != 0 ? error_.data() : curl_easy_strerror(code)};
    const bool is_right = check_.status == 0 ? status >= 200 && status < 300 : std::cmp_equal(status, check_.status);
    if (!is_right) return {"status " + std::to_string(status), body_};
    if (body_.find(check_.body) != std::string::npos) return {};
    return {is_cut ? "the first 256 KiB of the response body lack the expected text" : "the response body lacks the expected text",
            body_};
  }

  asio::steady_timer done;
  CURLcode code = CURLE_OK;

 private:
  template <class Value>
  void set(CURLoption option, Value value) {
    curl_easy_setopt(easy(), option, value);
  }

  void set_tls() {
    if (!check_.ca_file.empty()) {
      set(CURLOPT_CAINFO, check_.ca_file.c_str());
      set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    }
    if (!check_.cert_file.empty()) set(CURLOPT_SSLCERT, check_.cert_file.c_str());
    if (!check_.key_file.empty()) set(CURLOPT_SSLKEY, check_.key_file.c_str());
    set(CURLOPT_KEYPASSWD, "");  // or else OpenSSL prompts on the terminal for the password of an encrypted key
    set(CURLOPT_SSL_VERIFYPEER, check_.verify ? 1L : 0L);
    set(CURLOPT_SSL_VERIFYHOST, check_.verify ? 2L : 0L);
    if (check_.server_name.empty()) return;
    // libcurl verifies the host of the URL, so request the server name and connect to the host.
    const CurlUrl url(curl_url(), &curl_url_cleanup);
    curl_url_set(url.get(), CURLUPART_URL, check_.url.c_str(), 0);
    append_to(connect_to_, check_.server_name + "::" + url_part(url, CURLUPART_HOST) + ":");
    curl_url_set(url.get(), CURLUPART_HOST, check_.server_name.c_str(), 0);
    set(CURLOPT_URL, url_part(url, CURLUPART_URL).c_str());
    set(CURLOPT_CONNECT_TO, connect_to_.get());
  }

  /// libcurl's own message has the elapsed time instead of the cause.
  [[nodiscard]] std::string connect_error() const {
    long number = 0;
    curl_easy_getinfo(easy(), CURLINFO_OS_ERRNO, &number);
    return number == 0 ? "cannot connect" : std::generic_category().message(static_cast<int>(number));
  }

  /// Taking less than was offered ends the transfer.
  static std::size_t receive(char* data, std::size_t /*size*/, std::size_t bytes, void* request) {
    std::string& body = static_cast<CheckRequest*>(request)->body_;
    const std::size_t taken = std::min(bytes, check_body_bytes_max - body.size());
    body.append(data, taken);
    return taken;
  }

  HttpCheck check_;
  std::string body_;
  std::array<char, CURL_ERROR_SIZE> error_{};
  CurlList headers_{nullptr, &curl_slist_free_all};
  CurlList connect_to_{nullptr, &curl_slist_free_all};
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> easy_{curl_easy_init(), &curl_easy_cleanup};
};

}  // namespace

class HttpChecker::Worker {
 public:
  using RequestPtr = std::shared_ptr<CheckRequest>;

  Worker() {
    curl_global_init(CURL_GLOBAL_DEFAULT);
    multi_ = curl_multi_init();
    CONCLAVE_ASSERT(multi_ != nullptr);
    thread_ = std::thread([this] { work(); });
  }
  ~Worker() {
    is_stopping_ = true;
    curl_multi_wakeup(multi_);
    thread_.join();
    for (const auto& [easy, request] : running_) curl_multi_remove_handle(multi_, easy);
    curl_multi_cleanup(multi_);
  }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  void submit(RequestPtr request) {
    const std::lock_guard lock(mutex_);
    submitted_.push_back(std::move(request));
    curl_multi_wakeup(multi_);
  }

 private:
  void work() {
    while (!is_stopping_) {
      start_submitted();
      int count = 0;
      curl_multi_perform(multi_, &count);
      while (const CURLMsg* const message = curl_multi_info_read(multi_, &count))
        finish(message->easy_handle, message->data.result);
      curl_multi_poll(multi_, nullptr, 0, check_poll_millis, nullptr);
    }
  }

  void start_submitted() {
    const std::lock_guard lock(mutex_);
    for (RequestPtr& request : std::exchange(submitted_, {})) {
      CURL* const easy = request->easy();
      running_.emplace(easy, std::move(request));
      if (curl_multi_add_handle(multi_, easy) != CURLM_OK) finish(easy, CURLE_FAILED_INIT);
    }
  }

  void finish(CURL* easy, CURLcode code) {
    curl_multi_remove_handle(multi_, easy);
    RequestPtr request = std::move(running_.extract(easy).mapped());
    request->code = code;
    const auto executor = request->done.get_executor();
    asio::post(executor, [request = std::move(request)] { request->done.cancel(); });
  }

  CURLM* multi_ = nullptr;
  std::mutex mutex_;
  std::vector<RequestPtr> submitted_;  ///< guarded by mutex_
  std::map<CURL*, RequestPtr> running_;
  std::atomic<bool> is_stopping_{false};
  std::thread thread_;
};

HttpChecker::HttpChecker(asio::io_context& io) : io_(io) {}
HttpChecker::~HttpChecker() = default;

asio::awaitable<CheckResult> HttpChecker::run(HttpCheck check, std::chrono::milliseconds timeout) {
  if (!worker_) worker_ = std::make_unique<Worker>();
  const auto request = std::make_shared<CheckRequest>(io_, std::move(check), timeout);
  worker_->submit(request);
  std::error_code ignored;
  co_await request->done.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  co_return request->result();
}

Result<std::string> public_url(const std::string& url) {
  const CurlUrl parsed(curl_url(), &curl_url_cleanup);
  const CURLUcode code = curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0);
  if (code != CURLUE_OK) return fail(Errc::invalid_argument, curl_url_strerror(code));
  const std::string scheme = url_part(parsed, CURLUPART_SCHEME);
  if (scheme != "http" && scheme != "https") return fail(Errc::invalid_argument, "the scheme is " + scheme);
  curl_url_set(parsed.get(), CURLUPART_USER, nullptr, 0);
  curl_url_set(parsed.get(), CURLUPART_PASSWORD, nullptr, 0);
  return url_part(parsed, CURLUPART_URL);
}

}  // namespace conclave::discovery
