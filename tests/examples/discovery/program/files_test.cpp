#include <sys/stat.h>

#include <fstream>
#include <sstream>

#include "agent/service_file.hpp"
#include "command_line.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "render/output_file.hpp"
#include "skydns/skydns_record.hpp"

using namespace conclave;
using namespace conclave::discovery;

namespace {

const FileDefaults file_defaults{"host:web", "10.0.0.7"};

std::string wrong_with(const std::string& text) {
  const auto file = service_file_from(text, file_defaults);
  return file ? "nothing" : file.error().context;
}

std::string text_of_file(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

recipes::core::ServiceRecord record_at(const std::string& address, std::uint16_t port) {
  recipes::core::ServiceRecord record;
  record.address = address;
  record.port = port;
  return record;
}

}  // namespace

TEST_CASE("a service file says what is registered and how it is checked") {
  const auto file = service_file_from(R"(
name = "web"
port = 8080
tags = ["a", "b"]
weight = 5
[meta]
dc = "fra"
[[check]]
http = "http://127.0.0.1:8080/health?x=1"
status = 204
interval = 0.5
failures = 3
[[check]]
tcp = "[::1]:8080"
[[check]]
command = ["/bin/true", ""]
[[check]]
heartbeat = "/run/web"
within = 10
timeout = "1m"
)",
                                      file_defaults);
  REQUIRE(file);
  CHECK(file->service == "web");
  CHECK(file->instance.id == "host:web");
  CHECK(file->instance.address == "10.0.0.7");
  CHECK(file->instance.meta.at("dc") == "fra");
  REQUIRE(file->checks.size() == 4);
  const auto& page = std::get<HttpCheck>(file->checks[0].what);
  CHECK(page.url == "http://127.0.0.1:8080/health?x=1");
  CHECK(page.status == 204);
  CHECK(file->checks[0].interval == std::chrono::milliseconds(500));
  CHECK(file->checks[0].thresholds.failures == 3);
  CHECK(std::get<TcpCheck>(file->checks[1].what) == TcpCheck{"::1", 8080});
  CHECK(std::get<CommandCheck>(file->checks[2].what).words == std::vector<std::string>{"/bin/true", ""});
  CHECK(std::get<HeartbeatCheck>(file->checks[3].what).within == std::chrono::seconds(10));
  CHECK(file->checks[3].timeout == std::chrono::minutes(1));
}

TEST_CASE("an error in a service file names its key") {
  const std::string good = "name = \"web\"\nport = 80\n";
  CHECK(wrong_with(good) == "nothing");
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"port = 80", "name: is required"},
      {"name = \"web\"", "port: is required"},
      {"name = \"web\"\npotr = 81", "port: is required; unknown key: potr"},
      {"nmae = \"web\"\nport = 81", "name: is required; unknown key: nmae"},
      {"name = \"web\"\nport = 81\n[check]\nbody = \"ok\"\nhtp = \"x\"",
       "check 1, tcp, http, command, heartbeat: a check needs exactly one of these keys; unknown key: htp"},
      {"name = \"web\"\nport = 70000", "port: must be an integer from 1 to 65535"},
      {good + "tag = [\"a\"]", "tag: unknown key"},
      {good + "tags = [1]", "tags: must be a list of strings"},
      {good + "weight = -1", "weight: must be an integer"},
      {good + "[meta]\na = 1", "meta.a: must be a string"},
      {good + "[[check]]\ninterval = 1", "check 1, tcp, http, command, heartbeat: a check needs exactly one"},
      {good + "[[check]]\ntcp = \"host\"", "check 1, tcp: must be HOST:PORT"},
      {good + "[[check]]\nhttp = \"ftp://host/\"", "check 1, http: must be http://HOST:PORT/PATH"},
      {good + "[[check]]\nhttp = \"http://host/a b\"", "check 1, http: must be http://HOST:PORT/PATH"},
      {good + "[[check]]\ncommand = []", "check 1, command: must not be empty"},
      {good + "[[check]]\nheartbeat = \"run\"", "check 1, heartbeat: must be an absolute path"},
      {good + "[[check]]\ntcp = \"a:1\"\ninterval = 0", "check 1, interval: must be a duration"},
      {"name = \"web", "line 1: "},
  };
  for (const auto& [text, why] : cases) {
    CAPTURE(text);
    CHECK_THAT(wrong_with(text), Catch::Matchers::StartsWith(why));
  }
}

