#include "conclave/base/member_downtime.hpp"

#include "conclave/test/catch.hpp"

namespace conclave {

TEST_CASE("a voter may stop only while the others are sound and a quorum") {
  std::vector<MemberHealth> members{{"n1"}, {"n2"}, {"n3"}};
  members[0].alarms = {"disk-low"};
  members[1].alarms = {"backup-behind", "an-alarm-of-a-later-version"};
  CHECK(may_stop(members, {"n1"}).objection.empty());
  for (const std::string alarm :
       {"disk-damaged", "disk-failing", "disk-low", "disk-full", "disk-stalled", "memory-low", "log-lost"}) {
    members[2].alarms = {alarm};
    CHECK(may_stop(members, {"n1"}).objection == "n3 has the alarm " + alarm);
  }
  members[2].problem = "timed out";
  CHECK(may_stop(members, {"n1"}).objection == "n3 is down: timed out");
  members.pop_back();
  CHECK(may_stop(members, {"n1"}).objection == "n1 is needed: the other voters are no quorum");
  members.pop_back();
  CHECK(may_stop(members, {"n1"}).objection.empty());
}

}  // namespace conclave
