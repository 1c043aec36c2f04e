#include <algorithm>

#include "conclave/base/base64.hpp"
#include "conclave/gateway_core/message_json.hpp"
#include "conclave/gateway_core/request_guards.hpp"
#include "conclave/test/catch.hpp"
#include "etcd/kv.pb.h"

using namespace conclave;
using namespace conclave::gateway;

namespace {

GuardFields guard_with_key(const std::string& key) { return {LeaseId(1), key, Revision(2)}; }

/// The keys of the guards, or the error.
std::string guard_keys(const http::Fields& headers, const http::Parameters& parameters = {}) {
  const RequestGuards guards = request_guards(headers, parameters);
  if (!guards) return guards.error().context;
  std::string keys;
  for (const GuardFields& guard : *guards) keys += "[" + guard.key + "]";
  return keys;
}

std::string error_of_txn_body(const std::string& body) {
  Problem problem;
  const JsonDocument document = JsonDocument::parse(body, {}, problem);
  etcdserverpb::TxnRequest request;
  read_message(document.root(problem), request);
  return problem ? problem->text : "";
}

}  // namespace

TEST_CASE("a guard is not encoded wherever a header preserves it") {
  CHECK(format_guard_text(guard_with_key("a, b:%41")) == "1:2:a, b:%41");
  CHECK(format_guard_text(guard_with_key("ü, %")) == "pct:1:2:%c3%bc%2c%20%25");
  CHECK(guard_keys({{"Conclave-Guard", "1:2:ü%41,pct:1:2:%C3%bc%41"}}) == "[ü%41][üA]");
}

TEST_CASE("guards with any keys survive being joined in one header") {
  const std::vector<std::string> pieces{"", "a", " ", "\t", ",", "%", "%41", "3:4:", "pct:", "\xff", std::string(1, '\0')};
  const std::size_t count = pieces.size();
  for (std::size_t number = 1; number < count * count * count * count; ++number) {
    std::string key;
    for (std::size_t rest = number; rest != 0; rest /= count) key += pieces[rest % count];
    const std::string text = format_guard_text(guard_with_key(key));
    CAPTURE(text);
    REQUIRE(std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; }));
    REQUIRE_FALSE(text.ends_with(' '));
    const RequestGuards read =
        request_guards({{"conclave-guard", std::string(text).append(", ").append(text).append(",").append(text)}});
    REQUIRE(read.has_value());
    REQUIRE(*read == std::vector(3, guard_with_key(key)));
  }
}

TEST_CASE("guards are read from binary metadata, also joined and without padding") {
  CHECK(guard_keys({{"conclave-guard-bin", "MToyOmE, " + to_base64("1:2:b")},
                    {"Grpc-Metadata-Conclave-Guard-Bin", to_base64("1:2:c")}}) == "[a][b][c]");
  CHECK(guard_keys({{"conclave-guard-bin", "1:2:a"}}) == "conclave-guard-bin is not in base64");
}

TEST_CASE("an empty or malformed guard is an error") {
  for (const char* const name : {"Conclave-Guard", "conclave-guard-bin", "Grpc-Metadata-Conclave-Guard"})
    CHECK(guard_keys({{"Conclave-Guard", "1:2:a"}, {name, ""}}) == "the guard is empty");
  CHECK(guard_keys({{"Conclave-Guard", ", 1:2:a"}}) == "the guard is empty");
  for (const char* const text : {"null", "1:2:", "1:a", "-1:2:a", "pct:", "pct:1:2:%", "pct:1:2:%4", "pct:1:2:%4g", "pct:1:2:%-1"})
    CHECK_FALSE(parse_guard_text(text).has_value());
}

TEST_CASE("a guard in another header or in a parameter is an error") {
  for (const std::string name : {"Guard", "X-Conclave-Guard", "CONCLAVE_GUARD", "conclave-guards", "Grpc-Metadata-Guard"})
    CHECK(guard_keys({{name, ""}}) == misplaced_guard_text("the header " + name));
  const std::string guard = "1:2:/conclave/lock/a//x";
  CHECK(guard_keys({{"Conclave-Gaurd", guard}}) == misplaced_guard_text("the header Conclave-Gaurd"));
  CHECK(guard_keys({{"Trailer", "Conclave-Guard"}}) == misplaced_guard_text("the header Trailer"));
  CHECK(guard_keys({{"X-WireGuard-Peer", "a"}, {"X-Time", "12:30:00"}}).empty());
  CHECK(guard_keys({{"X-Trace", guard}, {"Conclave-Guard", guard}}) == "[/conclave/lock/a//x]");
  http::Parameters parameters;
  parameters.add("value", guard);
  CHECK(guard_keys({}, parameters).empty());
  parameters.add("guard", "");
  CHECK(guard_keys({}, parameters) == misplaced_guard_text("the parameter guard"));
}

TEST_CASE("a guard is the only unknown field that etcd's calls refuse") {
  CHECK(error_of_txn_body(R"({"guard":null})") == misplaced_guard_text("the field guard"));
  CHECK(error_of_txn_body(R"({"options":{"metadata":{"Conclave-Guard":""}}})") == misplaced_guard_text("the field options"));
  CHECK(error_of_txn_body(R"({"fence":["1:2:/conclave/lock/a//x"]})") == misplaced_guard_text("the field fence"));
  CHECK(error_of_txn_body(R"({"failure":[{"requestTxn":{"success":[{"request_put":{"guards":[]}}]}}]})") ==
        misplaced_guard_text("the field failure[0].request_txn.success[0].request_put.guards"));
  CHECK(error_of_txn_body(R"({"note":"guard","at":["12:30:00",{"a":1}]})").empty());
}
