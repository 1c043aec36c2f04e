#include "new_directory.hpp"

#include <filesystem>
#include <fstream>

#include "bare_member.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "directories.hpp"

using namespace conclave;
using namespace conclave::storage;
using namespace conclave::storage::test;

TEST_CASE("a reserved incarnation survives restarts and serves one directory only") {
  const conclave::test::ScratchDir scratch;
  auto options = small_options(scratch.path() / "data");
  options.incarnation = reserve_incarnation(options.directory).value();
  CHECK(reserve_incarnation(options.directory) == options.incarnation);
  CHECK(open_storage(options).value().opened.incarnation == options.incarnation);
  CHECK(reserve_incarnation(options.directory).error().code == Errc::already_exists);

  SECTION("a creation that was interrupted before the log begins again under the same one") {
    std::filesystem::remove_all(options.directory / "log");
    CHECK(reserve_incarnation(options.directory) == options.incarnation);
    CHECK(names_in(options.directory) == std::set<std::string>{"INCARNATION", "LOCK"});
  }
  SECTION("nothing of it is left beside the data") { CHECK_FALSE(std::filesystem::exists(options.directory / "INCARNATION")); }
}

TEST_CASE("a directory with somebody's files is neither reserved nor filled") {
  const conclave::test::ScratchDir scratch;
  std::ofstream(scratch.path() / "notes") << "mine";
  CHECK(fill_directory(scratch.path(), [](const auto&) { return Result<void>(); }).error().code == Errc::already_exists);
  CHECK(names_in(scratch.path()) == std::set<std::string>{"notes"});
  CHECK(reserve_incarnation(scratch.path()).error().code == Errc::corruption);
  CHECK(std::filesystem::exists(scratch.path() / "notes"));
}

TEST_CASE("a directory is filled in place, whole or not at all") {
  const conclave::test::ScratchDir scratch;
  const auto root = scratch.path() / "data";
  const auto write_files = [](const std::filesystem::path& staging) {
    std::filesystem::create_directories(staging / "db");
    std::ofstream(staging / "IDENTITY") << "whole";
    return Result<void>();
  };
  const auto failing = [&](const std::filesystem::path& staging) {
    return write_files(staging).and_then([] { return Result<void>(fail(Errc::io_error, "disk full")); });
  };
  CHECK(fill_directory(root, failing).error().context == "disk full");
  CHECK_FALSE(std::filesystem::exists(root));

  // As a crash leaves it while the files are being moved up.
  for (const char* name : {"restoring.part", "log", "lost+found"}) std::filesystem::create_directories(root / name);
  CHECK(open_storage(small_options(root)).error().code == Errc::corruption);
  REQUIRE(fill_directory(root, write_files).has_value());
  CHECK(names_in(root) == std::set<std::string>{"IDENTITY", "LOCK", "db", "lost+found"});
  CHECK(fill_directory(root, write_files).error().code == Errc::already_exists);
}

TEST_CASE("a member clears its own interrupted restore, and refuses to start on an operator's") {
  const conclave::test::ScratchDir scratch;
  const auto root = scratch.path() / "data";
  const bool is_own = GENERATE(true, false);
  if (is_own) REQUIRE(reserve_incarnation(root).has_value());
  std::filesystem::create_directories(root / "restoring.part");
  for (int start = 0; start < 2; ++start) CHECK(reserve_incarnation(root).has_value() == is_own);
  CHECK(std::filesystem::exists(root / "restoring.part") != is_own);
}
