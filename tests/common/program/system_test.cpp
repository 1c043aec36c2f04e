#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fstream>
#include <thread>

#include "conclave/program/atomic_file.hpp"
#include "conclave/program/kept_command.hpp"
#include "conclave/program/process.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace std::chrono_literals;

namespace {

std::string output_of(const std::string& script, program::SpawnOptions options = {}) {
  options.command = {"sh", "-c", script};
  return program::run(std::move(options), {.capture_bytes_max = 4096}).value().output;
}

std::string content_of(const std::filesystem::path& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace

TEST_CASE("a command's output and exit status are returned") {
  const auto ran = program::run({.command = {"sh", "-c", "echo a; echo b >&2; exit 3"}}, {.capture_bytes_max = 10});
  REQUIRE(ran);
  CHECK(ran->output == "a\n");
  CHECK(ran->errors == "b\n");
  CHECK(program::describe_exit(ran->status) == "exited with code 3");
}

TEST_CASE("a command that cannot be started is an error with its errno") {
  int number = 0;
  const auto missing = program::spawn({.command = {"/no/such/program"}}, &number);
  REQUIRE_FALSE(missing);
  CHECK(missing.error().context == "cannot run '/no/such/program': No such file or directory");
  CHECK(number == ENOENT);
  CHECK_FALSE(program::spawn({.command = {"true"}, .before_exec = [] { return EPERM; }}, &number));
  CHECK(number == EPERM);
}

TEST_CASE("a command is killed on timeout, on cancellation and for too much output") {
  CHECK(program::run({.command = {"sleep", "600"}}, {.timeout = 10ms}).error().code == Errc::timeout);
  CHECK(program::run({.command = {"sleep", "600"}}, {.cancelled = [] { return true; }}).error().code == Errc::cancelled);
  CHECK(program::run({.command = {"yes"}}, {.capture_bytes_max = 100}).error().code == Errc::too_large);
}

TEST_CASE("a kept command has the results of any other") {
  const auto ran = program::run({.command = {"sh", "-c", "echo a; exit 3"}}, {.capture_bytes_max = 10, .with_keeper = true});
  REQUIRE(ran);
  CHECK(ran->output == "a\n");
  CHECK(program::describe_exit(ran->status) == "exited with code 3");
  int number = 0;
  CHECK_FALSE(program::KeptCommand::start({.command = {"/no/such/program"}}, &number));
  CHECK(number == ENOENT);
  CHECK(program::children_of(getpid()).empty());
}

TEST_CASE("a kept command that still runs is killed with its orphans when its handle goes") {
  std::vector<program::Descendant> processes;
  {
    auto command = program::KeptCommand::start({.command = {"sh", "-c", "(sleep 600 &); kill -STOP $$"}});
    REQUIRE(command);
    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (!command->was_stopped() && std::chrono::steady_clock::now() < deadline) std::this_thread::sleep_for(5ms);
    processes = command->processes();
    CHECK(processes.size() == 2);
    CHECK_FALSE(command->status());
  }
  CHECK(program::descendants_of(getpid()).empty());
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
  for (const auto& process : processes) CHECK(kill(process.pid, 0) != 0);
}

TEST_CASE("a child inherits only what its options say") {
  CHECK(output_of("echo $HOME", {.variables = {{"HOME", "/x"}}}) == "/x\n");
  CHECK(output_of("echo \"[$HOME]\"", {.inherit_environment = false}) == "[]\n");
  CHECK(output_of("readlink /proc/self/fd/0", {.input = program::null_device}) == "/dev/null\n");
  CHECK(output_of("pwd", {.before_exec = [] { return chdir("/") == 0 ? 0 : errno; }}) == "/\n");
  const std::string leads_group = "[ $(cut -d' ' -f5 /proc/$$/stat) = $$ ] && echo yes";
  CHECK(output_of(leads_group) == "yes\n");
  CHECK(output_of(leads_group, {.group = program::ProcessGroup::same}).empty());

  const int file = open("/dev/zero", O_RDONLY);
  const std::string look = "readlink /proc/$$/fd/" + std::to_string(file);
  CHECK(output_of(look).empty());
  CHECK(output_of(look, {.before_exec = [&] { return ::fcntl(file, F_SETFD, 0); }}) == "/dev/zero\n");
  close(file);

  const auto before = signal(SIGHUP, SIG_IGN);
  CHECK(output_of("kill -HUP $$; echo alive").empty());
  CHECK(output_of("kill -HUP $$; echo alive", {.reset_ignored_signals = false}) == "alive\n");
  signal(SIGHUP, before);
}

TEST_CASE("a file is replaced only by commit, and no temporary file remains") {
  const test::ScratchDir directory;
  const auto path = directory.path() / "file";
  const program::FileOptions options{.suffix = GENERATE(".new", "", ".XXXXXX.part"), .durable = GENERATE(true, false)};
  REQUIRE(program::write_atomically(path, "old", options));
  const bool commits = GENERATE(true, false);
  {
    auto file = program::AtomicFile::create(path, options);
    REQUIRE(file);
    REQUIRE((file->append("discarded") && file->truncate() && file->append("ne") && file->append("w")));
    CHECK(content_of(path) == "old");
    if (commits) REQUIRE(file->commit());
  }
  CHECK(content_of(path) == (commits ? "new" : "old"));
  CHECK(std::distance(std::filesystem::directory_iterator(directory.path()), {}) == 1);
  CHECK_THAT(program::write_atomically(path / "below", "").error().context,
             Catch::Matchers::StartsWith("cannot create " + path.string()));
}

TEST_CASE("a second writer of a file does not disturb the first, and what a dead one left is replaced") {
  const test::ScratchDir directory;
  const auto path = directory.path() / "file";
  REQUIRE(program::write_atomically(directory.path() / "file.new", "left by a dead writer"));
  const bool is_unique = GENERATE(false, true);
  const program::FileOptions options{.suffix = is_unique ? ".XXXXXX.new" : ".new"};
  auto first = program::AtomicFile::create(path, options);
  REQUIRE((first && first->append("fir")));
  const auto second = program::write_atomically(path, "second", options);
  REQUIRE(second.has_value() == is_unique);
  if (!second) CHECK_THAT(second.error().context, Catch::Matchers::EndsWith("another process is writing it"));
  REQUIRE((first->append("st") && first->commit()));
  CHECK(content_of(path) == "first");
}
