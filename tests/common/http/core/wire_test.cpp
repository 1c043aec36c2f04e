#include "conclave/http_core/grpc_wire.hpp"

#include "conclave/test/catch.hpp"

namespace conclave::test {
namespace {

using grpc::Code;
using grpc::MessageReader;

std::string framed(const std::string& message, char flag = 0) {
  const auto prefix = grpc::message_prefix(message.size());
  std::string bytes(prefix.data(), prefix.size());
  bytes[0] = flag;
  return bytes + message;
}

Code refusal_of(const std::string& bytes, const std::string& encoding = {}) {
  MessageReader reader(1000, encoding);
  reader.add(bytes);
  CHECK_FALSE(reader.next().has_value());
  return reader.refusal() ? reader.refusal()->code : Code::ok;
}

}  // namespace

TEST_CASE("messages come out as they went in, however the bytes are cut") {
  const std::vector<std::string> messages = {"one", "", std::string(700, 'x'), "two"};
  std::string bytes;
  for (const std::string& message : messages) bytes += framed(message);
  for (std::size_t piece = 1; piece <= bytes.size(); piece += 1 + piece / 3) {
    MessageReader reader(1000, {});
    std::vector<std::string> seen;
    for (std::size_t at = 0; at < bytes.size(); at += piece) {
      reader.add(bytes.substr(at, piece));
      while (auto message = reader.next()) seen.push_back(std::move(*message));
    }
    CHECK(seen == messages);
    CHECK_FALSE(reader.in_message());
  }
}

TEST_CASE("a message that is too large or compressed is refused before it is there") {
  CHECK(refusal_of(framed(std::string(1001, 'x')).substr(0, 5)) == Code::resource_exhausted);
  CHECK(refusal_of(framed("x", 1), "gzip") == Code::unimplemented);
  CHECK(refusal_of(framed("x", 1)) == Code::internal);
  CHECK(refusal_of(framed("x", 2)) == Code::internal);
  CHECK(refusal_of(framed("whole").substr(0, 7)) == Code::ok);
}

TEST_CASE("timeouts have up to eight digits and a unit") {
  CHECK(grpc::parse_timeout("100m") == milliseconds(100));
  CHECK(grpc::parse_timeout("5S") == seconds(5));
  CHECK(grpc::parse_timeout("99999999u") == microseconds(99'999'999));
  CHECK(grpc::parse_timeout("99999999H") == std::chrono::hours(24 * 365));
  for (const char* wrong : {"", "S", "5", "5x", "-5S", "123456789S", "5 S", "0x5S"}) CHECK_FALSE(grpc::parse_timeout(wrong));
}

TEST_CASE("status texts travel as printable ASCII") {
  CHECK(grpc::encode_text("etcdserver: key is not provided") == "etcdserver: key is not provided");
  CHECK(grpc::encode_text("50% \xc3\xa4\n") == "50%25 %C3%A4%0A");
}

TEST_CASE("the method is what follows the last slash") {
  CHECK(grpc::split_method("/etcdserverpb.KV/Range")->service == "etcdserverpb.KV");
  CHECK(grpc::split_method("/etcdserverpb.KV/Range")->method == "Range");
  CHECK_FALSE(grpc::split_method("/etcdserverpb.KV"));
  CHECK(grpc::is_grpc("application/grpc"));
  CHECK(grpc::is_grpc("application/grpc+proto"));
  CHECK_FALSE(grpc::is_grpc("application/grpc-web"));
  CHECK_FALSE(grpc::is_grpc("application/json"));
}

}  // namespace conclave::test
