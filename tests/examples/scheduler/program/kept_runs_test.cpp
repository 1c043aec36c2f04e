#include "kept_runs.hpp"

#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

using namespace conclave;
using namespace conclave::scheduler;

TEST_CASE("the files of a run do not expire because the clock jumps ahead") {
  const test::ScratchDir runs;
  const RunFiles files{runs.path() / "job"};
  std::filesystem::create_directory(files.directory);
  REQUIRE(write_whole(files.kept(), ""));
  KeptRuns kept(runs.path(), std::chrono::hours(24));
  kept.tidy();
  const auto later = std::filesystem::file_time_type::clock::now() + std::chrono::days(30);
  kept.tidy(later);
  kept.tidy(later);
  CHECK(std::filesystem::exists(files.kept()));
}
