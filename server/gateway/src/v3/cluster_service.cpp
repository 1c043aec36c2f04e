#include <algorithm>

#include "conclave/base/address.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/protocol/limits.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

const ApiError bad_urls{Code::invalid_argument, "etcdserver: given member URLs are invalid"};
const ApiError several_urls{Code::invalid_argument, "conclave: given member URLs are invalid: a member has only one peer URL"};

/// Extracts HOST:PORT from a member's URL. Returns an empty string for an invalid URL.
std::string address_in(std::string_view url) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return {};
  url.remove_prefix(url.find("//") + 2);
  return url.size() <= protocol::name_bytes_max && parse_address(url) ? std::string(url) : std::string();
}

/// Only the address is stored, so another scheme would be dropped in silence.
Problem check_scheme(const std::string& url, const MemberUrls& urls) {
  const std::string scheme = MemberUrls::scheme(urls.peer_tls);
  if (url.starts_with(scheme)) return {};
  return ApiError{Code::invalid_argument, "conclave: the peer URLs of this cluster begin with " + scheme +
                                              "; to turn TLS between members on or off, restart all of them with the new options"};
}

bool is_voter(const raft::Membership& membership, MemberId id) { return std::ranges::binary_search(membership.voters, id); }

void write_member(const raft::Membership& membership, const raft::Member& member, const MemberUrls& urls,
                  etcdserverpb::Member& out) {
  out.set_id(member.id.value());
  if (!engine::is_nameless(member)) out.set_name(member.name);
  // A member that was added to vote learns first here, which etcd's clients do not expect before it has even started.
  out.set_islearner(engine::is_nameless(member) ? member.standby : !is_voter(membership, member.id));
  if (!member.peer_address.empty()) out.add_peerurls(urls.peer(member));
  if (!member.http_address.empty()) out.add_clienturls(urls.client(member));
}

template <class Response>
Response response_with(const CallContext& context, const engine::ReplyHeader& header, const raft::Membership& membership) {
  auto response = answer_of<Response>(context.head(header));
  for (const raft::Member& member : membership.members)
    write_member(membership, member, context.settings.urls, *response.add_members());
  return response;
}

void respond_with_members(const CallContext& context, const CallerPtr& caller) {
  context.link.ask(caller->identity(), engine::MemberListRequest{},
                   [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                     const raft::Membership& membership = std::get<engine::MemberListReply>(body).membership;
                     caller->respond(response_with<etcdserverpb::MemberListResponse>(context, header, membership));
                   });
}

ApiError change_error(const mvcc::Refused& refused) {
  if (refused.code == Errc::key_not_found) return {Code::not_found, "etcdserver: member not found"};
  if (refused.code == Errc::already_exists) return {Code::failed_precondition, "etcdserver: Peer URLs already exists"};
  if (refused.context == engine::member_text::not_a_learner || refused.context == engine::member_text::not_in_sync)
    return {Code::failed_precondition, "etcdserver: " + refused.context};
  if (refused.context == engine::member_text::last_voter)
    return {Code::failed_precondition, "etcdserver: re-configuration failed due to not enough started members"};
  return api_error(refused);
}

template <class Response>
void change_members(const CallContext& context, const engine::MemberChange& change, const CallerPtr& caller) {
  const auto respond = [&context, address = change.peer_address, caller](const engine::ReplyHeader& header,
                                                                         const engine::ReplyBody& body) {
    if (const auto* refused = refused_in(body)) return caller->refuse(change_error(*refused));
    const raft::Membership& membership = std::get<engine::MemberListReply>(body).membership;
    auto response = response_with<Response>(context, header, membership);
    if constexpr (std::is_same_v<Response, etcdserverpb::MemberAddResponse>) {
      const auto added = std::ranges::find(membership.members, address, &raft::Member::peer_address);
      if (added != membership.members.end()) write_member(membership, *added, context.settings.urls, *response.mutable_member());
    }
    caller->respond(response);
  };
  context.link.ask_patiently(caller->identity(), [change] { return engine::ClientBody(change); }, respond);
}

}  // namespace

/// A linearizable list needs a quorum read first, so that a partitioned member does not report a stale membership.
void member_list(const CallContext& context, const RequestPtr<etcdserverpb::MemberListRequest>& request, const CallerPtr& caller) {
  if (!request->linearizable()) return respond_with_members(context, caller);
  context.link.ask_patiently(
      caller->identity(), [] { return read_of(nullptr, engine::LeaseList{LeaseId(), 1}); },
      [&context, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        respond_with_members(context, caller);
      });
}

void member_add(const CallContext& context, const RequestPtr<etcdserverpb::MemberAddRequest>& request, const CallerPtr& caller) {
  if (request->peerurls_size() > 1) return caller->refuse(several_urls);
  const std::string address = request->peerurls_size() == 1 ? address_in(request->peerurls(0)) : "";
  if (address.empty()) return caller->refuse(bad_urls);
  // Scripts that add http:// to a cluster with TLS get what is safer, and see it in the response.
  const MemberUrls& urls = context.settings.urls;
  if (const Problem wrong = check_scheme(request->peerurls(0), urls); wrong && !urls.peer_tls) return caller->refuse(*wrong);
  const auto verb = request->islearner() ? engine::MemberChange::Verb::add_learner : engine::MemberChange::Verb::add;
  change_members<etcdserverpb::MemberAddResponse>(context, {verb, MemberId(), address}, caller);
}

void member_update(const CallContext& context, const RequestPtr<etcdserverpb::MemberUpdateRequest>& request,
                   const CallerPtr& caller) {
  if (request->peerurls_size() > 1) return caller->refuse(several_urls);
  const std::string address = request->peerurls_size() == 1 ? address_in(request->peerurls(0)) : "";
  if (address.empty()) return caller->refuse(bad_urls);
  if (const Problem wrong = check_scheme(request->peerurls(0), context.settings.urls)) return caller->refuse(*wrong);
  change_members<etcdserverpb::MemberUpdateResponse>(
      context, {engine::MemberChange::Verb::update, MemberId(request->id()), address}, caller);
}

void member_remove(const CallContext& context, const RequestPtr<etcdserverpb::MemberRemoveRequest>& request,
                   const CallerPtr& caller) {
  change_members<etcdserverpb::MemberRemoveResponse>(context, {engine::MemberChange::Verb::remove, MemberId(request->id())},
                                                     caller);
}

void member_promote(const CallContext& context, const RequestPtr<etcdserverpb::MemberPromoteRequest>& request,
                    const CallerPtr& caller) {
  change_members<etcdserverpb::MemberPromoteResponse>(context, {engine::MemberChange::Verb::promote, MemberId(request->id())},
                                                      caller);
}

}  // namespace conclave::gateway
