#include "conclave/gateway_core/unavailable.hpp"

#include "conclave/test/catch.hpp"

namespace conclave::gateway {
namespace {

using CallKind = RefusedCall::Kind;

const engine::ReplyHeader with_leader{MemberId(1), MemberId(2), Term(1), Revision(1)};
const engine::ReplyHeader in_election{MemberId(1), MemberId(), Term(1), Revision(1)};
const engine::ReplyHeader without_leader{MemberId(1), MemberId(), Term(1), Revision(1), true};

std::string refusal_text(const RefusedCall& call, Errc code, const engine::ReplyHeader& header, const std::string& cause = {}) {
  return unavailable_text(call, {code, cause, {}}, header).value_or("none");
}

}  // namespace

TEST_CASE("a member that has a leader never says that it has none") {
  const auto kind = GENERATE(CallKind::write, CallKind::read, CallKind::watch, CallKind::renewal);
  const bool is_go = GENERATE(false, true);
  const bool requires_leader = GENERATE(false, true);
  const std::string text = refusal_text({kind, is_go, requires_leader}, Errc::no_leader, with_leader);
  CHECK(text != "none");
  CHECK(text.find("no leader") == std::string::npos);
}

TEST_CASE("etcd's Go client is told to repeat only a call that has had no effect") {
  const RefusedCall call{GENERATE(CallKind::write, CallKind::read), true};
  for (const Errc code : {Errc::no_leader, Errc::dropped, Errc::shutting_down}) {
    CHECK(certainty(code) == Certainty::definite);
    CHECK(refusal_text(call, code, with_leader) == "there is no connection available");
    CHECK(refusal_text(call, code, in_election) == "there is no connection available");
  }
  for (const Errc code : {Errc::unknown_outcome, Errc::timeout, Errc::connection_lost, Errc::overloaded, Errc::not_leader})
    CHECK(refusal_text(call, code, with_leader) == "none");
  CHECK(refusal_text(call, Errc::no_leader, without_leader) == "etcdserver: no leader");
}

TEST_CASE("a watch or a renewal gets etcd's final text only if it requires a leader, and the election has failed") {
  const auto kind = GENERATE(CallKind::watch, CallKind::renewal);
  CHECK(refusal_text({kind, true, true}, Errc::no_leader, without_leader) == "etcdserver: no leader");
  CHECK(refusal_text({kind, true, false}, Errc::no_leader, without_leader) == "conclave: no leader");
  CHECK(refusal_text({kind, true, true}, Errc::no_leader, in_election) == "conclave: no leader");
}

TEST_CASE("a lagging member names the cause, except to a write, whose text must say that it had no effect") {
  CHECK(refusal_text({CallKind::read}, Errc::no_leader, with_leader, "the disk hangs") == "conclave: the disk hangs");
  CHECK(refusal_text({CallKind::write}, Errc::no_leader, with_leader, "the disk hangs") == "etcdserver: server stopped");
}

}  // namespace conclave::gateway
