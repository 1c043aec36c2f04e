#include "conclave/storage/replacement.hpp"

#include <filesystem>
#include <fstream>

#include "bare_member.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "directories.hpp"

using namespace conclave;
using namespace conclave::storage;
using namespace conclave::storage::test;

namespace {

using EntryNames = std::set<std::string>;

void create_files(const std::filesystem::path& root, const EntryNames& names) {
  for (const std::string& name : names) {
    std::filesystem::create_directories((root / name).parent_path());
    std::ofstream(root / name) << name;
  }
}

EntryNames files_below(const std::filesystem::path& root) {
  EntryNames names;
  for (const auto& item : std::filesystem::recursive_directory_iterator(root))
    if (item.is_regular_file() && item.path().filename() != "LOCK") names.insert(item.path().lexically_relative(root).string());
  return names;
}

}  // namespace

TEST_CASE("a directory whose data was discarded or set aside serves a new member") {
  const conclave::test::ScratchDir scratch;
  const auto options = small_options(scratch.path());
  const auto& root = options.directory;
  create_files(root, {"lost+found/1"});
  REQUIRE(mark_recovery_used(root, "10").has_value());
  Incarnation old;
  {
    const auto running = open_storage(options);
    old = running.value().opened.incarnation;
    CHECK(std::filesystem::is_regular_file(root / "member"));
    CHECK(discard_data(root).error().code == Errc::already_exists);
  }
  SECTION("discarded") {
    REQUIRE(discard_data(root).has_value());
    CHECK(files_below(root) == EntryNames{"RECOVERIES", "lost+found/1"});
  }
  SECTION("set aside") {
    create_files(root, {"set-aside/older"});
    REQUIRE(set_data_aside(root).has_value());
    CHECK(std::filesystem::exists(root / "set-aside/set-aside/older"));
    CHECK(open_storage(small_options(root / set_aside_name)).value().opened.incarnation == old);
  }
  SECTION("a store that etcd has made here is not deleted") {
    std::filesystem::remove(root / "member");
    create_files(root, {"member/snap/db"});
    const bool has_restarted = GENERATE(false, true);
    if (has_restarted) {
      REQUIRE(open_storage(options).has_value());
      CHECK(std::filesystem::is_regular_file(root / "member"));
    }
    REQUIRE(discard_data(root).has_value());
    CHECK(std::filesystem::exists(root / set_aside_name / (has_restarted ? "member.of-etcd" : "member") / "snap/db"));
  }
  SECTION("somebody's file is not deleted") {
    create_files(root, {"audit.log"});
    REQUIRE(discard_data(root).has_value());
    CHECK(std::filesystem::exists(root / "set-aside/audit.log"));
  }
  CHECK_FALSE(owner_of(root).value().has_value());
  CHECK(reserve_incarnation(root).value() != old);
  CHECK(open_storage(options).value().opened.fresh);
  CHECK(is_recovery_used(root, "10").value());
  CHECK_FALSE(is_recovery_used(root, "1").value());
}

TEST_CASE("a replacement that fails changes nothing, and one that succeeds uses its id") {
  const conclave::test::ScratchDir scratch;
  const auto& root = scratch.path();
  create_files(root, {"IDENTITY", "log/old"});
  const auto fill = [](const std::filesystem::path& directory) {
    create_files(directory, {"IDENTITY", "log/new"});
    return Result<void>();
  };
  const auto failing = [&](const std::filesystem::path& directory) {
    return fill(directory).and_then([] { return Result<void>(fail(Errc::io_error, "disk full")); });
  };
  CHECK(replace_data(root, "1", failing).error().context == "disk full");
  CHECK(files_below(root) == EntryNames{"IDENTITY", "log/old"});
  REQUIRE(replace_data(root, "1", fill).has_value());
  CHECK(files_below(root) == EntryNames{"IDENTITY", "RECOVERIES", "log/new", "set-aside/IDENTITY", "set-aside/log/old"});
  CHECK(is_recovery_used(root, "1").value());
}

TEST_CASE("after a crash a directory has all of its old data or none") {
  const EntryNames old{"IDENTITY", "log/old"};
  const EntryNames replaced{"IDENTITY", "log/new", "set-aside/IDENTITY", "set-aside/log/old"};
  const EntryNames with_earlier{"IDENTITY", "log/new", "set-aside/IDENTITY", "set-aside/log/old", "set-aside/set-aside/older"};
  const std::vector<std::pair<EntryNames, EntryNames>> crashes{
      {{"IDENTITY", "log/old", "scratch.part/copy"}, old},
      {{"IDENTITY", "log/old", "replacement.part/IDENTITY", "replacement.part/log/new"}, old},
      {{"setting-aside.part/IDENTITY", "log/old", "set-aside/older", "replacement.part/IDENTITY", "replacement.part/log/new"},
       with_earlier},
      {{"setting-aside.part/IDENTITY", "setting-aside.part/log/old", "setting-aside.part/set-aside/older",
        "replacement.part/IDENTITY", "replacement.part/log/new"},
       with_earlier},
      {{"set-aside/IDENTITY", "set-aside/log/old", "replacement.part/IDENTITY", "log/new"}, replaced},
      {{"discarding.part/IDENTITY", "log/old"}, {}},
      {{"discarding.part/log/old"}, {}},
  };
  for (const auto& [found, expected] : crashes) {
    CAPTURE(found);
    const conclave::test::ScratchDir scratch;
    create_files(scratch.path(), found);
    REQUIRE(finish_replacement(scratch.path()).has_value());
    CHECK(files_below(scratch.path()) == expected);
  }
}
