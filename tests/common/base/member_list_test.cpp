#include "conclave/base/member_list.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;

TEST_CASE("a list of members is sorted by name") {
  CHECK(parse_member_list("b=[::1]:2,a=https://host:1") == std::vector<ListedMember>{{"a", "host:1"}, {"b", "[::1]:2"}});
}

TEST_CASE("a wrong list of members is refused with the item") {
  const auto refusal = [](std::string_view text) { return parse_member_list(text).error().context; };
  CHECK(refusal("a=h:1,b") == "'b' is not NAME=HOST:PORT");
  CHECK(refusal("a=unix://h:1") == "'a=unix://h:1' is not NAME=HOST:PORT");
  CHECK(refusal("a=h:1, b=h:2").starts_with("' b=h:2' has an invalid name"));
  CHECK(refusal("a=h:1,a=h:2") == "'a=h:2' has the same name as another member");
  CHECK(refusal("a=h:1,b=h:1") == "'b=h:1' has the same address as another member");
  CHECK(refusal("") == "the list of members is empty");
  CHECK(refusal("a=h:1,b=h:2,c=h:3,d=h:4,e=h:5,f=h:6,g=h:7,h=h:8,i=h:9,j=h:10") == "the member list has more than 9 members");
}
