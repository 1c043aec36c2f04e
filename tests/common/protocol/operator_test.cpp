#include "conclave/protocol/operator.hpp"

#include "conclave/protocol/frame.hpp"
#include "conclave/protocol/handshake.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::protocol {
namespace {

Bytes payload_of_frame(const Bytes& frame) { return Bytes::copy_of(frame.view().substr(frame_header_bytes)); }

PeerReport report_with_copies() {
  const Fork fork{{ClusterId(9), TimelineId(3)}, Revision(4), {Term(10), Index(11), Revision(12)}};
  const StateCopy own{.history = {{ClusterId(1), TimelineId(2)}, origin::Recovered{fork}},
                      .term = Term(5),
                      .index = Index(6),
                      .revision = Revision(7),
                      .millis = 8,
                      .open = true,
                      .serves = true,
                      .successor_revision = Revision(13),
                      .successor_is_unconfirmed = true};
  return {.state = MemberState::closed,
          .client_address = "h:1",
          .copies = {own, {.kind = StateCopy::Kind::set_aside, .history = {{}, origin::Founded{}}}},
          .waits_for = "n2",
          .recovering = true,
          .stored = Index(),
          .name = "n1",
          .starting = true,
          .log_lost = true};
}

}  // namespace

TEST_CASE("an operator's request and its reply survive their encoding") {
  const OperatorRequest request{OperatorRequest::Action::recover, "root", "secret", "recover 1 2 3"};
  CHECK(decode_operator_request(payload_of_frame(encode(request))) == request);
  for (const OperatorReply& reply : {OperatorReply{"{}"}, OperatorReply{{}, report_with_copies()}})
    CHECK(decode_operator_reply(payload_of_frame(encode(reply))) == reply);
}

TEST_CASE("a member in a state that this program does not know counts as one with data") {
  const PeerReport report{.state = static_cast<MemberState>(GENERATE(0, 200)), .plan = 1};
  CHECK(decode_operator_reply(payload_of_frame(encode(OperatorReply{{}, report})))->report->state == MemberState::closed);
}

TEST_CASE("a copy survives its line in a file, whose shorter form of version 0.3 is still read") {
  StateCopy copy = report_with_copies().copies.front();
  copy.open = copy.serves = copy.successor_is_unconfirmed = false;
  CHECK(decode_copy(encode_copy(copy)) == copy);
  CHECK(decode_copy("1 2 3 4 1 5 6 7 8 end\n").value().millis == 8);
  for (const char* line : {"", "end", "1 2 3 4 1 5 6 7 8", "1 2 3 4 1 5 6 7 8 end 9"}) CHECK_FALSE(decode_copy(line).has_value());
}

TEST_CASE("an action of a newer version is refused as unsupported") {
  const OperatorRequest newer{static_cast<OperatorRequest::Action>(200)};
  CHECK(decode_operator_request(payload_of_frame(encode(newer))).error().code == Errc::unsupported);
}

TEST_CASE("a member's copies fit into its hello beside too many voters") {
  PeerWelcome welcome;
  welcome.report = report_with_copies();
  CHECK(decode_peer_welcome(payload_of_frame(encode(welcome))) == welcome);
  const std::string address(address_bytes_max, 'a');
  welcome.report->voters.assign(9, {Incarnation(1), "n", address, address});
  CHECK(decode_peer_welcome(payload_of_frame(encode(welcome))).value().report.value().copies == welcome.report->copies);
}

}  // namespace conclave::protocol
