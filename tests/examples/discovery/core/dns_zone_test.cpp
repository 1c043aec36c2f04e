#include "conclave/discovery_core/dns_zone.hpp"

#include <set>

#include "conclave/discovery_core/services.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::discovery;

namespace {

constexpr std::uint16_t type_a = 1, type_ptr = 12, type_txt = 16, type_aaaa = 28, type_srv = 33, type_soa = 6, type_ns = 2;

struct ZoneUnderTest {
  DnsZone zone{labels_from("Example.org."), {address_bytes("10.0.0.53")}};
  Prng random{1};

  void put(const std::string& service, const std::string& id, const std::string& json) { zone.apply(key_of({service, id}), &json); }
  DnsAnswer ask(const std::string& name, std::uint16_t type) { return zone.answer(labels_from(name), type, random); }
  std::set<std::string> addresses(const std::string& name, std::uint16_t type = type_a) {
    std::set<std::string> all;
    for (const DnsRecord& record : ask(name, type).answers) all.insert(std::get<std::string>(record.data));
    return all;
  }
};

std::set<std::string> bytes(const std::vector<std::string>& addresses) {
  std::set<std::string> all;
  for (const std::string& address : addresses) all.insert(address_bytes(address));
  return all;
}

}  // namespace

TEST_CASE("a name resolves to the instances that accept traffic") {
  ZoneUnderTest test;
  test.put("db", "a", R"({"address":"10.0.0.1","port":5432,"tags":["Primary"],"meta":{"dc":"fra"}})");
  test.put("db", "b", R"({"address":"10.0.0.2","port":5432,"meta":{"dc":"ber"}})");
  test.put("db", "c", R"({"address":"10.0.0.3","port":5432,"state":"draining"})");
  test.put("db", "d", R"({"address":"10.0.0.4","port":5432,"state":"unhealthy"})");
  test.put("db", "e", R"({"address":"10.0.0.5","port":5432,"weight":0})");
  test.put("db", "f", R"({"address":"2001:db8::1","port":5432})");
  CHECK(test.addresses("db.service.example.org") == bytes({"10.0.0.1", "10.0.0.2"}));
  CHECK(test.addresses("DB.Service.EXAMPLE.org.") == bytes({"10.0.0.1", "10.0.0.2"}));
  CHECK(test.addresses("db.service.example.org", type_aaaa) == bytes({"2001:db8::1"}));
  CHECK(test.addresses("primary.db.service.example.org") == bytes({"10.0.0.1"}));
  CHECK(test.addresses("db.service.ber.example.org") == bytes({"10.0.0.2"}));
  CHECK(test.addresses("_postgres._tcp.db.service.example.org") == bytes({"10.0.0.1", "10.0.0.2"}));
  test.zone.apply(key_of({"db", "a"}), nullptr);
  CHECK(test.addresses("db.service.example.org") == bytes({"10.0.0.2"}));
}

TEST_CASE("a name gives kept instances only while it has no live one, or its service has too few") {
  const Standing standing = GENERATE(Standing::needed, Standing::spare);
  ZoneUnderTest test;
  const std::string old = R"({"address":"10.0.0.1","port":5432,"tags":["primary"],"meta":{"dc":"fra"}})";
  test.zone.apply(key_of({"db", "a"}), &old, standing);
  test.put("db", "b", R"({"address":"10.0.0.2","port":5432,"tags":["primary"],"state":"unhealthy"})");
  CHECK(test.addresses("primary.db.service.example.org") == bytes({"10.0.0.1"}));
  test.put("db", "b", R"({"address":"10.0.0.2","port":5432,"tags":["primary"]})");
  CHECK(test.addresses("primary.db.service.example.org") == bytes({"10.0.0.2"}));
  CHECK(test.ask("_sql._tcp.primary.db.service.example.org", type_srv).answers.size() == 1);
  CHECK(test.addresses("db.service.fra.example.org") == bytes({"10.0.0.1"}));
  CHECK(test.addresses("db.service.example.org").size() == (standing == Standing::needed ? 2U : 1U));
}

