#include <string>

#include "conclave/app/password_worker.hpp"
#include "conclave/codec/verifier.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::app;

TEST_CASE("a new verifier has a bcrypt hash that accepts only the whole password") {
  const std::string verifier = make_verifier("secret");
  const std::string hash(codec::bcrypt_hash_in(verifier));
  REQUIRE(hash.starts_with("$2a$12$"));
  CHECK(is_password_of(verifier, "secret"));
  CHECK(is_password_of(hash, "secret"));
  CHECK_FALSE(is_password_of(hash, "secre"));
  CHECK_FALSE(is_password_of(hash, std::string("secret\0more", 11)));
}

TEST_CASE("a password that bcrypt would cut short gets no bcrypt hash") {
  CHECK(codec::bcrypt_hash_in(make_verifier(std::string(73, 'x'))).empty());
  CHECK(codec::bcrypt_hash_in(make_verifier(std::string("a\0b", 3))).empty());
}
