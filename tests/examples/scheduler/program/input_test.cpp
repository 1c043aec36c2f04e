#include <filesystem>

#include "conclave/test/catch.hpp"
#include "park.hpp"

namespace conclave::test {

TEST_CASE("a schedule stores the zone that `date` would use, or is refused") {
  Park park({.members = 1, .schedulers = 0, .agents = 0});
  const std::string copy = (park.directory() / "zone").string();
  std::filesystem::copy_file("/usr/share/zoneinfo/America/Lima", copy);
  const auto add = [&](const std::string& variable, const std::string& flag) {
    return run({"/usr/bin/env", "TZ=" + variable, program("conclave-scheduler"), "--endpoints", park.cluster().endpoints(),
                "schedule", "add", "z", "--replace", "--cron", "10 4 * * thu-sun", "--time-zone=" + flag, "--", "true"});
  };
  const auto stored = [&](const std::string& variable, const std::string& flag = "") {
    const Ran added = add(variable, flag);
    return added.code != 0 ? added.err : park.look({"schedule", "list"})["schedules"][0]["time_zone"].get<std::string>();
  };
  for (const std::string& lima :
       std::vector<std::string>{"America/Lima", ":America/Lima", ":/usr/share/zoneinfo/America/Lima", copy})
    CHECK(stored(lima) == "America/Lima");
  CHECK(stored("KST-9") == "Etc/GMT-9");
  CHECK(stored("<-04>4") == "Etc/GMT+4");
  CHECK(stored("") == "UTC");
  CHECK(stored("Etc/UTC") == "UTC");
  CHECK(stored("Africa/Cairo", "localtime") == "Africa/Cairo");
  CHECK(stored("Nowhere/Land", "Asia/Seoul") == "Asia/Seoul");
  for (const char* const variable : {"Nowhere/Land", "IST-5:30", "EET-2EEST,M3.5.0/3,M10.5.0/4", "/no/such/file"}) {
    const Ran refused = add(variable, "");
    CHECK(refused.code == 2);
    CHECK(refused.err.find("TZ='" + std::string(variable) + "'") != std::string::npos);
  }
  CHECK(add("UTC", "UTC+3").code == 2);
  CHECK(park.look({"schedule", "list"})["schedules"][0]["cron"] == "10 4 * * thu-sun");
  CHECK(park.verb({"schedule", "add", "never", "--cron", "0 0 31 11 *", "--", "true"}).code == 2);
}

TEST_CASE("a mistyped agent and a misplaced flag are named") {
  Park park({.members = 1, .schedulers = 0, .agents = 0});
  for (const char* const verb : {"drain", "undrain"}) {
    const Ran ran = park.verb({verb, "rakc1"});
    CHECK(ran.code == 3);
    CHECK(ran.err.find("'rakc1'") != std::string::npos);
  }
  const Ran misplaced = park.verb({"submit", "--name", "x", "--", "true"});
  CHECK(misplaced.code == 2);
  CHECK(misplaced.err.starts_with("conclave-scheduler: --name: use --id"));
}

}  // namespace conclave::test
