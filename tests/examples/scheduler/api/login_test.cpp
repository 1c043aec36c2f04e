#include "conclave/scheduler_http/login.hpp"

#include "conclave/base/base64.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::scheduler::api {
namespace {

std::optional<Credentials> credentials_in(const std::string& authorization) {
  http::RequestHead head;
  head.fields.add("Authorization", authorization);
  return credentials_of(head);
}

}  // namespace

TEST_CASE("a login needs both a user and a password, which may contain a colon") {
  CHECK(credentials_in("basic " + to_base64("ann:a:b")) == Credentials{"ann", "a:b"});
  for (const char* const both : {"", "ann", "ann:", ":secret"}) CHECK_FALSE(credentials_in("Basic " + to_base64(both)).has_value());
  for (const char* const header : {"", "Basic", "Basic !", "Bearer YTpi"}) CHECK_FALSE(credentials_in(header).has_value());
}

TEST_CASE("a required login lets nobody in before the cluster is known to have no users") {
  const LoginPolicy required{.is_required = true, .names_user = true};
  CHECK(admission_of(required, AccessControl::unknown) == Admission::not_yet);
  CHECK(admission_of(required, AccessControl::off) == Admission::own_user);
  CHECK(admission_of(required, AccessControl::knows_the_api) == Admission::login);
  CHECK(admission_of(required, AccessControl::refuses_the_api) == Admission::login);
}

TEST_CASE("an API that only a login protects never serves as its own user") {
  const LoginPolicy exposed{.is_required = true, .names_user = true, .callers = Callers::anybody};
  CHECK(admission_of(exposed, AccessControl::unknown) == Admission::not_yet);
  CHECK(admission_of(exposed, AccessControl::off) == Admission::nobody);
  CHECK(admission_of(exposed, AccessControl::knows_the_api) == Admission::login);
  CHECK(admission_of(exposed, AccessControl::refuses_the_api) == Admission::login);
  CHECK(admission_of({.is_required = true, .callers = Callers::verified}, AccessControl::off) == Admission::own_user);
}

TEST_CASE("without the flag, only an API that has no user of its own asks for a login") {
  CHECK(admission_of({}, AccessControl::refuses_the_api) == Admission::login);
  CHECK(admission_of({}, AccessControl::knows_the_api) == Admission::own_user);
  CHECK(admission_of({.names_user = true}, AccessControl::knows_the_api) == Admission::own_user);
  CHECK(admission_of({.names_user = true}, AccessControl::refuses_the_api) == Admission::own_user);
}

}  // namespace conclave::scheduler::api