TEST_CASE("a service file is read in any supported encoding") {
  const std::string plain = "name = \"web\"\nport = 80\ntags = [\"gr\u00fcn\"]\n";
  std::string windows = "\xEF\xBB\xBF", wide = "\xFF\xFE";
  for (const char c : plain) windows += c == '\n' ? std::string("\r\n") : std::string(1, c);
  for (const char32_t c : U"name = \"web\"\r\nport = 80\r\ntags = [\"gr\u00fcn\"]\r\n")
    if (c != 0) wide += {static_cast<char>(c & 0xFFU), static_cast<char>(c >> 8U)};
  const auto file = service_file_from(plain, file_defaults);
  REQUIRE(file);
  CHECK(file->instance.tags == std::vector<std::string>{"gr\u00fcn"});
  CHECK(service_file_from(windows, file_defaults).value_or(ServiceFile()) == *file);
  CHECK(service_file_from(wide, file_defaults).value_or(ServiceFile()) == *file);
  CHECK_THAT(wrong_with("name = \"web\"\nversion = \"\xE9\"\n"), Catch::Matchers::StartsWith("line:2: "));
}

TEST_CASE("every duration option accepts units, and plain seconds") {
  const std::vector<std::vector<std::string>> options = {{"ls", "--timeout"},
                                                         {"agent", "--ttl"},
                                                         {"agent", "--leave-after"},
                                                         {"dns", "--ttl"},
                                                         {"dns", "--negative-ttl"},
                                                         {"top", "--every"},
                                                         {"render", "--template", "nginx", "--interval"},
                                                         {"render", "--template", "nginx", "--settle"}};
  for (const std::vector<std::string>& option : options) {
    for (const char* const value : {"1m", "60", "60.0"}) {
      std::vector<std::string> words = option;
      words.emplace_back(value);
      CAPTURE(words);
      CommandLine line;
      CHECK_NOTHROW(command_line::parse(line.app, words));
      CHECK(line.flags.connection.timeout == std::chrono::seconds(option.back() == "--timeout" ? 60 : 10));
    }
  }
}

TEST_CASE("skydns keys are reversed names and can be parsed back") {
  const std::string root = skydns_root("/skydns/", labels_from("Example.org."));
  CHECK(root == "/skydns/org/example/service/");
  CHECK(skydns_key(root, {"web", "10-1"}) == "/skydns/org/example/service/web/10-1");
  CHECK(skydns_key(root, {"mail/out", "host:a"}) == "/skydns/org/example/service/mail_2fout/host_3aa");
  CHECK(skydns_key(root, {"web", "A"}) == "/skydns/org/example/service/web/x__41");
  for (const InstanceName& name :
       {InstanceName{"x_", "x__41"}, InstanceName{"web", "1"}, InstanceName{"a/b//", "_ .\xff"}, InstanceName{"A_2f", "Z"}})
    CHECK(skydns_instance(root, skydns_key(root, name)) == name);
  for (const char* const other : {"web", "web/", "/1", "web/_", "web/_2", "web/_2G", "web/a b", "web/a/b"})
    CHECK(skydns_instance(root, root + other) == std::nullopt);
  auto record = record_at("10.0.0.1", 80);
  CHECK(skydns_value(record, 5) == R"({"host":"10.0.0.1","port":80,"ttl":5,"weight":1})");
  CHECK(is_same_for_skydns(*skydns_value(record, 5), *skydns_value(record, 60)));
  CHECK_FALSE(is_same_for_skydns(*skydns_value(record, 5), *skydns_value(record_at("10.0.0.1", 81), 5)));
  CHECK_FALSE(is_same_for_skydns(*skydns_value(record, 5), "noise"));
  record.state = recipes::core::ServiceState::draining;
  CHECK(skydns_value(record, 5) == std::nullopt);
}

TEST_CASE("the output file changes atomically, keeps its mode, and only if the check passes") {
  const test::ScratchDir scratch;
  const std::string path = scratch.path() / "file", link = scratch.path() / "link", loaded = scratch.path() / "loaded";
  OutputFile file{path, "grep -q good \"$FILE\"", "cp \"$FILE\" " + loaded, std::chrono::seconds(20)};
  CHECK(write_output_file(file, "good 1").value_or(Written::same) == Written::changed);
  CHECK(write_output_file(file, "good 1").value_or(Written::changed) == Written::same);
  REQUIRE(chmod(path.c_str(), 0640) == 0);
  std::filesystem::create_symlink(path, link);
  file.path = link;
  CHECK(write_output_file(file, "good 2").value_or(Written::same) == Written::changed);
  CHECK(std::filesystem::is_symlink(link));
  struct stat there{};
  REQUIRE(stat(path.c_str(), &there) == 0);
  CHECK((there.st_mode & 07777) == 0640);
  CHECK(reload(file));
  CHECK(text_of_file(loaded) == "good 2");
  const auto refused = write_output_file(file, "bad");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().context.find("was not changed") != std::string::npos);
  CHECK(text_of_file(path) == "good 2");
  const auto entries = std::distance(std::filesystem::directory_iterator(scratch.path()), {});
  CHECK(entries == 3);  // no draft is left
}
