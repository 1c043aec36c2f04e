#include "conclave/gateway_core/message_json.hpp"
#include "conclave/test/catch.hpp"
#include "etcd/cluster.pb.h"
#include "etcd/election.pb.h"
#include "etcd/lease.pb.h"
#include "etcd/watch.pb.h"

using namespace conclave;
using namespace conclave::gateway;

namespace {

/// What a request in JSON is as a message, in JSON again; or what is wrong with it.
template <class Request>
std::string read_back(ByteView text) {
  Problem problem;
  const JsonDocument document = JsonDocument::parse(text, {}, problem);
  Request request;
  read_message(document.root(problem), request);
  return problem ? problem->text : to_json(request);
}

}  // namespace

TEST_CASE("a message is read and written with every kind of field") {
  const std::string create = R"({"create_request":{"key":"YQ==","range_end":"Yg==","start_revision":"5","progress_notify":true,)"
                             R"("filters":["NOPUT","NODELETE"],"prev_kv":true,"watch_id":"7","fragment":true}})";
  CHECK(read_back<etcdserverpb::WatchRequest>(create) == create);
  CHECK(read_back<etcdserverpb::WatchRequest>(R"({"createRequest":{"filters":[0,1],"watchId":7.0,"key":"_-8"}})") ==
        R"({"create_request":{"key":"/+8=","filters":["NOPUT","NODELETE"],"watch_id":"7"}})");
  CHECK(read_back<etcdserverpb::MemberAddRequest>(R"({"peerURLs":["http://a:1","http://b:1"]})") ==
        R"({"peerURLs":["http://a:1","http://b:1"]})");
  CHECK(read_back<etcdserverpb::LeaseGrantRequest>(R"({"TTL":"-9223372036854775808","ID":7})") ==
        R"({"TTL":"-9223372036854775808","ID":"7"})");
  CHECK(read_back<etcdserverpb::MoveLeaderRequest>(R"({"targetID":"18446744073709551615"})") ==
        R"({"targetID":"18446744073709551615"})");
}

TEST_CASE("fields that are absent, null or unknown leave a message as it is") {
  CHECK(read_back<etcdserverpb::WatchRequest>(R"({"unknown":{},"create_request":null})") == "{}");
  CHECK(read_back<etcdserverpb::WatchRequest>(R"({"progress_request":{}})") == R"({"progress_request":{}})");
}

TEST_CASE("what does not fit a message is told with the path to it") {
  CHECK(read_back<etcdserverpb::WatchRequest>(R"({"create_request":[]})") ==
        "invalid value for field create_request: expected an object");
  CHECK(read_back<etcdserverpb::WatchRequest>(R"({"create_request":{"filters":["NO"]}})") ==
        "invalid value for field create_request.filters[0]: expected one of NOPUT NODELETE");
  CHECK(read_back<etcdserverpb::MemberAddRequest>(R"({"peerURLs":["a",1]})") ==
        "invalid value for field peerURLs[1]: expected a string");
  CHECK(read_back<v3electionpb::ProclaimRequest>(R"({"leader":{"key":"%"}})") ==
        "invalid value for field leader.key: expected a base64 string");
  CHECK(read_back<etcdserverpb::HashResponse>(R"({"hash":4294967296})") ==
        "invalid value for field hash: expected an integer from 0 to 2^32-1");
}

TEST_CASE("error bodies carry what clients of every version read") {
  CHECK(error_body({Code::not_found, "etcdserver: requested lease not found"}) ==
        R"({"error":"etcdserver: requested lease not found","message":"etcdserver: requested lease not found","code":5})"
        "\n");
  CHECK(stream_error_line({Code::unavailable, "a \"b\""}) ==
        R"({"error":{"grpc_code":14,"http_code":503,"message":"a \"b\"","http_status":"Service Unavailable","code":14}})"
        "\n");
  CHECK(http_status(api_error(Errc::compacted, "").code) == 400);
  CHECK(http_status(api_error(Errc::overloaded, "").code) == 429);
  CHECK(http_status(api_error(Errc::unsupported, "x").code) == 501);
}