TEST_CASE("a negative answer has the right code and the zone's SOA") {
  ZoneUnderTest test;
  test.put("db", "c", R"({"address":"10.0.0.3","port":5432,"state":"draining"})");
  const auto check = [&](const std::string& name, std::uint16_t type, ResponseCode code) {
    CAPTURE(name, type);
    const DnsAnswer answer = test.ask(name, type);
    CHECK(answer.code == code);
    CHECK(answer.answers.empty());
    REQUIRE(answer.authority.size() == 1);
    CHECK(answer.authority.front().type == RecordType::soa);
  };
  check("db.service.example.org", type_a, ResponseCode::ok);  // it exists, though nothing new goes there
  check("db.service.example.org", type_txt, ResponseCode::ok);
  check("service.example.org", type_a, ResponseCode::ok);
  check("example.org", type_a, ResponseCode::ok);
  check("web.service.example.org", type_a, ResponseCode::no_such_name);
  check("x.db.service.example.org", type_a, ResponseCode::no_such_name);
  check("db.service.fra.example.org", type_a, ResponseCode::no_such_name);
  check("0a000009.addr.example.org", type_a, ResponseCode::no_such_name);
  check("zz.addr.example.org", type_a, ResponseCode::no_such_name);
  for (const char* const other : {"example.com", "org", "", "wwwexample.org", "9.0.0.10.in-addr.arpa", "11.in-addr.arpa"})
    CHECK(test.ask(other, type_a).code == ResponseCode::refused);
}

TEST_CASE("SRV answers have ports, targets and their addresses; PTR resolves an address to its services") {
  ZoneUnderTest test;
  test.put("db", "a", R"({"address":"10.0.0.1","port":5432,"weight":70000})");
  const DnsAnswer answer = test.ask("db.service.example.org", type_srv);
  REQUIRE(answer.answers.size() == 1);
  const auto& srv = std::get<SrvData>(answer.answers.front().data);
  CHECK(srv.port == 5432);
  CHECK(srv.weight == 65535);
  CHECK(srv.target == labels_from("0a000001.addr.example.org"));
  REQUIRE(answer.additional.size() == 1);
  CHECK(answer.additional.front().owner == srv.target);
  CHECK(test.addresses("0a000001.addr.example.org") == bytes({"10.0.0.1"}));
  const DnsAnswer back = test.ask("1.0.0.10.in-addr.arpa", type_ptr);
  REQUIRE(back.answers.size() == 1);
  CHECK(std::get<Labels>(back.answers.front().data) == labels_from("db.service.example.org"));
  CHECK(test.ask("example.org", type_soa).answers.size() == 1);
  CHECK(test.ask("example.org", type_ns).answers.size() == 1);
  CHECK(test.addresses("ns.example.org") == bytes({"10.0.0.53"}));
}

TEST_CASE("TXT has the version and metadata, but not the agent's own fields") {
  ZoneUnderTest test;
  test.put("db", "a",
           R"({"address":"10.0.0.1","port":1,"version":"2","meta":{"dc":"fra","checks":"command /secret","failed":"x"}})");
  const DnsAnswer answer = test.ask("db.service.example.org", type_txt);
  REQUIRE(answer.answers.size() == 1);
  CHECK(std::get<std::vector<std::string>>(answer.answers.front().data) == std::vector<std::string>{"version=2", "dc=fra"});
}

TEST_CASE("heavier instances come first more often, and an answer is bounded") {
  ZoneUnderTest test;
  test.put("web", "heavy", R"({"address":"10.0.0.1","port":80,"weight":3})");
  test.put("web", "light", R"({"address":"10.0.0.2","port":80,"weight":1})");
  int heavy_first = 0;
  for (int i = 0; i < 4000; ++i)
    if (std::get<std::string>(test.ask("web.service.example.org", type_a).answers.front().data) == address_bytes("10.0.0.1"))
      ++heavy_first;
  CHECK(heavy_first > 2800);
  CHECK(heavy_first < 3200);
  for (int i = 0; i < 1000; ++i)
    test.put("many", std::to_string(i),
             R"({"port":80,"address":"10.1.)" + std::to_string(i / 250) + "." + std::to_string(i % 250) + "\"}");
  CHECK(test.addresses("many.service.example.org").size() == answers_max);
  CHECK(test.zone.size() == 1002);
}

