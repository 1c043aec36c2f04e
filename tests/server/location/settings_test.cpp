/// Which URLs the settings lead to. These tests only compute them: they send nothing.
#include <fstream>

#include "bucket/bucket_location.hpp"
#include "bucket/credential_chain.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::location;

namespace {

AwsConfig config_of(std::map<std::string, std::string> variables, const std::string& config_file = {}) {
  const test::ScratchDir folder;
  variables["HOME"] = folder.path().string();
  variables["AWS_CONFIG_FILE"] = "~/config";
  std::ofstream(folder.path() / "config") << config_file;
  auto config =
      AwsConfig::read([variables](const std::string& name) { return variables.contains(name) ? variables.at(name) : ""; });
  REQUIRE(config.has_value());
  return std::move(*config);
}

std::string text_or_refused(const Result<std::string>& result) { return result ? *result : "refused"; }

}  // namespace

TEST_CASE("a bucket name that AWS's certificate does not cover goes into the path") {
  CHECK(bucket_url("backups", "", "eu-west-1") == "https://backups.s3.eu-west-1.amazonaws.com/");
  CHECK(bucket_url("backups.example.org", "", "eu-west-1") == "https://s3.eu-west-1.amazonaws.com/backups.example.org/");
  CHECK(bucket_url("Old_Name", "", "us-east-1") == "https://s3.us-east-1.amazonaws.com/Old_Name/");
  CHECK(bucket_url("backups", "", "cn-north-1") == "https://backups.s3.cn-north-1.amazonaws.com.cn/");
  CHECK(bucket_url("a.b", "http://127.0.0.1:9000", "us-east-1") == "http://127.0.0.1:9000/a.b/");
}

TEST_CASE("a location or endpoint that cannot work is refused when it is opened") {
  for (const char* place : {"", "s3://", "s3:///a", "s3://a b/c", "s3://a?b", "s3://u@h/c", "s3://../c", "s3://b/../c",
                            "s3://b/./c", "s3://b/a\nb", "s3://b/\xff", "gs://b/c"}) {
    CAPTURE(place);
    const auto opened = open_location(place, "http://127.0.0.1:9000");
    REQUIRE_FALSE(opened.has_value());
    CHECK(opened.error().code == Errc::invalid_argument);
  }
  for (const char* endpoint :
       {"127.0.0.1:9000", "ftp://host", "http://", "http://a b", "http://h:port", "http://h?a", "http://u:secret@h"}) {
    CAPTURE(endpoint);
    const auto opened = open_location("s3://b/c", endpoint);
    REQUIRE_FALSE(opened.has_value());
    CHECK(opened.error().context.find("secret") == std::string::npos);
  }
}

TEST_CASE("the most specific endpoint setting wins") {
  const std::string profile = "[default]\nendpoint_url = http://profile/\n";
  const std::string services = profile + "services = own\n[services own]\ns3 =\n  endpoint_url = http://services\n";
  const auto s3 = [](const AwsConfig& config) { return text_or_refused(config.endpoint("s3")); };
  CHECK(s3(config_of({})).empty());
  CHECK(s3(config_of({}, profile)) == "http://profile");
  CHECK(s3(config_of({}, services)) == "http://services");
  CHECK(text_or_refused(config_of({}, services).endpoint("sts")) == "http://profile");
  CHECK(s3(config_of({{"AWS_ENDPOINT_URL", "http://all"}}, services)) == "http://all");
  CHECK(s3(config_of({{"AWS_ENDPOINT_URL", "http://all"}, {"AWS_ENDPOINT_URL_S3", "http://s3"}}, services)) == "http://s3");
  CHECK(s3(config_of({{"AWS_ENDPOINT_URL", "http://all"}, {"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "True"}})).empty());
}

TEST_CASE("a mistyped endpoint setting does not fall back to AWS") {
  CHECK_FALSE(config_of({{"AWS_ENDPOINT_URL", "minio:9000"}}).endpoint("s3").has_value());
  CHECK_FALSE(config_of({}, "[default]\nservices = missing\n").endpoint("s3").has_value());
}

TEST_CASE("AWS's STS is the default only for a bucket at AWS") {
  CHECK(text_or_refused(sts_url(config_of({{"AWS_REGION", "eu-west-1"}}), false)) == "https://sts.eu-west-1.amazonaws.com");
  CHECK(text_or_refused(sts_url(config_of({{"AWS_ENDPOINT_URL_STS", "http://sts"}}), true)) == "http://sts");
  const auto refused = sts_url(config_of({}), true);
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().context.find("AWS_ENDPOINT_URL_STS") != std::string::npos);
}

TEST_CASE("container credentials have a URL only if a variable gives one, and use plain HTTP only locally") {
  const auto full = [](const char* url) {
    return text_or_refused(container_credentials_url(config_of({{"AWS_CONTAINER_CREDENTIALS_FULL_URI", url}})));
  };
  const auto relative = [](const char* path) {
    return text_or_refused(container_credentials_url(config_of({{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", path}})));
  };
  CHECK(text_or_refused(container_credentials_url(config_of({}))).empty());
  for (const char* url : {"http://127.0.0.1:1/a?b", "http://localhost/a", "http://[::1]/a", "https://agent.invalid/a"})
    CHECK(full(url) == url);
  for (const char* url : {"http://agent.invalid/a", "http://127.0.0.1.invalid/", "http://127.0.0.1@agent.invalid/", "/a"})
    CHECK(full(url) == "refused");
  CHECK(relative("/v2/credentials/a").ends_with("/v2/credentials/a"));
  CHECK(relative(".invalid/a") == "refused");
}

TEST_CASE("a command is split as a shell splits it") {
  using Words = std::vector<std::string>;
  CHECK(split_words(R"( "/a b/c"  --x='1 "2' d\ e "f\"\g" '' $HOME )") ==
        Words{"/a b/c", "--x=1 \"2", "d e", "f\"\\g", "", "$HOME"});
  CHECK_FALSE(split_words("a 'b").has_value());
  CHECK_FALSE(split_words("a\\").has_value());
}

TEST_CASE("an error in a shared file names the line and does not quote it") {
  const auto parsed = parse_ini("[default]\n\nsecret\n", "credentials");
  REQUIRE_FALSE(parsed.has_value());
  CHECK(parsed.error().context.starts_with("credentials:3: "));
  CHECK(parsed.error().context.find("secret") == std::string::npos);
}
