/// A location in a directory.
#include <fstream>

#include "conclave/location/location.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::location;

TEST_CASE("a directory lists finished files with their sizes, by prefix and from a name on") {
  const test::ScratchDir folder;
  const auto path = folder.path() / "backup";
  const auto store = in_directory(path.string());
  CHECK(store->list_files().value().empty());
  CHECK_FALSE(std::filesystem::exists(path));
  for (const char* name : {"log-2", "copy", "log-10", "log-1"}) REQUIRE(store->put(name, name).has_value());
  std::filesystem::create_directory(path / "lost+found");
  std::ofstream(path / "log-3.part") << "unfinished";

  using Files = std::vector<FileInfo>;
  CHECK(store->list_files().value() == Files{{"copy", 4}, {"log-1", 5}, {"log-10", 6}, {"log-2", 5}});
  CHECK(store->list_files("log-1").value() == Files{{"log-1", 5}, {"log-10", 6}});
  CHECK(store->list_files("log-", "log-1").value() == Files{{"log-10", 6}, {"log-2", 5}});
  CHECK(store->list().value() == std::vector<std::string>{"copy", "log-1", "log-10", "log-2"});
}

TEST_CASE("a missing file is told apart from a directory that cannot be used") {
  const test::ScratchDir folder;
  CHECK(in_directory(folder.path().string())->get("gone").error().code == Errc::key_not_found);
  CHECK(in_directory(folder.path().string())->remove("gone").has_value());

  const std::string file = (folder.path() / "file").string();
  std::ofstream(file) << "not a directory";
  const auto store = in_directory(file);
  for (const Error& error : {store->list_files().error(), store->get("a").error(), store->put("a", "b").error()}) {
    CAPTURE(error.context);
    CHECK(error.code == Errc::io_error);
    CHECK(error.context.find(file) != std::string::npos);
    CHECK(error.context.find("Not a directory") != std::string::npos);
  }
}
