#include "conclave/kubernetes_api/api_client.hpp"

#include <curl/curl.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <system_error>

#include "conclave/base/address.hpp"

namespace conclave::kubernetes {
namespace {

constexpr long timeout_millis = 3000;
constexpr std::size_t response_bytes_max = 4 << 20;

std::string variable_or_empty(const char* name) {
  const char* const value = ::secure_getenv(name);
  return value == nullptr ? "" : value;
}

/// Read for each request, because the kubelet replaces it.
Result<std::string> read_token(const std::string& account_dir) {
  const std::string path = account_dir + "/token";
  std::ifstream file(path);
  if (!file) {
    return fail(Errc::io_error, "cannot read " + path + ": " + std::generic_category().message(errno) +
                                    "; mount the token of the pod's service account");
  }
  std::string token;
  if (!(file >> token)) return fail(Errc::io_error, path + " holds no token");
  return token;
}

std::size_t append_body(char* data, std::size_t, std::size_t size, void* target) {
  auto& body = *static_cast<std::string*>(target);
  if (body.size() + size > response_bytes_max) return 0;
  body.append(data, size);
  return size;
}

}  // namespace

Result<ApiClient> ApiClient::open(const std::string& account_dir) {
  std::string host = variable_or_empty("KUBERNETES_SERVICE_HOST");
  const std::string port = variable_or_empty("KUBERNETES_SERVICE_PORT");
  if (host.empty() || port.empty())
    return fail(Errc::invalid_argument,
                "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not both set, as they are in a pod");
  if (host.find(':') != std::string::npos && !host.starts_with('[')) host = "[" + host + "]";
  const std::string address = host + ":" + port;
  if (!parse_address(address).has_value())
    return fail(Errc::invalid_argument, "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT give the invalid address " + address);
  if (const auto token = read_token(account_dir); !token) return fail(token.error());
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  ApiClient client;
  client.url_ = "https://" + address;
  client.account_dir_ = account_dir;
  client.easy_.reset(initialized == CURLE_OK ? curl_easy_init() : nullptr, curl_easy_cleanup);
  if (!client.easy_) return fail(Errc::io_error, "libcurl could not be initialized");
  return client;
}

/// The token goes only to a server that the account's own authority vouches for: no proxy, no redirect, no other authority.
Result<ApiResponse> ApiClient::send(const std::string& method, const std::string& path, const std::string& body) {
  const auto token = read_token(account_dir_);
  if (!token) return fail(token.error());
  CURL* const easy = easy_.get();
  ApiResponse response;
  std::array<char, CURL_ERROR_SIZE> error{};
  const char* const type = "Content-Type: application/json";
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(curl_slist_append(nullptr, type), curl_slist_free_all);
  if (!body.empty()) {
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers.get());
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, body.c_str());
  }
  curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, method.c_str());
  curl_easy_setopt(easy, CURLOPT_URL, (url_ + path).c_str());
  curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
  curl_easy_setopt(easy, CURLOPT_CAINFO, (account_dir_ + "/ca.crt").c_str());
  curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
  curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER, token->c_str());
  curl_easy_setopt(easy, CURLOPT_USERAGENT, "conclave");
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, timeout_millis);
  // A timeout closes only a connection of HTTP/1.1. One of HTTP/2 to a server that has vanished would be used again.
  curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_body);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &response.body);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error.data());
  const CURLcode code = curl_easy_perform(easy);
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &response.status);
  curl_easy_reset(easy);  // drops the pointers to this frame; the connection stays open
  if (code == CURLE_WRITE_ERROR) return fail(Errc::too_large, "the response is larger than 4 MiB");
  if (code != CURLE_OK) return fail(Errc::io_error, error[0] != '\0' ? error.data() : curl_easy_strerror(code));
  return response;
}

}  // namespace conclave::kubernetes
