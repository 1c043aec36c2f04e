#include "conclave/http_core/allowed_hosts.hpp"

#include "conclave/test/catch.hpp"

namespace conclave::http {
namespace {

RequestHead head_with(const char* method, std::initializer_list<Field> fields) {
  RequestHead head;
  head.method = method;
  head.fields = fields;
  return head;
}

bool allows_host(const AllowedHosts& allowed, const char* host) {
  return !refuse_unknown_host(head_with("GET", {{"Host", host}}), allowed).has_value();
}

TEST_CASE("a page cannot pass for a program by the headers that it may set") {
  CHECK(may_be_from_browser(head_with("POST", {{"Origin", "null"}})));
  CHECK(may_be_from_browser(head_with("GET", {{"Sec-Fetch-Site", "same-origin"}, {"Sec-Fetch-Mode", "cors"}})));
  for (const char* const language : {"en-US,en;q=0.9", "*", ""})
    for (const char* const method : {"GET", "HEAD"})
      CHECK(may_be_from_browser(head_with(method, {{"User-Agent", "curl/8"}, {"Accept-Language", language}})));
}

TEST_CASE("programs do not count as browsers, even those that send some of a browser's headers") {
  CHECK_FALSE(may_be_from_browser(head_with("GET", {})));
  CHECK_FALSE(may_be_from_browser(head_with("GET", {{"User-Agent", "Mozilla/5.0 PowerShell/7.4"}, {"Accept-Encoding", "gzip"}})));
  CHECK_FALSE(may_be_from_browser(head_with("GET", {{"Accept-Language", "*"}, {"Sec-Fetch-Mode", "cors"}})));
  CHECK_FALSE(may_be_from_browser(head_with("POST", {{"Accept-Language", "*"}})));
}

TEST_CASE("a host is allowed if it is an IP address, localhost or listed, on any port") {
  const AllowedHosts allowed{{"", "n1.example:7402", "https://ops.example", "jobs.example"}};
  for (const char* const host : {"10.0.0.1:1", "[::1]:7402", "LocalHost:9", "N1.example:80", "ops.example:7402", "jobs.example"})
    CHECK(allows_host(allowed, host));
  for (const char* const host : {"other.example:7402", "127.0.0.1.other", "localhost.other", "n1.example.other", "https", "[::1"})
    CHECK_FALSE(allows_host(allowed, host));
  CHECK(allows_host({{"*"}}, "other.example"));
}

TEST_CASE("a page from a listed origin may use any host name") {
  const AllowedHosts allowed{{"", "https://ops.example"}};
  CHECK_FALSE(refuse_unknown_host(head_with("POST", {{"Host", "store"}, {"Origin", "https://ops.example"}}), allowed));
  for (const char* const origin : {"http://store", "null", ""})
    CHECK(refuse_unknown_host(head_with("POST", {{"Host", "store"}, {"Origin", origin}}), allowed));
}

}  // namespace
}  // namespace conclave::http
