#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>

#include "conclave/base/prng.hpp"
#include "conclave/gateway/etcd_version.hpp"
#include "conclave/gateway_core/json_splitter.hpp"
#include "conclave/gateway_core/kv_answer.hpp"
#include "conclave/mvcc/limits.hpp"
#include "link/engine_link.hpp"
#include "shared_texts.hpp"

namespace conclave::gateway {

/// How members are shown to clients.
struct MemberUrls {
  bool peer_tls = false;
  bool client_tls = false;

  [[nodiscard]] std::string peer(const raft::Member& member) const { return scheme(peer_tls) + member.peer_address; }
  /// With etcd's options a member may have recorded a whole URL, for a Unix socket or a port without TLS.
  [[nodiscard]] std::string client(const raft::Member& member) const {
    return member.http_address.find("://") != std::string::npos ? member.http_address : scheme(client_tls) + member.http_address;
  }
  [[nodiscard]] static std::string scheme(bool tls) { return tls ? "https://" : "http://"; }
};

struct CallSettings {
  ClusterId cluster;
  mvcc::Limits limits;
  MemberUrls urls;
  JsonLimits json;
  std::size_t command_bytes_max = 0;
  std::function<double()> memory_share{};
};

/// A whole reply of HTTP.
struct Answer {
  unsigned status = 200;
  std::string body;
};
[[nodiscard]] inline Answer done(std::string body) { return {200, std::move(body)}; }

struct RecipeThread;

/// What the calls share; outlives every one of them.
struct CallContext {
  EngineLink& link;
  const CallSettings& settings;
  net::ClientMemory& memory;
  SharedTexts& texts;
  RecipeThread& recipes;
  Prng& prng;

  [[nodiscard]] Head head(const engine::ReplyHeader& header, Revision revision) const {
    return {settings.cluster, header.member, header.term, revision};
  }
  [[nodiscard]] Head head(const engine::ReplyHeader& header) const { return head(header, header.revision); }
};

inline constexpr std::string_view no_memory_for_view =
    "this member has no memory for the keys that this stream follows; use another member, or give it more memory";

/// The refusal in an answer of the engine, or null.
[[nodiscard]] const mvcc::Refused* refused_in(const engine::ReplyBody& body);
/// Whether it is refused because of who asks.
[[nodiscard]] inline bool is_about_access(Errc code) { return code == Errc::unauthenticated || code == Errc::permission_denied; }
/// The error for a reply whose type does not match its request, which is a bug.
[[nodiscard]] inline ApiError unexpected_reply() { return {Code::internal, "conclave: internal error: unexpected response type"}; }
/// What the engine carried out, or null.
[[nodiscard]] const mvcc::Response* response_in(const engine::ReplyBody& body);

/// The result of a command that was applied. It is valid only during the callback that receives it.
struct Applied {
  Head head;
  const mvcc::ResponseBody& body;
  const mvcc::ResponsePtr& response;  ///< which has `body`
};
using Outcome = std::expected<Applied, ApiError>;
/// The result points into `guards`.
[[nodiscard]] std::vector<mvcc::Guard> engine_guards(const std::vector<GuardFields>& guards);

/// Puts a command into the log, with the identity's guards; `then` is called once.
void carry_out(const CallContext& context, const Identity& identity, const mvcc::CommandBody& command,
               std::function<void(const Outcome&)> then, EngineLink::Rows rows = EngineLink::Rows::copied,
               Reserve reserve = Reserve::none);

/// A linearizable read, whose views `keep` keeps alive. Its result is never cut short, unless the query has a limit.
[[nodiscard]] engine::ClientBody read_of(const std::shared_ptr<const void>& keep, decltype(engine::ReadRequest::query) query,
                                         bool serializable = false);

}  // namespace conclave::gateway
