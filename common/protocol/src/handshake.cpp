#include "conclave/protocol/handshake.hpp"

#include <flatbuffers/flatbuffers.h>

#include <cstring>

#include "conclave/base/limit.hpp"
#include "conclave/protocol/client_generated.h"
#include "conclave/protocol/common_generated.h"
#include "conclave/protocol/frame.hpp"
#include "conclave/protocol/operator.hpp"
#include "conclave/protocol/peer_generated.h"
#include "conclave/protocol/vectors.hpp"

namespace conclave::protocol {

namespace {

/// Of a reason for people in a farewell or report.
constexpr std::size_t text_bytes_max = 1024;
constexpr std::size_t copies_max = 4;
constexpr flatbuffers::uoffset_t numbers_per_lineage = 5;

Bytes finish(flatbuffers::FlatBufferBuilder& builder, FrameKind kind) {
  return make_frame(kind, 0, ByteView(reinterpret_cast<const char*>(builder.GetBufferPointer()), builder.GetSize()));
}

template <class Table>
Result<const Table*> verified(const Bytes& payload, std::size_t bytes_max = hello_bytes_max) {
  if (payload.size() > bytes_max) return too_large("a handshake frame", payload.size(), "bytes", bytes_max);
  flatbuffers::Verifier verifier(reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size(), hello_verify.depth_max,
                                 hello_verify.tables_max);
  if (payload.empty() || !verifier.VerifyBuffer<Table>(nullptr)) return fail(Errc::malformed, "the handshake frame is invalid");
  return flatbuffers::GetRoot<Table>(payload.data());
}

/// The start of a hello, which is read before the rest: the rest may look different to another program.
Result<void> check_start(const Bytes& payload, std::uint32_t magic) {
  const auto start = verified<wire::AnyHello>(payload);
  if (!start) return fail(start.error());
  if ((*start)->magic() != magic) {
    return fail(Errc::version_mismatch,
                magic == client_magic
                    ? "this is the client port, but the handshake is not from a client; check the port number"
                    : "this is the peer port, but the handshake is not from a member; connect to the client port");
  }
  const auto version = choose_version((*start)->version_min(), (*start)->version_max());
  if (!version) return fail(version.error());
  return {};
}

Result<std::string> text(const flatbuffers::String* string, std::size_t bytes_max) {
  if (string == nullptr) return std::string();
  if (string->size() > bytes_max) return too_large("a name in a handshake frame", string->size(), "bytes", bytes_max);
  return string->str();
}

flatbuffers::Offset<flatbuffers::Vector<const wire::StateCopy*>> write_copies(flatbuffers::FlatBufferBuilder& builder,
                                                                              const std::vector<StateCopy>& copies) {
  std::vector<wire::StateCopy> written;
  for (const StateCopy& copy : copies) {
    if (written.size() == copies_max) break;
    const Fork fork = copy.history.fork();
    written.emplace_back(copy.history.cluster.value(), copy.history.timeline.value(), fork.parent.timeline.value(), fork.restored_from.value(),
                         copy.term.value(), copy.index.value(), copy.revision.value(), copy.millis, static_cast<std::uint8_t>(copy.kind),
                         copy.history.is_recovered(), copy.open, copy.serves);
  }
  return written.empty() ? 0 : builder.CreateVectorOfStructs(written);
}

std::vector<std::uint64_t> lineages_of(const std::vector<StateCopy>& copies) {
  std::vector<std::uint64_t> numbers;
  for (std::size_t i = 0; i < std::min(copies.size(), copies_max); ++i) {
    const auto [parent, restored_from, branch] = copies[i].history.fork();
    numbers.insert(numbers.end(), {parent.cluster.value(), branch.term.value(), branch.index.value(), branch.first_revision.value(),
                                   copies[i].successor_revision.value()});
  }
  return numbers;
}

/// A state that this program does not know must not count as empty, or a member might bootstrap a cluster beside data.
MemberState state_in(const wire::PeerReport& report) {
  if (report.state() != 0 && report.state() <= static_cast<std::uint8_t>(MemberState::damaged)) return static_cast<MemberState>(report.state());
  return report.empty() ? MemberState::closed : MemberState::impaired;
}

std::vector<StateCopy> read_copies(const wire::PeerReport& report) {
  std::vector<StateCopy> copies;
  for (flatbuffers::uoffset_t i = 0; report.copies() != nullptr && i < report.copies()->size(); ++i) {
    wire::StateCopy copy;  // the verifier does not check the alignment of a vector's elements
    std::memcpy(&copy, report.copies()->Data() + i * sizeof copy, sizeof copy);
    if (copy.kind() > static_cast<std::uint8_t>(StateCopy::Kind::snapshot)) continue;
    const bool has_lineage = report.lineages() != nullptr && i < report.lineages()->size() / numbers_per_lineage;
    const auto number = [&](flatbuffers::uoffset_t place) { return has_lineage ? number_at(*report.lineages(), i * numbers_per_lineage + place) : 0; };
    const Fork fork{{ClusterId(number(0)), TimelineId(copy.parent())}, Revision(copy.restored_from()), {Term(number(1)), Index(number(2)), Revision(number(3))}};
    const auto kind = static_cast<StateCopy::Kind>(copy.kind());
    copies.push_back({kind, {}, {}, {{ClusterId(copy.cluster()), TimelineId(copy.timeline())}, decode_origin(fork, copy.recovered())},
                      Term(copy.term()), Index(copy.index()), Revision(copy.revision()), copy.millis(), copy.open(), copy.serves(),
                      Revision(number(4)), report.successor_is_unconfirmed() && kind == StateCopy::Kind::member});
  }
  return copies;
}

flatbuffers::Offset<wire::PeerReport> write_report(flatbuffers::FlatBufferBuilder& builder, const PeerReport& report) {
  // The other side takes hello_bytes_max and a few tables before the handshake is complete.
  constexpr std::size_t voter_bytes_max = hello_bytes_max - 512;
  constexpr std::size_t voter_overhead_bytes = 64;
  constexpr std::size_t voters_max = hello_verify.tables_max - 2;
  const auto obstacle = builder.CreateString(report.obstacle.substr(0, text_bytes_max));
  const auto declared = report.declared.empty() ? 0 : builder.CreateVector(report.declared);
  const auto client_address = report.client_address.empty() ? 0 : builder.CreateString(report.client_address);
  const auto name = report.name.empty() ? 0 : builder.CreateString(report.name);
  const auto copies = write_copies(builder, report.copies);
  const auto lineages = report.copies.empty() ? 0 : builder.CreateVector(lineages_of(report.copies));
  const auto waits_for = report.waits_for.empty() ? 0 : builder.CreateString(report.waits_for.substr(0, text_bytes_max / 2));
  std::vector<flatbuffers::Offset<wire::Member>> voters;
  for (const PeerReport::Voter& voter : report.voters) {
    const std::size_t bytes = voter_overhead_bytes + voter.name.size() + voter.peer_address.size() + voter.client_address.size();
    if (voters.size() == voters_max || builder.GetSize() + bytes > voter_bytes_max) break;
    voters.push_back(wire::CreateMemberDirect(builder, voter.id.value(), voter.incarnation.value(), voter.name.c_str(), voter.peer_address.c_str(),
                                              voter.client_address.c_str()));
  }
  const bool founding = report.founding && voters.size() == report.voters.size();
  return wire::CreatePeerReport(builder, !runs_engine(report.state), report.plan, obstacle, report.backup_index.value(), report.leads, founding,
                                report.asker_listed, report.asker_connected, report.asker_standby, builder.CreateVector(voters),
                                report.asker_id.value(), report.asker_replica, declared, client_address, copies, waits_for, report.recovering,
                                static_cast<std::uint8_t>(report.state),
                                flatbuffers::Optional<std::uint64_t>(report.stored.value()), lineages,
                                name, report.starting, std::ranges::any_of(report.copies, &StateCopy::successor_is_unconfirmed),
                                report.log_lost);
}

PeerReport read_report(const wire::PeerReport& wire) {
  using flatbuffers::GetString;
  PeerReport report{state_in(wire),  wire.plan(),         GetString(wire.obstacle()), Index(wire.backup_index()), wire.leads(),
                    wire.founding(), wire.asker_listed(), wire.asker_connected(),     wire.asker_standby()};
  report.asker_id = MemberId(wire.asker_id());
  report.asker_replica = wire.asker_replica();
  for (flatbuffers::uoffset_t i = 0; wire.declared() != nullptr && i < wire.declared()->size(); ++i)
    report.declared.push_back(number_at(*wire.declared(), i));
  report.client_address = GetString(wire.client_address());
  report.copies = read_copies(wire);
  report.waits_for = GetString(wire.waits_for());
  report.recovering = wire.recovering();
  report.name = GetString(wire.name());
  report.starting = wire.starting();
  report.log_lost = wire.log_lost();
  if (wire.stored()) report.stored = Index(*wire.stored());
  if (wire.voters() == nullptr) return report;
  for (const wire::Member* voter : *wire.voters()) {
    report.voters.push_back({Incarnation(voter->incarnation()), GetString(voter->name()), GetString(voter->peer_address()),
                             GetString(voter->client_address()), MemberId(voter->id())});
  }
  return report;
}

}  // namespace

Bytes encode(const ClientHello& hello) {
  flatbuffers::FlatBufferBuilder builder(256);
  const auto name = builder.CreateString(hello.name);
  builder.Finish(wire::CreateClientHello(builder, client_magic, hello.version_min, hello.version_max, hello.features,
                                         hello.cluster.value(), hello.member.value(), name, hello.timeline.value()));
  return finish(builder, FrameKind::client_hello);
}

Bytes encode(const ServerHello& hello) {
  flatbuffers::FlatBufferBuilder builder(256);
  const auto name = builder.CreateString(hello.member_name);
  builder.Finish(wire::CreateServerHello(builder, hello.version, hello.features, hello.cluster.value(), hello.member.value(), name,
                                         hello.leader.value(), hello.frame_bytes_max, hello.request_bytes_max, hello.requests_max,
                                         hello.machine_version.value(), hello.timeline.value(), hello.ancestry.parent_cluster.value(),
                                         hello.ancestry.parent.value(), hello.ancestry.first_revision.value(), hello.election_timeout_millis));
  return finish(builder, FrameKind::server_hello);
}

Bytes encode(const PeerHello& hello) {
  flatbuffers::FlatBufferBuilder builder(256);
  const auto name = hello.name.empty() ? 0 : builder.CreateString(hello.name);
  const auto address = hello.address.empty() ? 0 : builder.CreateString(hello.address);
  builder.Finish(wire::CreatePeerHello(
      builder, peer_magic, hello.version_min, hello.version_max, hello.features, hello.cluster.value(), hello.token_hash,
      hello.member.value(), hello.incarnation.value(), hello.expected_member.value(), hello.known_incarnation.value(),
      hello.machine_version_max.value(), hello.has_entries, hello.probe, name, address, hello.membership_index.value(),
      hello.timeline.value(), hello.restored_from.value(), hello.inquiry, hello.roll_call));
  return finish(builder, FrameKind::peer_hello);
}

Bytes encode(const PeerWelcome& welcome) {
  flatbuffers::FlatBufferBuilder builder(256);
  const auto report = welcome.report ? write_report(builder, *welcome.report) : 0;
  builder.Finish(wire::CreatePeerWelcome(builder, welcome.version, welcome.features, welcome.cluster.value(), welcome.token_hash,
                                         welcome.member.value(), welcome.incarnation.value(), welcome.known_incarnation.value(),
                                         welcome.machine_version_max.value(), welcome.has_entries, welcome.removed,
                                         welcome.timeline.value(), welcome.restored_from.value(), welcome.membership_index.value(),
                                         report, welcome.term.value(), welcome.parent_cluster.value(),
                                         welcome.parent_timeline.value()));
  return finish(builder, FrameKind::peer_welcome);
}

Bytes encode(const OperatorRequest& request) {
  flatbuffers::FlatBufferBuilder builder(256);
  const auto user = builder.CreateString(request.user);
  const auto password = builder.CreateString(request.password);
  const auto plan = builder.CreateString(request.plan);
  builder.Finish(wire::CreateOperatorRequest(builder, static_cast<std::uint8_t>(request.action), user, password, plan));
  return finish(builder, FrameKind::operator_request);
}

Bytes encode(const OperatorReply& reply) {
  flatbuffers::FlatBufferBuilder builder(1024);
  const auto report = reply.report ? write_report(builder, *reply.report) : 0;
  const auto json = builder.CreateString(reply.json);
  builder.Finish(wire::CreateOperatorReply(builder, json, report));
  return finish(builder, FrameKind::operator_reply);
}

Result<OperatorRequest> decode_operator_request(const Bytes& payload) {
  using flatbuffers::GetString;
  const auto table = verified<wire::OperatorRequest>(payload);
  if (!table) return fail(table.error());
  const wire::OperatorRequest& wire = **table;
  if (wire.action() > static_cast<std::uint8_t>(OperatorRequest::Action::clients))
    return fail(Errc::unsupported, "this member does not know the operator's request; upgrade it");
  return OperatorRequest{static_cast<OperatorRequest::Action>(wire.action()), GetString(wire.user()), GetString(wire.password()),
                         GetString(wire.plan())};
}

Result<OperatorReply> decode_operator_reply(const Bytes& payload) {
  const auto table = verified<wire::OperatorReply>(payload, reply_bytes_max);
  if (!table) return fail(table.error());
  OperatorReply reply{flatbuffers::GetString((*table)->json())};
  if ((*table)->report() != nullptr) reply.report = read_report(*(*table)->report());
  return reply;
}

Bytes encode_farewell(const Error& why) {
  flatbuffers::FlatBufferBuilder builder(256);
  const auto context = builder.CreateString(why.context.substr(0, text_bytes_max));
  builder.Finish(wire::CreateFarewell(builder, static_cast<std::uint16_t>(why.code), context));
  return finish(builder, FrameKind::farewell);
}

Bytes encode_ping(std::uint64_t id) { return make_frame(FrameKind::ping, id); }
Bytes encode_pong(std::uint64_t id) { return make_frame(FrameKind::pong, id); }

Result<ClientHello> decode_client_hello(const Bytes& payload) {
  const auto start = check_start(payload, client_magic);
  if (!start) return fail(start.error());
  const auto table = verified<wire::ClientHello>(payload);
  if (!table) return fail(table.error());
  const wire::ClientHello& wire = **table;
  auto name = text(wire.name(), name_bytes_max);
  if (!name) return fail(name.error());
  return ClientHello{wire.version_min(),        wire.version_max(),      wire.features(),
                     ClusterId(wire.cluster()), MemberId(wire.member()), std::move(*name),
                     TimelineId(wire.timeline())};
}

Result<ServerHello> decode_server_hello(const Bytes& payload) {
  const auto table = verified<wire::ServerHello>(payload);
  if (!table) return fail(table.error());
  const wire::ServerHello& wire = **table;
  auto name = text(wire.member_name(), name_bytes_max);
  if (!name) return fail(name.error());
  if (wire.version() < version_min || wire.version() > version_max)
    return fail(Errc::version_mismatch, "the server chose a protocol version that this client does not support");
  ServerHello hello;
  hello.version = wire.version();
  hello.features = wire.features();
  hello.cluster = ClusterId(wire.cluster());
  hello.member = MemberId(wire.member());
  hello.member_name = std::move(*name);
  hello.leader = MemberId(wire.leader());
  hello.frame_bytes_max = wire.frame_bytes_max();
  hello.request_bytes_max = wire.request_bytes_max();
  hello.requests_max = wire.requests_max();
  hello.machine_version = MachineVersion(wire.machine_version());
  hello.timeline = TimelineId(wire.timeline());
  hello.ancestry = {ClusterId(wire.parent_cluster()), TimelineId(wire.parent_timeline()), Revision(wire.first_revision())};
  hello.election_timeout_millis = wire.election_timeout_millis();
  return hello;
}

Result<PeerHello> decode_peer_hello(const Bytes& payload) {
  const auto start = check_start(payload, peer_magic);
  if (!start) return fail(start.error());
  const auto table = verified<wire::PeerHello>(payload);
  if (!table) return fail(table.error());
  const wire::PeerHello& wire = **table;
  if (wire.member() == 0) return fail(Errc::malformed, "the peer's handshake has no member id");
  PeerHello hello;
  hello.version_min = wire.version_min();
  hello.version_max = wire.version_max();
  hello.features = wire.features();
  hello.cluster = ClusterId(wire.cluster());
  hello.token_hash = wire.token_hash();
  hello.member = MemberId(wire.member());
  hello.incarnation = Incarnation(wire.incarnation());
  hello.expected_member = MemberId(wire.expected_member());
  hello.known_incarnation = Incarnation(wire.known_incarnation());
  hello.machine_version_max = MachineVersion(wire.machine_version_max());
  hello.has_entries = wire.has_entries();
  hello.probe = wire.probe();
  auto name = text(wire.name(), name_bytes_max);
  auto address = text(wire.address(), address_bytes_max);
  if (!name || !address) return fail(name ? address.error() : name.error());
  hello.name = std::move(*name);
  hello.address = std::move(*address);
  hello.membership_index = Index(wire.membership_index());
  hello.timeline = TimelineId(wire.timeline());
  hello.restored_from = Revision(wire.restored_from());
  hello.inquiry = wire.inquiry();
  hello.roll_call = wire.roll_call();
  return hello;
}

Result<PeerWelcome> decode_peer_welcome(const Bytes& payload) {
  const auto table = verified<wire::PeerWelcome>(payload);
  if (!table) return fail(table.error());
  const wire::PeerWelcome& wire = **table;
  if (wire.version() < version_min || wire.version() > version_max)
    return fail(Errc::version_mismatch, "the peer chose a protocol version that this member does not support");
  PeerWelcome welcome;
  welcome.version = wire.version();
  welcome.features = wire.features();
  welcome.cluster = ClusterId(wire.cluster());
  welcome.token_hash = wire.token_hash();
  welcome.member = MemberId(wire.member());
  welcome.incarnation = Incarnation(wire.incarnation());
  welcome.known_incarnation = Incarnation(wire.known_incarnation());
  welcome.machine_version_max = MachineVersion(wire.machine_version_max());
  welcome.has_entries = wire.has_entries();
  welcome.removed = wire.removed();
  welcome.timeline = TimelineId(wire.timeline());
  welcome.restored_from = Revision(wire.restored_from());
  welcome.membership_index = Index(wire.membership_index());
  if (wire.report() != nullptr) welcome.report = read_report(*wire.report());
  welcome.term = Term(wire.term());
  welcome.parent_cluster = ClusterId(wire.parent_cluster());
  welcome.parent_timeline = TimelineId(wire.parent_timeline());
  return welcome;
}

Result<Error> decode_farewell(const Bytes& payload) {
  const auto table = verified<wire::Farewell>(payload);
  if (!table) return fail(table.error());
  auto context = text((*table)->text(), hello_bytes_max);
  if (!context) return fail(context.error());
  return Error{errc_from_wire((*table)->code()), std::move(*context)};
}

}  // namespace conclave::protocol