TEST_CASE("removing all instances leaves the zone empty") {
  ZoneUnderTest test;
  Prng random(5);
  for (int i = 0; i < 5000; ++i) {
    const std::string service = random.chance(1, 2) ? "web" : "WEB";
    const std::string id = std::to_string(random.below(20));
    const std::string address = "10.0.0." + std::to_string(random.below(5));
    if (random.chance(1, 2))
      test.put(service, id, R"({"port":80,"address":")" + address + "\"}");
    else
      test.zone.apply(key_of({service, id}), nullptr);
  }
  for (int id = 0; id < 20; ++id)
    for (const char* const service : {"web", "WEB"}) test.zone.apply(key_of({service, std::to_string(id)}), nullptr);
  CHECK(test.zone.size() == 0);
  CHECK(test.ask("web.service.example.org", type_a).code == ResponseCode::no_such_name);
  CHECK(test.ask("_tcp.web.service.example.org", type_a).code == ResponseCode::no_such_name);
  for (int last = 0; last < 5; ++last)
    CHECK(test.ask(std::to_string(last) + ".0.0.10.in-addr.arpa", type_ptr).code == ResponseCode::refused);
}

TEST_CASE("names, tags and data centres may contain dots, and their parents exist while they do") {
  ZoneUnderTest test;
  test.put("Pay.v3", "a", R"({"address":"10.0.0.1","port":1,"tags":["r2.7"],"meta":{"dc":"west.eu"}})");
  test.put("service", "a", R"({"address":"10.0.0.2","port":1,"meta":{"dc":"service"}})");
  for (const std::string name : {"pay.v3.service", "r2.7.pay.v3.service", "_a._udp.r2.7.pay.v3.service.west.eu"})
    CHECK(test.addresses(name + ".example.org") == bytes({"10.0.0.1"}));
  CHECK(test.addresses("service.service.service.example.org") == bytes({"10.0.0.2"}));
  CHECK(std::get<Labels>(test.ask("1.0.0.10.in-addr.arpa", type_ptr).answers.at(0).data) ==
        labels_from("pay.v3.service.example.org"));
  const auto check = [&](const std::vector<std::string>& names, ResponseCode code) {
    for (const std::string& name : names) {
      CAPTURE(name);
      const DnsAnswer answer = test.ask(name + ".example.org", type_a);
      CHECK(answer.code == code);
      CHECK(answer.answers.empty());
    }
  };
  const std::vector<std::string> parents{
      "v3.service", "7.pay.v3.service", "_tcp.pay.v3.service", "_udp.r2.7.pay.v3.service.west.eu",
      "eu",         "west.eu",          "service.west.eu",     "v3.service.west.eu"};
  check(parents, ResponseCode::ok);
  check({"_tcp.v3.service", "8.pay.v3.service", "service.eu", "east.eu", "_tcp", "_a._tcp.service"}, ResponseCode::no_such_name);
  CHECK(test.zone.problems().empty());
  test.zone.apply(key_of({"Pay.v3", "a"}), nullptr);
  check(parents, ResponseCode::no_such_name);
}

TEST_CASE("the parents of an instance's reverse name answer address queries only") {
  ZoneUnderTest test;
  test.put("db", "a", R"({"address":"10.2.0.1","port":1})");
  test.put("db", "b", R"({"address":"fd12::1","port":1})");
  for (const char* const name : {"10.in-addr.arpa", "0.2.10.in-addr.arpa", "f.ip6.arpa", "1.d.f.ip6.arpa"}) {
    CHECK(test.ask(name, type_a).code == ResponseCode::ok);
    CHECK(test.ask(name, type_soa).code == ResponseCode::refused);
  }
  for (const char* const name :
       {"3.10.in-addr.arpa", "253.in-addr.arpa", "a.0.ip6.arpa", "x.in-addr.arpa", "in-addr.arpa", "a.home.arpa"})
    CHECK(test.ask(name, type_a).code == ResponseCode::refused);
}

