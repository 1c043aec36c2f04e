#include "http_client.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <random>
#include <thread>

#include "aws_responses.hpp"
#include "signature.hpp"

namespace conclave::location {
namespace {

using HttpClock = std::chrono::steady_clock;

/// What libcurl's callbacks share during one attempt.
struct Transfer {
  enum class Abort { none, shutdown, stalled, resend, too_large };

  const std::atomic<bool>* over = nullptr;
  std::string body;
  curl_off_t bytes_moved = 0;
  HttpClock::time_point last_progress = HttpClock::now();
  bool sent = false;
  Abort abort = Abort::none;
  std::array<char, CURL_ERROR_SIZE> error{};
};

std::size_t on_body(char* bytes, std::size_t, std::size_t count, void* state) {
  auto& transfer = *static_cast<Transfer*>(state);
  if (transfer.body.size() + count > response_bytes_max) {
    transfer.abort = Transfer::Abort::too_large;
    return 0;
  }
  transfer.body.append(bytes, count);
  return count;
}

/// libcurl calls this at least once a second. Its own low-speed limit averages over several seconds, and so reacts later.
int on_progress(void* state, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
  auto& transfer = *static_cast<Transfer*>(state);
  const auto now = HttpClock::now();
  if (received + sent != transfer.bytes_moved) transfer.last_progress = now;
  transfer.bytes_moved = received + sent;
  if (now - transfer.last_progress >= stall_timeout) transfer.abort = Transfer::Abort::stalled;
  if (transfer.over != nullptr && transfer.over->load()) transfer.abort = Transfer::Abort::shutdown;
  return transfer.abort == Transfer::Abort::none ? 0 : 1;
}

/// When a reused connection closes without a response, libcurl sends the request again at once. The server may have executed the
/// first one, so a request that needs a pause between attempts must not be resent that way.
int refuse_resend(void* state, char*, char*, int, int) {
  auto& transfer = *static_cast<Transfer*>(state);
  if (!std::exchange(transfer.sent, true)) return CURL_PREREQFUNC_OK;
  transfer.abort = Transfer::Abort::resend;
  return CURL_PREREQFUNC_ABORT;
}

void set_callbacks(CURL* easy, Transfer& transfer, bool may_resend) {
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, on_progress);
  curl_easy_setopt(easy, CURLOPT_XFERINFODATA, &transfer);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, transfer.error.data());
  if (may_resend) return;
  curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, refuse_resend);
  curl_easy_setopt(easy, CURLOPT_PREREQDATA, &transfer);
}

/// libcurl copies all strings but the body.
void set_request(CURL* easy, const HttpRequest& request, ByteView body) {
  curl_easy_setopt(easy, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, static_cast<long>(stall_timeout.count()));
  curl_easy_setopt(easy, CURLOPT_TIMEOUT, static_cast<long>(attempt_timeout.count()));
  if (request.bypass_proxy) curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
  if (!request.ca_bundle.empty()) {
    curl_easy_setopt(easy, CURLOPT_CAINFO, request.ca_bundle.c_str());
    curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  }
  if (request.method == "PUT" || request.method == "POST") {
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
    // With a null pointer libcurl would read the body from standard input.
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
  }
}

using HeaderList = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

HeaderList header_list(const std::vector<std::string>& headers) {
  HeaderList list(nullptr, curl_slist_free_all);
  for (const std::string& header : headers) list.reset(curl_slist_append(list.release(), header.c_str()));
  return list;
}

