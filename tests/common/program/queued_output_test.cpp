#include "conclave/posix/queued_output.hpp"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>

#include "conclave/base/parse_number.hpp"
#include "conclave/posix/read_file.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::posix {

TEST_CASE("a program whose standard error is blocked goes on, and each line is written or counted before it aborts") {
  constexpr std::uint64_t lines = 1000;
  std::array<int, 2> output{};
  std::array<int, 2> finished{};
  REQUIRE(::pipe(output.data()) == 0);
  REQUIRE(::pipe(finished.data()) == 0);
  const ::pid_t child = ::fork();
  if (child == 0) {
    const ::rlimit no_core{};
    ::setrlimit(RLIMIT_CORE, &no_core);
    ::dup2(output[1], STDERR_FILENO);
    queue_standard_error([](std::uint64_t dropped) { return "#" + std::to_string(dropped) + "\n"; });
    for (std::uint64_t line = 0; line < lines; ++line) std::fputs((std::string(10'000, ' ') + "$\n").c_str(), stderr);
    ::close(finished[1]);
    std::abort();
  }
  ::close(output[1]);
  ::close(finished[1]);
  CHECK(read_descriptor(finished[0], 1).bytes.empty());
  const std::string text = read_descriptor(output[0], std::string::npos).bytes;
  ::close(output[0]);
  ::close(finished[0]);
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  CHECK(WTERMSIG(status) == SIGABRT);
  std::uint64_t dropped = 0;
  for (std::size_t at = text.find('#'); at != std::string::npos; at = text.find('#', at + 1))
    dropped += leading_number(text.substr(at + 1, 9));
  CHECK(dropped > lines / 2);
  CHECK(dropped + static_cast<std::uint64_t>(std::ranges::count(text, '$')) == lines);
}

}  // namespace conclave::posix
