#include "zone.hpp"

#include <absl/strings/ascii.h>
#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>
#include <thread>

#include "conclave/base/address.hpp"
#include "conclave/base/member_list.hpp"

namespace conclave::app {
namespace {

constexpr const char* zone_label = "topology.kubernetes.io/zone";
/// A refusal is tried again too: the permission may have been granted a moment ago, together with the pod.
constexpr int node_tries_max = 3;
constexpr milliseconds node_timeout(3000);
constexpr milliseconds node_retry_pause(300);
constexpr std::size_t node_bytes_max = 4 << 20;

struct NodeRequest {
  std::string url;
  std::string token;
  std::string ca_file;
};

struct NodeResponse {
  long status = 0;
  std::string body;
};

std::string variable_or_empty(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

Result<NodeRequest> node_request(const Options& options) {
  std::string host = variable_or_empty("KUBERNETES_SERVICE_HOST");
  const std::string port = variable_or_empty("KUBERNETES_SERVICE_PORT");
  if (host.empty() || port.empty())
    return fail(Errc::invalid_argument,
                "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not both set, as they are in a pod");
  if (host.find(':') != std::string::npos && !host.starts_with('[')) host = "[" + host + "]";
  const std::string address = host + ":" + port;
  if (!parse_address(address).has_value())
    return fail(Errc::invalid_argument, "KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT give the invalid address " + address);
  const std::string token_file = options.kubernetes_account_dir + "/token";
  std::ifstream file(token_file);
  if (!file) {
    return fail(Errc::io_error, "cannot read " + token_file + ": " + std::generic_category().message(errno) +
                                    "; mount the token of the pod's service account");
  }
  std::string token;
  if (!(file >> token)) return fail(Errc::io_error, token_file + " holds no token");
  return NodeRequest{"https://" + address + "/api/v1/nodes/" + options.kubernetes_node, std::move(token),
                     options.kubernetes_account_dir + "/ca.crt"};
}

std::size_t append_node_body(char* data, std::size_t, std::size_t size, void* target) {
  auto& body = *static_cast<std::string*>(target);
  if (body.size() + size > node_bytes_max) return 0;
  body.append(data, size);
  return size;
}

/// The token goes only to a server that the account's own authority vouches for: no proxy, no redirect, no other authority.
Result<NodeResponse> get_node(const NodeRequest& request) {
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  const std::unique_ptr<CURL, void (*)(CURL*)> handle(initialized == CURLE_OK ? curl_easy_init() : nullptr, curl_easy_cleanup);
  if (!handle) return fail(Errc::io_error, "libcurl could not be initialized");
  CURL* const easy = handle.get();
  NodeResponse response;
  std::array<char, CURL_ERROR_SIZE> error{};
  curl_easy_setopt(easy, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
  curl_easy_setopt(easy, CURLOPT_CAINFO, request.ca_file.c_str());
  curl_easy_setopt(easy, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
  curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER, request.token.c_str());
  curl_easy_setopt(easy, CURLOPT_USERAGENT, "conclaved");
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, static_cast<long>(node_timeout.count()));
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_node_body);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &response.body);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error.data());
  const CURLcode code = curl_easy_perform(easy);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, static_cast<char*>(nullptr));
  if (code == CURLE_WRITE_ERROR) return fail(Errc::too_large, "the response is larger than 4 MiB");
  if (code != CURLE_OK) return fail(Errc::io_error, error[0] != '\0' ? error.data() : curl_easy_strerror(code));
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &response.status);
  return response;
}

std::string advice_for_status(long status) {
  if (status == 401) return "; the service account's token was refused";
  if (status == 403) return "; give the pod's service account a ClusterRole with `get` on nodes";
  return status == 404 ? "; there is no such Node" : "";
}

/// Empty if the Node has no such label.
Result<std::string> zone_in(const NodeResponse& response) {
  if (response.status != 200)
    return fail(Errc::io_error, "HTTP status " + std::to_string(response.status) + advice_for_status(response.status));
  const auto node = nlohmann::json::parse(response.body, nullptr, false);
  if (!node.contains("kind") || node["kind"] != "Node" || !node.contains("metadata"))
    return fail(Errc::malformed, "the response is not a Node");
  const nlohmann::json& metadata = node["metadata"];
  if (!metadata.contains("labels") || !metadata["labels"].contains(zone_label)) return std::string();
  const auto* const zone = metadata["labels"][zone_label].get_ptr<const std::string*>();
  if (zone == nullptr || (!zone->empty() && !is_zone_name(*zone)))
    return fail(Errc::malformed, std::string("the label ") + zone_label + " has an invalid value");
  return *zone;
}

Result<std::string> zone_of_node(const Options& options) {
  const auto request = node_request(options);
  if (!request) return fail(request.error());
  for (int tries = 1;; ++tries) {
    const auto response = get_node(*request);
    auto zone = response ? zone_in(*response) : Result<std::string>(fail(response.error()));
    if (zone) return zone;
    if (tries == node_tries_max) return fail(zone.error().code, "GET " + request->url + ": " + zone.error().context);
    std::this_thread::sleep_for(node_retry_pause);
  }
}

bool has_alphanumeric_ends(std::string_view text) {
  return !text.empty() && absl::ascii_isalnum(static_cast<unsigned char>(text.front())) &&
         absl::ascii_isalnum(static_cast<unsigned char>(text.back()));
}

}  // namespace

bool is_zone_name(std::string_view text) { return text.size() <= 63 && is_name(text) && has_alphanumeric_ends(text); }

bool is_node_name(std::string_view text) {
  return text.size() <= 253 && has_alphanumeric_ends(text) &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == std::string_view::npos;
}

void find_zone(Options& options, LogSink& log) {
  if (!options.zone.empty() || options.kubernetes_node.empty()) return;
  const auto zone = zone_of_node(options);
  options.keeps_recorded_zone = !zone.has_value();
  options.zone = zone.value_or("");
  if (!zone) {
    log.warning("cannot read the zone from Kubernetes; keeping the zone that the cluster has recorded for this member, if any",
                {{"node", options.kubernetes_node}, {"why", zone.error().context}});
  } else if (zone->empty()) {
    log.warning("this member has no zone", {{"node", options.kubernetes_node}, {"why", std::string("no label ") + zone_label}});
  } else {
    log.info("zone read from Kubernetes", {{"node", options.kubernetes_node}, {"zone", *zone}});
  }
}

std::string recorded_zone(const raft::Recovered& recovered, MemberId self) {
  const raft::Membership* newest = &recovered.membership;
  for (const raft::EntryPtr& entry : recovered.entries)
    if (const auto* change = std::get_if<raft::Membership>(&entry->body)) newest = change;
  const auto own = std::ranges::find(newest->members, self, &raft::Member::id);
  return own == newest->members.end() ? std::string() : own->zone;
}

}  // namespace conclave::app
