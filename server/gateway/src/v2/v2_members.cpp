#include "conclave/gateway_core/hex.hpp"
#include "conclave/gateway_core/json_writer.hpp"
#include "v2_api.hpp"

namespace conclave::gateway {
namespace {

OrderedJson member_json(const raft::Member& member, const MemberUrls& urls) {
  OrderedJson client_urls = OrderedJson::array();
  if (!member.http_address.empty()) client_urls.push_back(urls.client(member));
  return {{"id", hex(member.id.value())},
          {"name", member.name},
          {"peerURLs", OrderedJson::array({urls.peer(member)})},
          {"clientURLs", client_urls}};
}

using RenderMembers = Answer (*)(const engine::ReplyHeader&, const raft::Membership&, const MemberUrls&);

/// Answers with what `render` makes of the members.
http::Handler members_handler(const CallContext& context, RenderMembers render) {
  return [&context, render](const http::ExchangePtr& exchange) {
    context.link.ask(identity_of(exchange->request()), engine::MemberListRequest{},
                     [&context, render, exchange](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                       if (const auto* refused = refused_in(body)) return refuse_v2(context, exchange, *refused);
                       const auto& list = std::get<engine::MemberListReply>(body);
                       reply_v2(context, exchange, render(header, list.membership, context.settings.urls));
                     });
  };
}

Answer render_members(const engine::ReplyHeader&, const raft::Membership& membership, const MemberUrls& urls) {
  OrderedJson members = OrderedJson::array();
  for (const raft::Member& member : membership.members) members.push_back(member_json(member, urls));
  return done(dump({{"members", members}}) + '\n');
}

Answer render_leader(const engine::ReplyHeader& header, const raft::Membership& membership, const MemberUrls& urls) {
  for (const raft::Member& member : membership.members) {
    if (member.id == header.leader) return done(dump(member_json(member, urls)) + '\n');
  }
  return {503, "{\"message\":\"During election\"}\n"};
}

Answer leader_stats(const engine::ReplyHeader& header, const raft::Membership& membership, const MemberUrls&) {
  if (header.leader != header.member) return {403, "{\"message\":\"not current leader\"}\n"};
  return done(v2::leader_json(header.leader, membership));
}

/// Text, not JSON.
void machines(const CallContext& context, const http::ExchangePtr& exchange) {
  context.link.ask(identity_of(exchange->request()), engine::MemberListRequest{},
                   [&context, exchange](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                     if (const auto* refused = refused_in(body)) return refuse_v2(context, exchange, *refused);
                     std::string out;
                     for (const raft::Member& member : std::get<engine::MemberListReply>(body).membership.members) {
                       if (!member.http_address.empty())
                         out.append(out.empty() ? "" : ", ").append(context.settings.urls.client(member));
                     }
                     exchange->reply({200, out, "text/plain", {{"X-Etcd-Cluster-Id", hex(context.settings.cluster.value())}}});
                   });
}

/// The same words for whoever asks.
void say(http::Router& router, const CallContext& context, const std::string& method, const std::string& path, Answer answer) {
  router.add(method, path,
             [&context, answer = std::move(answer)](const http::ExchangePtr& exchange) { reply_v2(context, exchange, answer); });
}

void auth_enabled(const CallContext& context, const http::ExchangePtr& exchange) {
  context.link.ask_patiently(
      identity_of(exchange->request()), [] { return read_of(nullptr, engine::AccessListAsk{}); },
      [&context, exchange](const engine::ReplyHeader&, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return refuse_v2(context, exchange, *refused);
        const bool enabled = std::get<mvcc::AccessList>(body).settings.enabled;
        reply_v2(context, exchange, done(enabled ? "{\"enabled\":true}\n" : "{\"enabled\":false}\n"));
      });
}

/// Roles of v2 name paths of its tree, and ours name keys: so there is one place where they are made.
void add_v2_auth(http::Router& router, const CallContext& context) {
  const Answer unsupported{501,
                           "{\"message\":\"conclave: the v2 API cannot manage users and roles; use /v3/auth or conclavectl\"}\n"};
  router.add("GET", "/v2/auth/enable", [&context](const http::ExchangePtr& exchange) { auth_enabled(context, exchange); });
  for (const char* const path :
       {"/v2/auth/enable", "/v2/auth/users", "/v2/auth/users/{name}", "/v2/auth/roles", "/v2/auth/roles/{name}"}) {
    for (const char* const method : {"GET", "PUT", "DELETE"}) say(router, context, method, path, unsupported);
    add_other_methods(router, path, "GET,PUT,DELETE");
  }
}

}  // namespace

void add_other_methods(http::Router& router, const std::string& path, const std::string& allowed) {
  router.add("*", path, [allowed](const http::ExchangePtr& exchange) {
    exchange->reply({405, "Method Not Allowed\n", "text/plain; charset=utf-8", {{"Allow", allowed}}});
  });
}

void add_members(http::Router& router, const CallContext& context) {
  const Answer by_ctl{
      501, "{\"message\":\"conclave: the v2 API cannot change members; use /v3/cluster/member or conclavectl member\"}\n"};
  router.add("GET", "/v2/members", members_handler(context, render_members));
  say(router, context, "POST", "/v2/members", by_ctl);
  add_other_methods(router, "/v2/members", "GET,POST");
  router.add("GET", "/v2/members/leader", members_handler(context, render_leader));
  add_other_methods(router, "/v2/members/leader", "GET");
  for (const char* const method : {"PUT", "DELETE"}) say(router, context, method, "/v2/members/{id}", by_ctl);
  add_other_methods(router, "/v2/members/{id}", "PUT,DELETE");
  for (const char* const method : {"GET", "HEAD"})
    router.add(method, "/v2/machines", [&context](const http::ExchangePtr& exchange) { machines(context, exchange); });
  add_other_methods(router, "/v2/machines", "GET,HEAD");
  add_v2_auth(router, context);
}

void add_leader_stats(http::Router& router, const CallContext& context) {
  router.add("GET", "/v2/stats/leader", members_handler(context, leader_stats));
  add_other_methods(router, "/v2/stats/leader", "GET");
}

}  // namespace conclave::gateway