std::string response_header(CURL* easy, const char* name) {
  curl_header* header = nullptr;
  return curl_easy_header(easy, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value : "";
}

Error transfer_error(CURLcode code, const Transfer& transfer) {
  switch (transfer.abort) {
    case Transfer::Abort::shutdown: return {Errc::shutting_down, {}};
    case Transfer::Abort::stalled:
      return {Errc::connection_lost, "the server did not respond for " + std::to_string(stall_timeout.count()) + " s"};
    case Transfer::Abort::resend: return {Errc::connection_lost, "the server closed the connection without a response"};
    case Transfer::Abort::too_large:
      return {Errc::io_error, "the response is larger than " + std::to_string(response_bytes_max >> 20) + " MiB"};
    case Transfer::Abort::none: break;
  }
  constexpr std::array transient{
      CURLE_COULDNT_RESOLVE_PROXY, CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_CONNECT,    CURLE_HTTP2,
      CURLE_HTTP2_STREAM,          CURLE_PARTIAL_FILE,         CURLE_OPERATION_TIMEDOUT, CURLE_SSL_CONNECT_ERROR,
      CURLE_GOT_NOTHING,           CURLE_SEND_ERROR,           CURLE_RECV_ERROR,         CURLE_SEND_FAIL_REWIND};
  std::string cause = printable(transfer.error[0] != '\0' ? transfer.error.data() : curl_easy_strerror(code));
  if (code == CURLE_PEER_FAILED_VERIFICATION) cause += "; for a private certificate authority set AWS_CA_BUNDLE";
  return {std::ranges::count(transient, code) != 0 ? Errc::connection_lost : Errc::io_error, cause};
}

/// The random part keeps clients that failed together from retrying together.
std::chrono::milliseconds retry_pause(int failures) {
  const auto longest = first_retry_pause.count() << (failures - 1);
  std::random_device random;
  return std::chrono::milliseconds(std::uniform_int_distribution(longest * 3 / 4, longest)(random));
}

}  // namespace

void HttpClient::Cleanup::operator()(void* easy) const { curl_easy_cleanup(easy); }

HttpClient::HttpClient(const std::atomic<bool>* over) : over_(over) {
  static const CURLcode ready = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (ready == CURLE_OK) easy_.reset(curl_easy_init());
}

Result<HttpResponse> HttpClient::send_once(const HttpRequest& request, ByteView body) {
  if (!easy_) return fail(Errc::io_error, "libcurl could not be initialized");
  CURL* const easy = easy_.get();
  Transfer transfer;
  transfer.over = over_;
  const auto lines = request.signing ? signed_headers(request, body, std::chrono::system_clock::now()) : request.headers;
  if (!lines) return fail(lines.error());
  const HeaderList headers = header_list(*lines);
  set_request(easy, request, body);
  set_callbacks(easy, transfer, request.pause_min.count() == 0);
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers.get());
  const CURLcode code = curl_easy_perform(easy);

  HttpResponse response;
  curl_off_t retry_after = 0;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &response.status);
  curl_easy_getinfo(easy, CURLINFO_RETRY_AFTER, &retry_after);
  response.retry_after = std::chrono::seconds(std::clamp<curl_off_t>(retry_after, 0, retry_window.count() / 2));
  response.etag = response_header(easy, "ETag");
  response.content_type = response_header(easy, "Content-Type");
  response.bucket_region = response_header(easy, "x-amz-bucket-region");
  response.body = std::move(transfer.body);
  curl_easy_reset(easy);  // drops the pointers to this frame; connections stay open
  if (code != CURLE_OK) return fail(transfer_error(code, transfer));
  return response;
}

Result<HttpResponse> HttpClient::send(const HttpRequest& request, ByteView body) {
  HttpClock::time_point last_start;
  for (int attempt = 1;; ++attempt) {
    auto response = send_once(request, body);
    if (response) response->attempts = attempt;
    if (response ? !is_transient(*response) : response.error().code != Errc::connection_lost) return response;

    const auto now = HttpClock::now();
    if (attempt == 1) last_start = now + retry_window;
    std::chrono::milliseconds pause = std::max(retry_pause(attempt), request.pause_min);
    if (response) pause = std::max<std::chrono::milliseconds>(pause, response->retry_after);
    if (attempt >= request.attempts || now + pause > last_start) {
      if (response) return response;
      return fail(Errc::io_error, response.error().context + attempts_text(attempt));
    }
    if (auto waited = wait_until(now + pause); !waited) return fail(waited.error());
  }
}

Result<void> HttpClient::wait_until(HttpClock::time_point end) const {
  constexpr std::chrono::milliseconds poll_interval{20};
  while (HttpClock::now() < end) {
    if (over_ != nullptr && over_->load()) return fail(Errc::shutting_down);
    std::this_thread::sleep_until(std::min(end, HttpClock::now() + poll_interval));
  }
  return {};
}

}  // namespace conclave::location
