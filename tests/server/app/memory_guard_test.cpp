#include "memory_guard.hpp"

#include <unistd.h>

#include <fstream>
#include <vector>

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::app;

namespace {

/// A directory that looks like a machine's root.
class FakeRoot {
 public:
  FakeRoot() { write("proc/meminfo", "MemFree:  1 kB\nMemTotal:        1000 kB\n"); }
  ~FakeRoot() { std::filesystem::remove_all(path_); }
  FakeRoot(const FakeRoot&) = delete;
  FakeRoot& operator=(const FakeRoot&) = delete;
  void write(const std::string& file, const std::string& text) const {
    std::filesystem::create_directories((path_ / file).parent_path());
    std::ofstream(path_ / file) << text;
  }
  [[nodiscard]] std::uint64_t limit() const { return memory_limit(path_); }

 private:
  std::filesystem::path path_ = std::filesystem::temp_directory_path() / ("conclave-memory-" + std::to_string(::getpid()));
};

}  // namespace

TEST_CASE("the memory of a process is the machine's where no control group says less") {
  const FakeRoot root;
  CHECK(root.limit() == 1'024'000);
  root.write("proc/self/cgroup", "0::/system.slice/conclaved.service\n");
  root.write("sys/fs/cgroup/system.slice/conclaved.service/memory.max", "max\n");
  CHECK(root.limit() == 1'024'000);
  root.write("sys/fs/cgroup/system.slice/memory.max", "500000\n");
  CHECK(root.limit() == 500'000);
  root.write("sys/fs/cgroup/system.slice/conclaved.service/memory.max", "400000\n");
  CHECK(root.limit() == 400'000);
}

TEST_CASE("the limit at which the kernel throttles a process counts too") {
  const FakeRoot root;
  root.write("proc/self/cgroup", "0::/system.slice/conclaved.service\n");
  root.write("sys/fs/cgroup/system.slice/conclaved.service/memory.max", "400000\n");
  root.write("sys/fs/cgroup/system.slice/conclaved.service/memory.high", "max\n");
  CHECK(root.limit() == 400'000);
  root.write("sys/fs/cgroup/system.slice/memory.high", "300000\n");
  CHECK(root.limit() == 300'000);
}

TEST_CASE("control groups of version 1 bound it too, also in a container that sees only its own") {
  const FakeRoot root;
  root.write("proc/self/cgroup", "5:cpu,cpuacct:/a\n4:memory:/docker/0123\n0::/\n");
  root.write("sys/fs/cgroup/memory/memory.limit_in_bytes", "300000\n");
  CHECK(root.limit() == 300'000);
  root.write("sys/fs/cgroup/memory/docker/0123/memory.limit_in_bytes", "200000\n");
  CHECK(root.limit() == 200'000);
}

TEST_CASE("the guard tells once that memory is low, and once that it is not any more") {
  std::uint64_t used = 0;
  int given_back = 0;
  MemoryGuard guard(1'600, [&] { return used; }, [&] { ++given_back; });
  Instant now{};
  const auto poll = [&]() -> std::string {
    now += milliseconds(100);
    const auto news = guard.poll(now);
    return !news ? "" : news->low ? "low" : "room";
  };
  CHECK(poll().empty());
  used = 1'399;
  CHECK(poll().empty());
  used = 1'400;
  CHECK_FALSE(guard.poll(now).has_value());  // too soon
  CHECK(poll() == "low");
  CHECK(given_back == 0);
  CHECK(poll().empty());
  CHECK(given_back == 1);
  used = 1'300;
  CHECK(poll().empty());
  used = 1'299;
  CHECK(poll() == "room");
  CHECK(poll().empty());
}

TEST_CASE("without a bound nobody looks") {
  MemoryGuard guard(0, [] { return std::uint64_t{1} << 60; });
  CHECK_FALSE(guard.poll(Instant(seconds(1))).has_value());
}

TEST_CASE("a process knows what memory it has taken") {
  const std::uint64_t before = own_memory();
  std::vector<char> taken(64 << 20, 'x');
  CHECK(own_memory() >= before + (60U << 20));
  CHECK(taken[taken.size() / 2] == 'x');
}

TEST_CASE("memory is low while the keys could not be deleted at once") {
  MemoryGuard guard(256 << 20, [] { return std::uint64_t{150} << 20; }, [] {});
  guard.reserve_for_deleting(100'000, 2'000'000);
  CHECK_FALSE(guard.poll(Instant(seconds(1))).has_value());
  SECTION("many keys") { guard.reserve_for_deleting(800'000, 16'000'000); }
  SECTION("long keys") { guard.reserve_for_deleting(100'000, 100'000'000); }
  CHECK(guard.poll(Instant(seconds(2))).value().low);
  guard.reserve_for_deleting(0, 0);
  CHECK_FALSE(guard.poll(Instant(seconds(3))).value().low);
}
