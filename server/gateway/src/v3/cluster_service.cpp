#include <algorithm>

#include "conclave/base/address.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

const ApiError bad_urls{Code::invalid_argument, "etcdserver: given member URLs are invalid"};
const ApiError known_urls{Code::failed_precondition, "etcdserver: Peer URLs already exists"};

std::string url(bool tls, const std::string& address) { return (tls ? "https://" : "http://") + address; }

/// HOST:PORT in the URL of a member; empty if it is none.
std::string address_in(std::string_view url) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return {};
  url.remove_prefix(url.find("//") + 2);
  return parse_address(url) ? std::string(url) : std::string();
}

bool is_voter(const raft::Membership& membership, MemberId id) { return std::ranges::binary_search(membership.voters, id); }

void write_member(const raft::Membership& membership, const raft::Member& member, const MemberUrls& urls,
                  etcdserverpb::Member& out) {
  out.set_id(member.id.value());
  if (member.name != member.peer_address) out.set_name(member.name);  // else it has not joined yet
  out.set_islearner(!is_voter(membership, member.id));
  if (!member.peer_address.empty()) out.add_peerurls(url(urls.peer_tls, member.peer_address));
  if (!member.http_address.empty()) out.add_clienturls(url(urls.client_tls, member.http_address));
}

/// Asks this member who there is; `then` gets that, unless the caller was refused.
template <class Then>
void with_members(const CallContext& context, const CallerPtr& caller, Then then) {
  context.link.ask(caller->identity(), engine::MemberListRequest{},
                   [caller, then](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                     then(header, std::get<engine::MemberListReply>(body).membership);
                   });
}

/// Answers with all members.
template <class Answer>
void answer_members(const CallContext& context, const CallerPtr& caller) {
  with_members(context, caller, [&context, caller](const engine::ReplyHeader& header, const raft::Membership& membership) {
    auto answer = answer_of<Answer>(context.head(header));
    for (const raft::Member& member : membership.members)
      write_member(membership, member, context.settings.urls, *answer.add_members());
    caller->answer(answer);
  });
}

void answer_added(const CallContext& context, const std::string& address, const CallerPtr& caller) {
  with_members(context, caller, [&context, address, caller](const engine::ReplyHeader& header, const raft::Membership& now) {
    auto answer = answer_of<etcdserverpb::MemberAddResponse>(context.head(header));
    for (const raft::Member& member : now.members) {
      write_member(now, member, context.settings.urls, *answer.add_members());
      if (member.peer_address == address) *answer.mutable_member() = answer.members(answer.members_size() - 1);
    }
    caller->answer(answer);
  });
}

/// Finds the member with that number, or refuses as etcd does.
template <class Then>
void with_member(const CallContext& context, std::uint64_t id, const CallerPtr& caller, Then then) {
  with_members(context, caller, [id, caller, then](const engine::ReplyHeader&, const raft::Membership& membership) {
    const auto found = std::ranges::find(membership.members, MemberId(id), &raft::Member::id);
    if (found == membership.members.end()) return caller->refuse({Code::not_found, "etcdserver: member not found"});
    then(membership, *found);
  });
}

}  // namespace

/// etcd's clients ask for a list that a quorum confirmed, so that they are not told the members of a cluster that went on without
/// this one.
void member_list(const CallContext& context, const Ask<etcdserverpb::MemberListRequest>& ask, const CallerPtr& caller) {
  if (!ask->linearizable()) return answer_members<etcdserverpb::MemberListResponse>(context, caller);
  context.link.ask_patiently(
      caller->identity(),
      [] {
        return read_of(nullptr, engine::LeaseList{LeaseId(), 1});
      },
      [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        answer_members<etcdserverpb::MemberListResponse>(context, caller);
      });
}

/// The call has no name: the member is called by its address until it joins. It votes when it has caught up, asked for or not.
void member_add(const CallContext& context, const Ask<etcdserverpb::MemberAddRequest>& ask, const CallerPtr& caller) {
  const std::string address = ask->peerurls_size() == 1 ? address_in(ask->peerurls(0)) : "";
  if (address.empty()) return caller->refuse(bad_urls);
  with_members(context, caller, [&context, address, caller](const engine::ReplyHeader&, const raft::Membership& now) {
    if (std::ranges::find(now.members, address, &raft::Member::peer_address) != now.members.end())
      return caller->refuse(known_urls);
    context.link.ask(caller->identity(), engine::MemberAddRequest{address, address},
                     [&context, address, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                       answer_added(context, address, caller);
                     });
  });
}

void member_update(const CallContext& context, const Ask<etcdserverpb::MemberUpdateRequest>& ask, const CallerPtr& caller) {
  const std::string address = ask->peerurls_size() == 1 ? address_in(ask->peerurls(0)) : "";
  if (address.empty()) return caller->refuse(bad_urls);
  with_member(context, ask->id(), caller, [&context, address, caller](const raft::Membership& now, const raft::Member& member) {
    if (std::ranges::any_of(now.members, [&](const auto& one) { return one.id != member.id && one.peer_address == address; }))
      return caller->refuse(known_urls);
    context.link.ask(caller->identity(), engine::MemberUpdateRequest{member.name, address},
                     [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                       answer_members<etcdserverpb::MemberUpdateResponse>(context, caller);
                     });
  });
}

void member_remove(const CallContext& context, const Ask<etcdserverpb::MemberRemoveRequest>& ask, const CallerPtr& caller) {
  with_member(context, ask->id(), caller, [&context, caller](const raft::Membership&, const raft::Member& member) {
    context.link.ask(caller->identity(), engine::MemberRemoveRequest{member.name},
                     [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                       answer_members<etcdserverpb::MemberRemoveResponse>(context, caller);
                     });
  });
}

/// Learners vote by themselves as soon as they have caught up: one that is there has not.
void member_promote(const CallContext& context, const Ask<etcdserverpb::MemberPromoteRequest>& ask, const CallerPtr& caller) {
  with_member(context, ask->id(), caller, [caller](const raft::Membership& membership, const raft::Member& member) {
    const std::string text = "etcdserver: can only promote a learner member";
    caller->refuse({Code::failed_precondition, is_voter(membership, member.id) ? text : text + " which is in sync with leader"});
  });
}

}  // namespace conclave::gateway
