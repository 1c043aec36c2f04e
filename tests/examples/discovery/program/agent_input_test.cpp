#include "agent/records.hpp"
#include "agent/service_file.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::discovery;

namespace {

Result<ServiceFile> mail_file(const std::string& rest) {
  return service_file_from("name = 'mail'\nport = 25\n" + rest, {"host:mail", "10.0.0.7"});
}

std::string mail_file_error(const std::string& rest) {
  const auto file = mail_file(rest);
  return file ? "none" : file.error().context;
}

}  // namespace

TEST_CASE("a service's address is an IP address or a host name") {
  for (const std::string good : {"192.0.2.1", "2001:db8::1", "mx", "mx-1.example.org", "mx.example.org.", "stack_mx_1"})
    CHECK(mail_file("address = '" + good + "'").value_or(ServiceFile()).instance.address == good);
  CHECK(mail_file("address = '[2001:db8::2]'").value_or(ServiceFile()).instance.address == "2001:db8::2");
  for (const std::string bad : {"0.0.0.0", "::", "[::]", "192.0.2.1:25", "mx:25", "[::1]:25", "smtp://mx", " mx", "192.0.2.1 ",
                                "192.0.2.300", "192.0.2.0/24", "a..b", "mx;", "[mx]"}) {
    CAPTURE(bad);
    CHECK_THAT(mail_file_error("address = '" + bad + "'"), Catch::Matchers::StartsWith("address: '"));
  }
}

TEST_CASE("a service file warns of what DNS cannot serve and of the agent's own metadata") {
  CHECK(mail_file("tags = ['v2.7']").value().warnings.empty());
  const auto file = mail_file("tags = ['ok', 'a..b']\n[meta]\nfailing = 'x'").value();
  REQUIRE(file.warnings.size() == 2);
  CHECK_THAT(file.warnings[0], Catch::Matchers::StartsWith("meta.failing: ignored"));
  CHECK_THAT(file.warnings[1], Catch::Matchers::StartsWith("tags: DNS cannot serve 'a..b'"));
  CHECK(file.instance.meta.empty());
}

TEST_CASE("one check may be a plain table, and durations have units") {
  const auto file = mail_file("[check]\ntcp = 'mx:25'\ninterval = '2m15s'\ntimeout = '20s'").value();
  REQUIRE(file.checks.size() == 1);
  CHECK(file.checks[0].interval == seconds(135));
  CHECK(file.checks[0].timeout == seconds(20));
  CHECK(mail_file_error("check = ['x']") == "check: must be written as [[check]] tables");
}

TEST_CASE("an HTTP check keeps its password to itself, and a header cannot add another") {
  const auto file = mail_file("[check]\nhttp = 'https://bo:secret@mx:8443?full=1'").value();
  CHECK(describe(file.checks.at(0)) == "https://mx:8443/?full=1");
  const std::string check = "[check]\nhttp = 'http://mx/'\n";
  CHECK_THAT(mail_file_error(check + R"(headers = {A = "1\r\nB: 2"})"),
             Catch::Matchers::StartsWith("check 1, headers.A: must not"));
  CHECK(mail_file_error(check + "headers = {'A: 1' = '2'}") == "check 1, headers: 'A: 1' is not the name of a header");
  CHECK(mail_file_error(check + "key = '/k'") == "check 1, key: needs cert");
  CHECK_THAT(mail_file_error("[check]\nhttp = 'mx:80/health'"), Catch::Matchers::StartsWith("check 1, http: must be http://"));
}

TEST_CASE("the key of a clash names its instance") {
  CHECK(clashing_instance("/conclave/service-clash/eu/mail//mx:1/77") == InstanceName{"eu/mail", "mx:1"});
  CHECK_FALSE(clashing_instance("/conclave/service-clash/mail//mx"));
}

TEST_CASE("min_available is a number or a percentage") {
  CHECK(mail_file("min_available = 2").value_or(ServiceFile()).min_available == Minimum{2, false});
  CHECK(mail_file("min_available = '50%'").value_or(ServiceFile()).min_available == Minimum{50, true});
  for (const std::string bad : {"-1", "0.5", "true", "'150%'", "'half'", "[1]"})
    CHECK_THAT(mail_file_error("min_available = " + bad), Catch::Matchers::StartsWith("min_available: must be a number"));
}
