#include <unistd.h>

#include <array>
#include <fstream>

#include "conclave/credentials.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"

namespace {

std::string password_in(const std::string& bytes) {
  const conclave::test::ScratchDir folder;
  const auto path = folder.path() / "password";
  std::ofstream(path, std::ios::binary) << bytes;
  return conclave::read_password(path.string()).value_or("refused");
}

}  // namespace

TEST_CASE("a password is the only line of its file that is not blank, with its spaces") {
  for (const char* bytes : {" a b ", " a b \n", " a b \r\n\r\n", "\xef\xbb\xbf a b \n \t\n\n", "\n a b \n"})
    CHECK(password_in(bytes) == " a b ");
  for (const char* bytes : {"", "\n\n", "a\nb\n", "a\n\nb"}) CHECK(password_in(bytes) == "refused");
}

TEST_CASE("a password from a pipe serves every login") {
  std::array<int, 2> ends{};
  REQUIRE(::pipe(ends.data()) == 0);
  REQUIRE(::write(ends[1], "secret\n", 7) == 7);
  ::close(ends[1]);
  for (int login = 0; login < 2; ++login)
    CHECK(conclave::read_password("/dev/fd/" + std::to_string(ends[0])).value_or("") == "secret");
  ::close(ends[0]);
}
