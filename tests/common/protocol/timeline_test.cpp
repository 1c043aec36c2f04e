#include "conclave/protocol/frame.hpp"
#include "conclave/protocol/handshake.hpp"
#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::protocol;

namespace {

Bytes without_header(const Bytes& frame) { return Bytes::copy_of(frame.view().substr(frame_header_bytes)); }

OwnIdentity member_in(TimelineId timeline) { return {ClusterId(11), 500, MemberId(2), Incarnation(202), timeline, Revision(31)}; }

PeerHello hello_in(TimelineId timeline) {
  PeerHello hello;
  hello.cluster = ClusterId(11);
  hello.token_hash = 500;
  hello.member = MemberId(1);
  hello.timeline = timeline;
  hello.restored_from = Revision(2);
  return hello;
}

}  // namespace

TEST_CASE("a client that knows a timeline is let in only by a member of it") {
  ClientHello hello;
  CHECK(judge(hello, member_in(TimelineId())).has_value());
  CHECK(judge(hello, member_in(TimelineId(7))).has_value());
  hello.timeline = TimelineId(7);
  CHECK(decode_client_hello(without_header(encode(hello))) == hello);
  CHECK(judge(hello, member_in(TimelineId(7))).has_value());
  CHECK(judge(hello, member_in(TimelineId(8))).error().code == Errc::wrong_cluster);
  CHECK(judge(hello, member_in(TimelineId())).error().code == Errc::no_leader);
}

TEST_CASE("members of two timelines refuse each other and name both") {
  CHECK(judge(hello_in(TimelineId(7)), member_in(TimelineId(7)), Incarnation()).has_value());
  CHECK(judge(hello_in(TimelineId()), member_in(TimelineId(7)), Incarnation()).has_value());
  CHECK(judge(hello_in(TimelineId(7)), member_in(TimelineId()), Incarnation()).has_value());

  PeerWelcome welcome;
  welcome.cluster = ClusterId(11);
  welcome.token_hash = 500;
  welcome.timeline = TimelineId(8);
  welcome.restored_from = Revision(31);
  for (const Error& refusal : {judge(hello_in(TimelineId(7)), member_in(TimelineId(8)), Incarnation()).error(),
                               judge(welcome, hello_in(TimelineId(7))).error()}) {
    CHECK(refusal.code == Errc::wrong_cluster);
    CHECK(refusal.context.find("timeline 7, restored from revision 2;") != std::string::npos);
    CHECK(refusal.context.find("timeline 8, restored from revision 31;") != std::string::npos);
    CHECK(decode_farewell(without_header(encode_farewell(refusal)))->context == refusal.context);
  }
}

TEST_CASE("a report fits into a hello, and is no founding membership when voters had to be left out") {
  PeerWelcome welcome;
  welcome.report = PeerReport{.leads = true, .founding = true, .asker_listed = true};
  for (std::uint64_t i = 1; i <= 9; ++i)
    welcome.report->voters.push_back({Incarnation(i), "n" + std::to_string(i), std::string(100, 'p'), std::string(100, 'c')});
  CHECK(decode_peer_welcome(without_header(encode(welcome))) == welcome);

  for (auto& voter : welcome.report->voters) voter.peer_address = voter.client_address = std::string(address_bytes_max, 'a');
  const auto shortened = decode_peer_welcome(without_header(encode(welcome)));
  REQUIRE(shortened.has_value());
  CHECK_FALSE(shortened->report->founding);
  CHECK_FALSE(shortened->report->voters.empty());
}