TEST_CASE("a host name is served as its addresses, or as a CNAME if the service has no address at all") {
  ZoneUnderTest test;
  const std::string name = "db.service.example.org";
  test.put("db", "a", R"({"address":"Pg1.Corp.","port":1})");
  const DnsAnswer alias = test.ask(name, type_aaaa);
  REQUIRE(alias.answers.size() == 1);
  CHECK(alias.answers.front().type == RecordType::cname);
  CHECK(std::get<Labels>(alias.answers.front().data) == labels_from("pg1.corp"));
  CHECK(test.ask("_pg._tcp." + name, type_a).answers.empty());
  CHECK(std::get<SrvData>(test.ask(name, type_srv).answers.at(0).data).target == labels_from("pg1.corp"));
  test.put("db", "b", R"({"address":"10.0.0.2","port":1})");
  CHECK(test.addresses(name) == bytes({"10.0.0.2"}));
  CHECK(test.ask(name, type_aaaa).answers.empty());
  CHECK(test.zone.set_host_addresses("pg1.corp", {address_bytes("10.0.0.2"), address_bytes("10.0.0.9"), address_bytes("fd00::9")}));
  CHECK(test.addresses(name) == bytes({"10.0.0.2", "10.0.0.9"}));
  CHECK(test.ask(name, type_a).answers.size() == 2);
  CHECK(test.addresses(name, type_aaaa) == bytes({"fd00::9"}));
  CHECK(test.ask(name, type_srv).additional.size() == 4);
  CHECK(test.zone.addresses_at(labels_from(name)) == std::vector{address_bytes("10.0.0.2")});
  test.zone.apply(key_of({"db", "a"}), nullptr);
  CHECK_FALSE(test.zone.has_host("pg1.corp"));
}

TEST_CASE("equal records of several instances are sent once") {
  ZoneUnderTest test;
  test.put("db", "a", R"({"address":"10.0.0.1","port":1,"version":"7","weight":2})");
  test.put("db", "b", R"({"address":"10.0.0.1","port":1,"version":"7","weight":3})");
  CHECK(test.ask("db.service.example.org", type_txt).answers.size() == 1);
  const DnsAnswer answer = test.ask("db.service.example.org", type_srv);
  REQUIRE(answer.answers.size() == 1);
  CHECK(std::get<SrvData>(answer.answers.front().data).weight == 5);
  test.put("db", "c", R"({"address":"10.0.0.1","port":2,"version":"8"})");
  CHECK(test.ask("db.service.example.org", type_txt).answers.size() == 2);
  CHECK(test.ask("db.service.example.org", type_srv).answers.size() == 2);
  CHECK(test.ask("db.service.example.org", type_srv).additional.size() == 1);
}

TEST_CASE("an address that cannot be served is left out and reported") {
  ZoneUnderTest test;
  for (const std::string address :
       {"", "0.0.0.0", "::", "[fd00::1]", "10.0.0.1:80", "tcp://db", "10.0.0.1 ", "10.0.0.256", "a..b", "-a", "a/b"}) {
    CAPTURE(address);
    test.put("db", "a", R"({"port":1,"address":")" + address + "\"}");
    for (const std::uint16_t type : {type_a, type_aaaa, type_srv}) CHECK(test.ask("db.service.example.org", type).answers.empty());
    CHECK(test.zone.problems().at(key_of({"db", "a"})).starts_with("the address '" + address + "' is not served: it "));
  }
  for (const std::string address : {"db", "db_1.corp.", "3com.example", "::1"}) {
    test.put("db", "a", R"({"port":1,"address":")" + address + "\"}");
    CHECK(test.zone.problems().empty());
  }
}

TEST_CASE("names, tags and values that cannot be served are reported until they are gone") {
  ZoneUnderTest test;
  test.put(std::string(64, 'n'), "a", R"({"address":"10.0.0.1","port":1})");
  test.put("noise", "a", "[");
  test.put("db", "a", R"({"address":"10.0.0.2","port":1,"tags":["x.","old"]})");
  CHECK(test.zone.problems().size() == 3);
  CHECK(test.addresses("old.db.service.example.org") == bytes({"10.0.0.2"}));
  test.put("db", "a", R"({"address":"10.0.0.2","port":1,"tags":["old"]})");
  test.zone.apply(key_of({"noise", "a"}), nullptr);
  test.zone.apply(key_of({std::string(64, 'n'), "a"}), nullptr);
  CHECK(test.zone.problems().empty());
  test.put("old.db", "a", R"({"address":"10.0.0.3","port":1})");
  CHECK(test.addresses("old.db.service.example.org") == bytes({"10.0.0.3"}));
  CHECK(test.zone.problems().at(key_of({"db", "a"})) == "the tag 'old' is not served: the service 'old.db' has the same DNS name");
}
