#include "audit_log.hpp"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::app;

namespace {

class AuditDirectory {
 public:
  AuditDirectory() { std::filesystem::create_directories(path_); }
  ~AuditDirectory() { std::filesystem::remove_all(path_); }
  AuditDirectory(const AuditDirectory&) = delete;
  AuditDirectory& operator=(const AuditDirectory&) = delete;
  [[nodiscard]] std::string file(const std::string& name = "audit") const { return path_ / name; }
  [[nodiscard]] std::vector<nlohmann::json> lines(const std::string& name = "audit") const {
    std::vector<nlohmann::json> out;
    std::ifstream in(file(name));
    for (std::string line; std::getline(in, line);) out.push_back(nlohmann::json::parse(line));
    return out;
  }

 private:
  std::filesystem::path path_ = std::filesystem::temp_directory_path() / ("conclave-audit-" + std::to_string(::getpid()));
};

AuditRecord put_by(const std::string& user, std::uint64_t revision) {
  AuditRecord record;
  record.user = user;
  record.address = "10.0.0.7";
  record.operation = "put";
  record.keys = {{"team/a", {}, false}};
  record.revision = revision;
  return record;
}

AuditLog::Options to_file(const AuditDirectory& directory) {
  AuditLog::Options options;
  options.file = directory.file();
  return options;
}

NullLogSink silent;

}  // namespace

TEST_CASE("an audit line is JSON that says who did what to which keys") {
  AuditRecord record = put_by("ann", 7);
  record.time = std::chrono::system_clock::time_point(std::chrono::seconds(86'400));
  CHECK(
      audit_line(record) ==
      R"({"time":"1970-01-02T00:00:00.000000Z","user":"ann","address":"10.0.0.7","operation":"put","keys":["team/a"],"revision":7,"result":"done"})"
      "\n");
  record.keys = {{"a\"\n", "b", true}, {"c", {}, true}, {"\xff", {}, false}};
  record.refused = "permission denied";
  const auto read = nlohmann::json::parse(audit_line(record));
  CHECK(read["keys"] == nlohmann::json::parse(R"([{"from":"a\"\n","to":"b"},{"from":"c"},{"hex":"ff"}])"));
  CHECK(read["result"] == "refused");
  CHECK(read["why"] == "permission denied");
}

TEST_CASE("all that was added is written before the audit log ends, in order") {
  const AuditDirectory directory;
  {
    const auto log = AuditLog::open(to_file(directory), silent);
    REQUIRE(log.has_value());
    for (std::uint64_t i = 1; i <= 1000; ++i) (*log)->add(put_by("ann", i));
  }
  const auto lines = directory.lines();
  REQUIRE(lines.size() == 1000);
  for (std::size_t i = 0; i < lines.size(); ++i) CHECK(lines[i]["revision"] == i + 1);
}

TEST_CASE("what may be left out is still written if it was refused") {
  const AuditDirectory directory;
  AuditLog::Options options = to_file(directory);
  options.left_out = {"put"};
  {
    const auto log = AuditLog::open(std::move(options), silent);
    (*log)->add(put_by("ann", 1));
    AuditRecord refused = put_by("eve", 0);
    refused.refused = "permission denied";
    (*log)->add(std::move(refused));
  }
  const auto lines = directory.lines();
  REQUIRE(lines.size() == 1);
  CHECK(lines.front()["user"] == "eve");
}

TEST_CASE("an audit log that is full goes on in a new file and keeps as many old ones as it may") {
  const AuditDirectory directory;
  AuditLog::Options options = to_file(directory);
  options.file_bytes_max = audit_line(put_by("ann", 1)).size() * 2;
  options.old_files_max = 2;
  {
    const auto log = AuditLog::open(std::move(options), silent);
    for (std::uint64_t i = 1; i <= 9; ++i) (*log)->add(put_by("ann", i));
  }
  CHECK(directory.lines().size() == 1);
  CHECK(directory.lines().front()["revision"] == 9);
  CHECK(directory.lines("audit.1").front()["revision"] == 7);
  CHECK(directory.lines("audit.2").front()["revision"] == 5);
  CHECK_FALSE(std::filesystem::exists(directory.file("audit.3")));
}

TEST_CASE("an audit log whose file was moved away makes a new one when it is told") {
  const AuditDirectory directory;
  {
    const auto log = AuditLog::open(to_file(directory), silent);
    std::filesystem::rename(directory.file(), directory.file("moved"));
    (*log)->reopen();
    (*log)->add(put_by("ann", 2));
  }
  CHECK(directory.lines("moved").empty());
  CHECK(directory.lines().size() == 1);
}

TEST_CASE("an audit log says how many records it could not take") {
  const AuditDirectory directory;
  AuditLog::Options options = to_file(directory);
  options.waiting_max = 0;
  std::uint64_t dropped = 0;
  {
    const auto log = AuditLog::open(std::move(options), silent);
    for (std::uint64_t i = 1; i <= 3; ++i) (*log)->add(put_by("ann", i));
    dropped = (*log)->dropped();
  }
  CHECK(dropped == 3);
  const auto lines = directory.lines();
  REQUIRE(lines.size() == 1);
  CHECK(lines.front()["why"] == "3 records could not be written");
}

TEST_CASE("an audit log that cannot be written is refused with its name") {
  AuditLog::Options options;
  options.file = "/proc/no/such/audit";
  const auto log = AuditLog::open(std::move(options), silent);
  REQUIRE_FALSE(log.has_value());
  CHECK(log.error().context.find("/proc/no/such/audit") != std::string::npos);
}
