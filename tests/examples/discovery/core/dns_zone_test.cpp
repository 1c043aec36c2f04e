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
  for (const char* const other : {"example.com", "org", "", "wwwexample.org", "9.0.0.10.in-addr.arpa", "10.in-addr.arpa"})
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
  for (int last = 0; last < 5; ++last)
    CHECK(test.ask(std::to_string(last) + ".0.0.10.in-addr.arpa", type_ptr).code == ResponseCode::refused);
}
