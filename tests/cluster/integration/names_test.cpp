#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include "cluster.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::test;

namespace {

Ran ctl_with_silent_names(std::vector<std::string> words) {
  words.insert(words.begin(), {"/usr/bin/env", "LD_PRELOAD=" CONCLAVE_SILENT_NAMES, program("conclavectl")});
  return run(words);
}

}  // namespace

TEST_CASE("each address of a host is an endpoint: one that is silent and one that refuses do not hide the third") {
  const Cluster cluster(1);
  REQUIRE(cluster.ctl({"put", "a", "1"}).code == 0);
  const std::string port = cluster.endpoint(0).substr(cluster.endpoint(0).find(':') + 1);
  asio::io_context io;
  const asio::ip::tcp::acceptor silent(io, {asio::ip::make_address("127.0.0.2"), static_cast<std::uint16_t>(std::stoi(port))});
  const Ran got =
      ctl_with_silent_names({"--endpoints", "three.test:" + port, "--timeout", "20s", "get", "a", "--print-value-only"});
  INFO(got.err);
  CHECK(got.out == "1\n");
}

TEST_CASE("an endpoint whose name servers never answer delays neither the others nor the end of the program") {
  const Cluster cluster(1);
  REQUIRE(cluster.ctl({"put", "a", "1"}).code == 0);
  for (int round = 0; round < 4; ++round) {  // clients begin with any of their endpoints
    const Ran got =
        ctl_with_silent_names({"--endpoints", "n1.silent:7400," + cluster.endpoint(0), "get", "a", "--print-value-only"});
    CHECK(got.out == "1\n");
  }
  const Ran none = ctl_with_silent_names({"--endpoints", "n1.silent:7400", "--timeout", "1s", "get", "a"});
  CHECK(none.code == 1);
  CHECK(none.err.find("cannot resolve n1.silent:7400: no answer from the name servers yet") != std::string::npos);
}
