#include <algorithm>

#include "conclave/base/address.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

const ApiError bad_urls{Code::invalid_argument, "etcdserver: given member URLs are invalid"};
const ApiError known_urls{Code::failed_precondition, "etcdserver: Peer URLs already exists"};

/// Extracts HOST:PORT from a member's URL. Returns an empty string for an invalid URL.
std::string address_in(std::string_view url) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return {};
  url.remove_prefix(url.find("//") + 2);
  return parse_address(url) ? std::string(url) : std::string();
}

bool is_voter(const raft::Membership& membership, MemberId id) { return std::ranges::binary_search(membership.voters, id); }

void write_member(const raft::Membership& membership, const raft::Member& member, const MemberUrls& urls,
                  etcdserverpb::Member& out) {
  out.set_id(member.id.value());
  if (member.name != member.peer_address) out.set_name(member.name);  // a member that has not joined yet has no name
  out.set_islearner(!is_voter(membership, member.id));
  if (!member.peer_address.empty()) out.add_peerurls(urls.peer(member));
  if (!member.http_address.empty()) out.add_clienturls(urls.client(member));
}

/// Reads the membership and passes it to `then`, or sends the error to the caller.
template <class Then>
void with_members(const CallContext& context, const CallerPtr& caller, Then then) {
  context.link.ask(caller->identity(), engine::MemberListRequest{},
                   [caller, then](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                     then(header, std::get<engine::MemberListReply>(body).membership);
                   });
}

/// Responds with the list of members.
template <class Response>
void respond_with_members(const CallContext& context, const CallerPtr& caller) {
  with_members(context, caller, [&context, caller](const engine::ReplyHeader& header, const raft::Membership& membership) {
    auto response = answer_of<Response>(context.head(header));
    for (const raft::Member& member : membership.members)
      write_member(membership, member, context.settings.urls, *response.add_members());
    caller->respond(response);
  });
}

void respond_to_add(const CallContext& context, const std::string& address, const CallerPtr& caller) {
  with_members(context, caller, [&context, address, caller](const engine::ReplyHeader& header, const raft::Membership& now) {
    auto response = answer_of<etcdserverpb::MemberAddResponse>(context.head(header));
    for (const raft::Member& member : now.members) {
      write_member(now, member, context.settings.urls, *response.add_members());
      if (member.peer_address == address) *response.mutable_member() = response.members(response.members_size() - 1);
    }
    caller->respond(response);
  });
}

/// Finds the member with this ID, or fails as etcd does.
template <class Then>
void with_member(const CallContext& context, std::uint64_t id, const CallerPtr& caller, Then then) {
  with_members(context, caller, [id, caller, then](const engine::ReplyHeader&, const raft::Membership& membership) {
    const auto found = std::ranges::find(membership.members, MemberId(id), &raft::Member::id);
    if (found == membership.members.end()) return caller->refuse({Code::not_found, "etcdserver: member not found"});
    then(membership, *found);
  });
}

}  // namespace

/// A linearizable list needs a quorum read first, so that a partitioned member does not report a stale membership.
void member_list(const CallContext& context, const RequestPtr<etcdserverpb::MemberListRequest>& request, const CallerPtr& caller) {
  if (!request->linearizable()) return respond_with_members<etcdserverpb::MemberListResponse>(context, caller);
  context.link.ask_patiently(
      caller->identity(),
      [] {
        return read_of(nullptr, engine::LeaseList{LeaseId(), 1});
      },
      [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        respond_with_members<etcdserverpb::MemberListResponse>(context, caller);
      });
}

/// The request has no name, so the member goes by its address until it joins. It starts as a learner and is promoted when it has
/// caught up, whatever `isLearner` says.
void member_add(const CallContext& context, const RequestPtr<etcdserverpb::MemberAddRequest>& request, const CallerPtr& caller) {
  const std::string address = request->peerurls_size() == 1 ? address_in(request->peerurls(0)) : "";
  if (address.empty()) return caller->refuse(bad_urls);
  with_members(context, caller, [&context, address, caller](const engine::ReplyHeader&, const raft::Membership& now) {
    if (std::ranges::find(now.members, address, &raft::Member::peer_address) != now.members.end())
      return caller->refuse(known_urls);
    context.link.ask(caller->identity(), engine::MemberAddRequest{address, address},
                     [&context, address, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                       respond_to_add(context, address, caller);
                     });
  });
}

void member_update(const CallContext& context, const RequestPtr<etcdserverpb::MemberUpdateRequest>& request,
                   const CallerPtr& caller) {
  const std::string address = request->peerurls_size() == 1 ? address_in(request->peerurls(0)) : "";
  if (address.empty()) return caller->refuse(bad_urls);
  with_member(context, request->id(), caller, [&context, address, caller](const raft::Membership& now, const raft::Member& member) {
    if (std::ranges::any_of(now.members, [&](const auto& one) { return one.id != member.id && one.peer_address == address; }))
      return caller->refuse(known_urls);
    context.link.ask(caller->identity(), engine::MemberUpdateRequest{member.name, address},
                     [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                       respond_with_members<etcdserverpb::MemberUpdateResponse>(context, caller);
                     });
  });
}

void member_remove(const CallContext& context, const RequestPtr<etcdserverpb::MemberRemoveRequest>& request,
                   const CallerPtr& caller) {
  with_member(context, request->id(), caller, [&context, caller](const raft::Membership&, const raft::Member& member) {
    context.link.ask(caller->identity(), engine::MemberRemoveRequest{member.name},
                     [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                       respond_with_members<etcdserverpb::MemberRemoveResponse>(context, caller);
                     });
  });
}

/// Learners are promoted automatically, so a member that is still a learner has not caught up.
void member_promote(const CallContext& context, const RequestPtr<etcdserverpb::MemberPromoteRequest>& request,
                    const CallerPtr& caller) {
  with_member(context, request->id(), caller, [caller](const raft::Membership& membership, const raft::Member& member) {
    const std::string text = "etcdserver: can only promote a learner member";
    caller->refuse({Code::failed_precondition, is_voter(membership, member.id) ? text : text + " which is in sync with leader"});
  });
}

}  // namespace conclave::gateway
