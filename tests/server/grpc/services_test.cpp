#include "conclave/grpc/services.hpp"

#include "conclave/grpc/counters.hpp"
#include "conclave/http_core/grpc_wire.hpp"
#include "conclave/test/catch.hpp"
#include "grpc_site.hpp"
#include "http2_client.hpp"

namespace conclave::test {
namespace {

std::string as_message(const std::string& message) {
  const auto prefix = grpc::message_prefix(message.size());
  return std::string(prefix.data(), prefix.size()) + message;
}

http::Fields grpc_fields(const std::string& timeout = {}) {
  http::Fields fields{{"content-type", "application/grpc"}, {"te", "trailers"}};
  if (!timeout.empty()) fields.add("grpc-timeout", timeout);
  return fields;
}

/// The status of a call with one message, and the text behind it.
std::string status_of(Http2Client& client, const std::string& path, const std::string& body,
                      const http::Fields& fields = grpc_fields()) {
  return client.wait_for(client.ask("POST", path, fields, body)).grpc_status();
}

}  // namespace

TEST_CASE("a call has its response in a message and its status in the trailers") {
  GrpcSite site;
  Http2Client client(site.port());
  const Http2Reply& reply = client.wait_for(client.ask("POST", "/test.Echo/Say", grpc_fields(), as_message("hello")));
  CHECK(reply.status == 200);
  CHECK(reply.fields.get("content-type") == "application/grpc");
  CHECK(reply.fields.find("grpc-status") == nullptr);
  CHECK(reply.body == as_message("said hello"));
  CHECK(reply.header_blocks == 2);
  CHECK(reply.trailers.get("grpc-status") == "0");
  const auto counted = site.counters("Say");
  CHECK(counted.started == 1);
  CHECK(counted.messages_in == 1);
  CHECK(counted.messages_out == 1);
  CHECK(counted.handled[0] == 1);
  http::MetricsPage page;
  grpc::add_metrics(page, {counted});
  const std::string labels = R"({grpc_service="test.Echo",grpc_method="Say",grpc_type="unary")";
  CHECK(page.render().find("grpc_server_started_total" + labels + "} 1\n") != std::string::npos);
  CHECK(page.render().find("grpc_server_handled_total" + labels + R"(,grpc_code="OK"} 1)") != std::string::npos);
}

TEST_CASE("a refusal is one block of headers with an encoded text") {
  GrpcSite site;
  Http2Client client(site.port());
  const Http2Reply& reply = client.wait_for(client.ask("POST", "/test.Echo/Refuse", grpc_fields(), as_message("")));
  CHECK(reply.status == 200);
  CHECK(reply.header_blocks == 1);
  CHECK(reply.ended);
  CHECK(reply.grpc_status() == "5 etcdserver: 100%25 %C3%A4");
}

TEST_CASE("an invalid call fails with the standard gRPC status") {
  GrpcSite site;
  Http2Client client(site.port());
  const std::string hello = as_message("hello");
  CHECK(status_of(client, "/test.Echo/Sing", hello) == "12 unknown method Sing for service test.Echo");
  CHECK(status_of(client, "/test.Other/Say", hello) == "12 unknown service test.Other");
  CHECK(status_of(client, "/Say", hello) == "12 malformed method name: \"/Say\"");
  CHECK(status_of(client, "/test.Echo/Say", {}) == "13 the request contains no message");
  CHECK(status_of(client, "/test.Echo/Say", hello.substr(0, 7)) == "13 the request ended in the middle of a message");
  CHECK(status_of(client, "/test.Echo/Say", as_message(std::string(100'001, 'x'))) ==
        "8 grpc: received message larger than max (100001 vs. 100000)");
  CHECK(status_of(client, "/test.Echo/Say", hello, grpc_fields("5 seconds")) == "13 malformed grpc-timeout: 5 seconds");
  CHECK(status_of(client, "/test.Echo/Throw", hello) == "13 internal error: the request handler failed");
  CHECK(status_of(client, "/test.Echo/Forget", hello) == "13 internal error: the request handler sent no response");
  std::string compressed = hello;
  compressed[0] = 1;
  http::Fields fields = grpc_fields();
  fields.add("grpc-encoding", "gzip");
  CHECK(status_of(client, "/test.Echo/Say", compressed, fields) ==
        "12 grpc: Decompressor is not installed for grpc-encoding \"gzip\"");
  CHECK(client.wait_for(client.ask("GET", "/test.Echo/Say", grpc_fields())).status == 405);
  CHECK(client.wait_for(client.ask("GET", "/test.Echo/Say")).body == "not gRPC");
  CHECK(status_of(client, "/test.Echo/Say", hello) == "0");
}

TEST_CASE("a call ends at its deadline, and when the client cancels it") {
  GrpcSite site;
  Http2Client client(site.port());
  CHECK(status_of(client, "/test.Echo/Wait", as_message(""), grpc_fields("50m")) == "4 context deadline exceeded");
  CHECK(site.gone() == 1);
  const auto id = client.ask("POST", "/test.Echo/Wait", grpc_fields(), as_message(""));
  CHECK(client.wait([&] { return site.counters("Wait").messages_in == 2; }));
  client.reset(id);
  CHECK(client.wait([&] { return site.gone() == 2; }));
  CHECK(site.counters("Wait").handled[1] == 1);
  CHECK(site.counters("Wait").handled[4] == 1);
}

TEST_CASE("a call that arrives after its deadline does not run") {
  GrpcSite site;
  Http2Client client(site.port());
  CHECK(status_of(client, "/test.Echo/Say", as_message("hello"), grpc_fields("0n")) == "4 context deadline exceeded");
  CHECK(site.counters("Say").messages_in == 0);
  CHECK(status_of(client, "/test.Echo/Say", as_message("hello"), grpc_fields("1M")) == "0");
}

TEST_CASE("a deadline in the middle of a message leaves the client time to cancel, and then resets the stream") {
  GrpcSite site;
  Http2Client client(site.port());
  client.stop_reading();
  // On a busy machine a short deadline can pass before the response has begun.
  for (const char* const timeout : {"100m", "1S", "5S"}) {
    const auto began = std::chrono::steady_clock::now();
    const Http2Reply& reply = client.wait_for(client.ask("POST", "/test.Echo/Large", grpc_fields(timeout), as_message("")));
    if (reply.fields.get("grpc-status") == "4") continue;
    CHECK(std::chrono::steady_clock::now() - began >= std::chrono::seconds(2));
    CHECK(reply.reset == NGHTTP2_CANCEL);
    CHECK(reply.trailers.find("grpc-status") == nullptr);
    return;
  }
  FAIL("no response began before its deadline");
}

TEST_CASE("a stream of messages goes both ways until the client ends its half") {
  GrpcSite site;
  Http2Client client(site.port());
  const auto id = client.ask("POST", "/test.Echo/All", grpc_fields(), as_message("one"), false);
  CHECK(client.wait([&] { return client.reply(id).body == as_message("one"); }));
  const std::string two = as_message("two") + as_message("three");
  client.send(id, two.substr(0, 6));
  client.send(id, two.substr(6), true);
  CHECK(client.wait_for(id).body == as_message("one") + two);
  CHECK(client.reply(id).grpc_status() == "0");
}

TEST_CASE("an unread stream blocks no other call and uses a bounded buffer") {
  GrpcSite site;
  Http2Client client(site.port());
  client.stop_reading();
  const auto flood = client.ask("POST", "/test.Echo/Flood", grpc_fields(), as_message(""));
  CHECK(client.wait([&] { return client.reply(flood).body.size() == 65535; }));
  CHECK(site.counters("Flood").messages_out < 200);
  Http2Client other(site.port());
  CHECK(status_of(other, "/test.Echo/Say", as_message("x")) == "0");
  CHECK(site.counters("Flood").messages_out < 200);
}

}  // namespace conclave::test
