/// The credentials, requests and signatures are the examples of Amazon S3's API reference. Nothing is sent.
#include "bucket/signature.hpp"

#include "bucket/url.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::location {
namespace {

std::string example_signature(const std::string& target, std::vector<std::string> headers = {}, ByteView upload = {}) {
  HttpRequest request;
  request.method = upload.empty() ? "GET" : "PUT";
  request.url = "https://examplebucket.s3.amazonaws.com" + target;
  request.headers = std::move(headers);
  request.signing = Signing{{"id", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", {}, {}}, "us-east-1", "s3"};
  const std::string header =
      signed_headers(request, upload, std::chrono::sys_days(std::chrono::year(2013) / 5 / 24)).value().back();
  return header.substr(header.rfind('=') + 1);
}

}  // namespace

TEST_CASE("requests get the signatures that AWS documents") {
  CHECK(example_signature("/?max-keys=2&prefix=J") == "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
  CHECK(example_signature("/test.txt", {"Range:  bytes=0-9 "}) ==
        "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  CHECK(example_signature("/test%24file.text", {"Date: Fri, 24 May 2013 00:00:00 GMT", "x-amz-storage-class: REDUCED_REDUNDANCY"},
                          "Welcome to Amazon S3.") == "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
}

TEST_CASE("a URL is signed as it is sent") {
  const RequestTarget target = target_of_url("http://[::1]:9000/b//a%2Bb?token=%2B%20%2F").value();
  CHECK(target.host == "[::1]:9000");
  CHECK(target.path == "/b//a%2Bb");
  CHECK(target.query == "token=%2B%20%2F");
  CHECK(target_of_url("https://localhost:443").value().host == "localhost");
  CHECK(target_of_url("http://localhost:443").value().host == "localhost:443");
  CHECK_FALSE(target_of_url("https://local host/").has_value());
}

}  // namespace conclave::location
