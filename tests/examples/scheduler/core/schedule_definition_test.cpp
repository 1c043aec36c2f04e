#include "conclave/scheduler_core/schedule_definition.hpp"

#include "conclave/test/catch.hpp"
#include "site.hpp"

namespace conclave::scheduler {

TEST_CASE("a list of words must begin with a program") {
  using Commands = std::vector<std::vector<std::string>>;
  for (const char* const line : {"cd /tmp && echo hi", "/opt/backup --full", "date>/tmp/x", "~/bin/x", "$HOME/x", "./x", "bin/x"})
    CHECK_FALSE(check_startable("command", {line}, "").has_value());
  for (const auto& command : Commands{{"cd", "/tmp"}, {".", "/etc/profile"}, {"PATH=/opt", "x"}, {"A=1", "x"}, {"nice x", "y"}})
    CHECK_FALSE(check_startable("command", command, "/srv").has_value());
  for (const auto& command :
       Commands{{"sh", "-c", "cd / && ls"}, {"/my app/x", "-v"}, {"/v=1/x"}, {"./x"}, {"[", "a", "]"}, {"g++"}})
    CHECK(check_startable("command", command, "/srv").has_value());
}

TEST_CASE("in a file, a string runs in a shell and a list does not") {
  using Words = std::vector<std::string>;
  const auto parse = [](const std::string& fields) {
    return parse_schedules(R"({"id": "n", "cron": "@daily", "time_zone": "UTC", )" + fields + "}", test::Site::all_zones);
  };
  const Spec job = parse(R"("command": "dump > f", "on_failure": "alarm")").value().at(0).record.job;
  CHECK(job.command == Words{"/bin/sh", "-c", "dump > f"});
  CHECK(job.on_failure == Words{"/bin/sh", "-c", "alarm"});
  CHECK(parse(R"("command": ["grep", "&&", "*"])").value().at(0).record.job.command == Words{"grep", "&&", "*"});
  for (const char* const value : {R"("")", R"(" \n")", R"("a\u0000b")", "7", "null", "[]"})
    CHECK_FALSE(parse(std::string(R"("command": )") + value).has_value());
}

TEST_CASE("one argument runs in a shell unless it is only a program") {
  for (const char* const line : {"cd /tmp && ls", "/opt/backup --full", "date>/tmp/x", "~/bin/x", "rm *.tmp", "A=1 x"})
    CHECK(command_of_argument(line) == shell_command(line));
  for (const char* const word : {"true", "g++", "/opt/report", "/v=1/x[1]", "./x"})
    CHECK(command_of_argument(word) == std::vector<std::string>{word});
}

TEST_CASE("a stored schedule equals its definition, whatever has happened to it since") {
  const std::string job = R"({"id": "n", "cron": "0 2 * * fri-sun", "time_zone": "UTC", "command": ["x"], "count": 500,
                              "overlap": "queue", "catch_up": "all", "outlive_ms": 0, "env": {"A": "é"}})";
  for (const std::string& file : {job, "[" + job + "]", R"({"time_zone": "Asia/Tokyo", "jobs": [)" + job + "]}"}) {
    const auto all = parse_schedules(file, test::Site::all_zones);
    REQUIRE(all.has_value());
    ScheduleRecord wanted = all->at(0).record;
    CHECK((wanted.time_zone == "UTC" && wanted.overlap == Overlap::queue && wanted.catch_up == CatchUp::all));
    test::Site site;
    site.must(AddSchedule{wanted, true});
    site.must(PauseSchedule());
    CHECK(definition_changes(site.record(), wanted).empty());
    wanted.job.count = 600;
    wanted.job.outlive_ms.reset();
    CHECK(definition_changes(site.record(), wanted) == std::vector<std::string>{"count: 500 -> 600", "outlive_ms: 0 -> (default)"});
  }
}

TEST_CASE("only an empty list defines no schedules") {
  for (const char* const file : {"[]", R"({"jobs": []})"}) CHECK(parse_schedules(file, test::Site::all_zones).value().empty());
  for (const char* const file : {"", "{}", "null", "7", "[7]", R"({"jobs": {}})", R"({"jobs": null})", R"({"time_zone": "UTC"})"})
    CHECK_FALSE(parse_schedules(file, test::Site::all_zones).has_value());
}

}  // namespace conclave::scheduler
