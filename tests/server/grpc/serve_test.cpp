#include <cstdio>
#include <cstdlib>

#include "conclave/test/catch.hpp"
#include "grpc_site.hpp"

namespace conclave::test {

// Not a test but what clients.py talks to: CERT and KEY name files for TLS.
TEST_CASE("serves until its input ends", "[.serve]") {
  http::Options options;
  if (const char* const cert = std::getenv("CERT")) options.tls.cert_file = cert;
  if (const char* const key = std::getenv("KEY")) options.tls.key_file = key;
  const GrpcSite site(options);
  std::printf("%u\n", unsigned{site.port()});
  std::fflush(stdout);
  while (std::getchar() != EOF) {
  }
}

}  // namespace conclave::test
