#include "conclave/scheduler_core/placement.hpp"
#include "conclave/test/catch.hpp"
#include "pictures.hpp"

namespace conclave::scheduler {

using test::Made;
using test::spec;

TEST_CASE("a job goes where there is room for all it needs, to the least full agent") {
  Made made;
  made.agent("a", {1000, 100, 1});
  made.agent("b", {4000, 400, 4});
  made.agent("c", {4000, 50, 4});
  Placement placement(made.picture);
  Spec wants = spec("x");
  wants.resources = {1000, 100, 1};
  CHECK(placement.place(wants) == "b");
  CHECK(placement.place(wants) == "b");
  CHECK(placement.place(wants) == "b");
  CHECK(placement.place(wants) == "a");
  CHECK(placement.place(wants) == "b");
  CHECK_FALSE(placement.place(wants).has_value());
}

TEST_CASE("what runs takes its room; draining and leaving agents get nothing new") {
  Made made;
  made.agent("a", {0, 0, 2});
  made.agent("b", {0, 0, 2});
  made.submit(spec("x"));
  made.submit(spec("y"));
  made.give("x", "a");
  made.put(made.keys.drain("b"), to_json(DrainRecord{}));
  Placement placement(made.picture);
  CHECK(placement.place(spec("z")) == "a");
  CHECK_FALSE(placement.place(spec("z")).has_value());
  AgentRecord leaving;
  leaving.capacity.slots = 9;
  leaving.leaving = true;
  made.put(made.keys.agent("c"), to_json(leaving));
  CHECK_FALSE([&] {
    return Placement(made.picture).place([] {
      auto s = spec("z");
      s.resources.slots = 3;
      return s;
    }());
  }()
                  .has_value());
}

TEST_CASE("labels must all be there, and an anti-affinity group shares no agent") {
  Made made;
  made.agent("a", {0, 0, 9}, {{"disk", "ssd"}, {"zone", "1"}});
  made.agent("b", {0, 0, 9}, {{"disk", "hdd"}});
  Placement placement(made.picture);
  Spec wants = spec("x");
  wants.labels = {{"disk", "ssd"}, {"zone", "2"}};
  CHECK_FALSE(placement.place(wants).has_value());
  wants.labels = {{"disk", "ssd"}};
  wants.anti_affinity = "g";
  CHECK(placement.place(wants) == "a");
  CHECK_FALSE(placement.place(wants).has_value());
  wants.labels.clear();
  CHECK(placement.place(wants) == "b");
  CHECK_FALSE(placement.place(wants).has_value());
}

TEST_CASE("an array is spread over the values of a label before agents are filled") {
  Made made;
  made.agent("a", {0, 0, 9}, {{"zone", "1"}});
  made.agent("b", {0, 0, 9}, {{"zone", "1"}});
  made.agent("c", {0, 0, 9}, {{"zone", "2"}});
  Placement placement(made.picture);
  Spec wants = spec("x");
  wants.spread = "zone";
  std::map<std::string, int> zones;
  for (int i = 0; i < 6; ++i) ++zones[made.picture.agents.at(*placement.place(wants)).record.labels.at("zone")];
  CHECK(zones == std::map<std::string, int>{{"1", 3}, {"2", 3}});
}

TEST_CASE("room is made by the fewest jobs of lower priority, never by equals") {
  Made made;
  made.agent("a", {0, 0, 2});
  made.agent("b", {0, 0, 2});
  for (const char* id : {"a1", "a2", "b1", "b2"}) {
    Spec low = spec(id);
    low.priority = id[0] == 'a' ? 10 : 50;
    if (id == std::string("b1")) low.resources.slots = 2;
    if (id == std::string("b2")) continue;
    made.submit(low);
    made.give(id, std::string(1, id[0]));
  }
  Spec urgent = spec("u");
  urgent.priority = 50;
  const auto room = Placement(made.picture).make_room(urgent);
  REQUIRE(room.has_value());
  CHECK(room->agent == "a");
  CHECK(room->jobs == std::vector<std::string>{"a1"});
  urgent.priority = 10;
  CHECK_FALSE(Placement(made.picture).make_room(urgent).has_value());
}

TEST_CASE("what becomes free is kept for a job that did not fit, on the agent that lacks least, and on no other") {
  Made made;
  made.agent("a", {0, 0, 4});
  made.agent("b", {0, 0, 4});
  for (const char* id : {"a1", "a2", "a3", "b1", "b2"}) {
    made.submit(spec(id));
    made.give(id, std::string(1, id[0]));
  }
  Placement placement(made.picture);
  Spec large = spec("large");
  large.resources.slots = 4;
  REQUIRE_FALSE(placement.place(large).has_value());
  placement.keep_room(large);
  Spec small = spec("small");
  CHECK(placement.place(small) == "a");  // "b" lacks less
  CHECK_FALSE(placement.place(small).has_value());
  CHECK(placement.why_not(small) == "1 slot needed, 0 free on a");
}

TEST_CASE("why a job fits nowhere names what is missing, and where it is nearest") {
  Made made;
  CHECK(Placement(made.picture).why_not(spec("x")) == "no agent is running");
  made.agent("a", {1000, 100, 4}, {{"disk", "ssd"}, {"zone", "1"}});
  made.agent("b", {1000, 400, 2}, {{"disk", "hdd"}, {"zone", "2"}});
  const auto why = [&](auto change) {
    Spec wants = spec("x");
    change(wants);
    return Placement(made.picture).why_not(wants);
  };
  CHECK(why([](Spec&) {}).empty());
  CHECK(why([](Spec& s) { s.labels = {{"gpu", "a100"}}; }) == "no agent has gpu=a100");
  CHECK(why([](Spec& s) { s.labels = {{"disk", "ssd"}, {"zone", "2"}}; }) == "no agent has disk=ssd and zone=2 together");
  CHECK(why([](Spec& s) { s.resources.memory_mib = 999'999; }) ==
        "no matching agent has 999999 MiB of memory; b has 400");
  CHECK(why([](Spec& s) { s.resources = {0, 400, 4}; }) == "no single agent has enough slots, memory and CPU");
  made.submit(spec("y"));
  made.give("y", "a");
  CHECK(why([](Spec& s) { s.resources.slots = 4; }) == "4 slots needed, 3 free on a");
  made.put(made.keys.drain("a"), to_json(DrainRecord{}));
  CHECK(why([](Spec& s) { s.resources.slots = 4; }) == "all matching agents are drained or shutting down");
}

}  // namespace conclave::scheduler
