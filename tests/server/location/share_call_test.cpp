#include "conclave/location/share_call.hpp"

#include <future>

#include "conclave/test/catch.hpp"

namespace conclave::location {

TEST_CASE("a call on a share that hangs is given up, and later calls spend no thread until it returns") {
  std::promise<void> release;
  const auto hang = [released = release.get_future().share()](ShareProgress&) { released.wait(); };
  CHECK(run_on_share({"/hung", milliseconds(1)}, hang).error().context == "no response from /hung for more than 1ms");

  std::atomic<int> calls = 0;
  const auto count = [&calls](ShareProgress&) { ++calls; };
  const std::atomic<bool> over = true;
  CHECK(run_on_share({"/hung", milliseconds(1)}, count).error().code == Errc::io_error);
  CHECK(run_on_share({.path = "/hung", .over = &over}, count).error().code == Errc::shutting_down);
  CHECK(calls == 0);

  CHECK(run_on_share({"/other", seconds(50)}, count).has_value());
  release.set_value();
  CHECK(run_on_share({"/hung", seconds(50)}, count).has_value());
  CHECK(calls == 2);
}

}  // namespace conclave::location
