#include "membership_flat.hpp"

namespace conclave::codec {

namespace {

flatbuffers::Offset<flatbuffers::Vector<std::uint64_t>> write_ids(Builder& builder, const std::vector<MemberId>& ids) {
  if (ids.empty()) return 0;
  std::uint64_t* out = nullptr;
  const auto vector = builder.CreateUninitializedVector<std::uint64_t>(ids.size(), &out);
  for (std::size_t i = 0; i < ids.size(); ++i) out[i] = flatbuffers::EndianScalar(ids[i].value());
  return vector;
}

bool read_ids(const flatbuffers::Vector<std::uint64_t>* wire, std::vector<MemberId>& out) {
  if (wire == nullptr) return true;
  if (wire->size() > protocol::members_max) return false;
  out.reserve(wire->size());
  MemberId before;
  for (flatbuffers::uoffset_t i = 0; i < wire->size(); ++i) {
    const MemberId id(protocol::number_at(*wire, i));
    if (id <= before) return false;
    before = id;
    out.push_back(before);
  }
  return true;
}

bool read_text(const flatbuffers::String* wire, std::size_t bytes_max, std::string& out) {
  const ByteView view = view_of(wire);
  if (view.size() > bytes_max) return false;
  out = std::string(view);
  return true;
}

bool read_members(const flatbuffers::Vector<flatbuffers::Offset<wire::Member>>* wire, std::vector<raft::Member>& out) {
  if (wire == nullptr) return true;
  if (wire->size() > protocol::members_max) return false;
  out.reserve(wire->size());
  MemberId before;
  for (const wire::Member* one : *wire) {
    raft::Member member;
    member.id = MemberId(one->id());
    member.incarnation = Incarnation(one->incarnation());
    if (member.id <= before) return false;
    before = member.id;
    if (!read_text(one->name(), protocol::name_bytes_max, member.name)) return false;
    if (!read_text(one->peer_address(), protocol::address_bytes_max, member.peer_address)) return false;
    if (!read_text(one->client_address(), protocol::address_bytes_max, member.client_address)) return false;
    if (!read_text(one->http_address(), protocol::address_bytes_max, member.http_address)) return false;
    if (!read_text(one->zone(), protocol::name_bytes_max, member.zone)) return false;
    member.standby = one->standby();
    member.replica = one->replica();
    member.never_leads = one->never_leads();
    out.push_back(std::move(member));
  }
  return true;
}

flatbuffers::Offset<wire::Timeline> write_timeline(Builder& builder, const raft::Timeline& timeline) {
  if (timeline == raft::Timeline{}) return 0;
  const auto secret = bytes_of(builder, ByteView(timeline.login_secret));
  const auto backup_place = timeline.backup_place.empty() ? 0 : builder.CreateString(timeline.backup_place);
  const auto loss = timeline.loss.empty() ? 0 : builder.CreateString(timeline.loss);
  return wire::CreateTimeline(builder, timeline.id.value(), timeline.founding, timeline.adopted, timeline.restored_from.value(), secret,
                              timeline.parent_cluster.value(), timeline.parent.value(), timeline.recovered, backup_place, loss,
                              timeline.branch.term.value(), timeline.branch.index.value(), timeline.branch.first_revision.value(),
                              timeline.former_voters);
}

raft::Timeline read_timeline(const wire::Timeline& wire) {
  return {TimelineId(wire.id()), wire.founding(), wire.adopted(), Revision(wire.restored_from()),
          std::string(view_of(wire.login_secret())), ClusterId(wire.parent_cluster()), TimelineId(wire.parent()),
          wire.recovered(), flatbuffers::GetString(wire.backup_place()), flatbuffers::GetString(wire.loss()),
          {Term(wire.branch_term()), Index(wire.branch_index()), Revision(wire.first_revision())}, wire.former_voters()};
}

}  // namespace

flatbuffers::Offset<wire::ClusterSettings> write_settings(Builder& builder, const raft::ClusterSettings& settings) {
  if (settings == raft::ClusterSettings{}) return 0;
  const auto backup_to = text_of(builder, settings.backup_to);
  const auto backup_endpoint = text_of(builder, settings.backup_endpoint);
  const auto backup_key_file = text_of(builder, settings.backup_key_file);
  const auto members = protocol::write_strings(builder, settings.members);
  const auto spare_members = protocol::write_strings(builder, settings.spare_members);
  const auto replica_members = protocol::write_strings(builder, settings.replica_members);
  const auto leader_zone = text_of(builder, settings.leader_zone);
  return wire::CreateClusterSettings(builder, settings.version, settings.voters, settings.spares, settings.replace_after_millis,
                                     settings.replace_after_start_millis, settings.quota_bytes, settings.history_retention_millis,
                                     settings.history_bytes, backup_to, backup_endpoint, backup_key_file,
                                     settings.backup_copy_every_millis, settings.backup_keep_millis, settings.max_request_bytes,
                                     settings.max_txn_ops, members, spare_members, replica_members, leader_zone);
}

raft::ClusterSettings read_settings(const wire::ClusterSettings& wire) {
  return {wire.version(),
          wire.voters(),
          wire.spares(),
          wire.replace_after_millis(),
          wire.replace_after_start_millis(),
          wire.quota_bytes(),
          wire.history_retention_millis(),
          wire.history_bytes(),
          std::string(view_of(wire.backup_to())),
          std::string(view_of(wire.backup_endpoint())),
          std::string(view_of(wire.backup_key_file())),
          wire.backup_copy_every_millis(),
          wire.backup_keep_millis(),
          wire.max_request_bytes(),
          wire.max_txn_ops(),
          protocol::read_strings(wire.members()),
          protocol::read_strings(wire.spare_members()),
          protocol::read_strings(wire.replica_members()),
          std::string(view_of(wire.leader_zone()))};
}

flatbuffers::Offset<wire::Membership> write_membership(Builder& builder, const raft::Membership& membership) {
  std::vector<flatbuffers::Offset<wire::Member>> members;
  members.reserve(membership.members.size());
  for (const raft::Member& member : membership.members) {
    const auto name = text_of(builder, member.name);
    const auto peer_address = text_of(builder, member.peer_address);
    const auto client_address = text_of(builder, member.client_address);
    const auto http_address = text_of(builder, member.http_address);
    const auto zone = text_of(builder, member.zone);
    members.push_back(wire::CreateMember(builder, member.id.value(), member.incarnation.value(), name, peer_address, client_address,
                                         http_address, member.standby, member.replica, member.never_leads, zone));
  }
  const auto voters = write_ids(builder, membership.voters);
  const auto outgoing = write_ids(builder, membership.outgoing);
  const auto learners = write_ids(builder, membership.learners);
  const auto learners_next = write_ids(builder, membership.learners_next);
  const auto settings = write_settings(builder, membership.settings);
  const auto timeline = write_timeline(builder, membership.timeline);
  return wire::CreateMembership(builder, voters, outgoing, learners, learners_next, builder.CreateVector(members), settings,
                                timeline);
}

Result<raft::Membership> read_membership(const wire::Membership& wire) {
  raft::Membership membership;
  const bool ids = read_ids(wire.voters(), membership.voters) && read_ids(wire.outgoing(), membership.outgoing) &&
                   read_ids(wire.learners(), membership.learners) && read_ids(wire.learners_next(), membership.learners_next);
  if (!ids || !read_members(wire.members(), membership.members)) return fail(Errc::malformed, "invalid membership");
  if (wire.settings() != nullptr) membership.settings = read_settings(*wire.settings());
  if (wire.timeline() != nullptr) membership.timeline = read_timeline(*wire.timeline());
  return membership;
}

Bytes membership_buffer(const raft::Membership& membership) {
  Builder builder(1024);
  builder.Finish(write_membership(builder, membership));
  return Bytes::copy_of(view_of(builder));
}

Result<raft::Membership> read_membership_buffer(ByteView bytes) {
  const auto* table = verified<wire::Membership>(bytes, membership_verify);
  if (table == nullptr) return fail(Errc::malformed, "cannot decode the membership");
  return read_membership(*table);
}

}  // namespace conclave::codec
