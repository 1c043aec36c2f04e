#pragma once

#include <functional>
#include <string>

#include "conclave/gateway_core/json_splitter.hpp"
#include "conclave/gateway_core/json_writer.hpp"
#include "conclave/gateway_core/kv_answer.hpp"
#include "conclave/mvcc/limits.hpp"
#include "link/engine_link.hpp"
#include "v3/event_forms.hpp"

namespace conclave::gateway {

/// How members are shown to clients.
struct MemberUrls {
  bool peer_tls = false;
  bool client_tls = false;
};

struct CallSettings {
  ClusterId cluster;
  mvcc::Limits limits;
  MemberUrls urls;
  JsonLimits json;
  std::string scratch_directory;  ///< for files that are gone when they are closed
};

/// A whole reply of HTTP.
struct Answer {
  unsigned status = 200;
  std::string body;
};
[[nodiscard]] inline Answer done(std::string body) { return {200, std::move(body)}; }

/// What the calls share; outlives every one of them.
struct CallContext {
  EngineLink& link;
  const CallSettings& settings;
  EventForms& events;

  [[nodiscard]] Head head(const engine::ReplyHeader& header, Revision revision) const {
    return {settings.cluster, header.member, header.term, revision};
  }
  [[nodiscard]] Head head(const engine::ReplyHeader& header) const { return head(header, header.revision); }
};

/// The refusal in an answer of the engine, or null.
[[nodiscard]] const mvcc::Refused* refused_in(const engine::ReplyBody& body);
/// Whether it is refused because of who asks.
[[nodiscard]] inline bool is_about_access(Errc code) { return code == Errc::unauthenticated || code == Errc::permission_denied; }
/// What the engine carried out, or null.
[[nodiscard]] const mvcc::Response* response_in(const engine::ReplyBody& body);

/// What came of a command, valid during the call that tells.
struct Carried {
  Head head;
  const mvcc::ResponseBody& body;
};
/// That, or why there is nothing.
class Outcome {
 public:
  Outcome(const Carried& carried) : carried_(&carried) {}
  Outcome(const ApiError& error) : error_(&error) {}
  [[nodiscard]] bool has_value() const { return carried_ != nullptr; }
  [[nodiscard]] const Carried* operator->() const { return carried_; }
  [[nodiscard]] const ApiError& error() const { return *error_; }

 private:
  const Carried* carried_ = nullptr;
  const ApiError* error_ = nullptr;
};
/// Puts a command into the log; `then` is called once.
void carry_out(const CallContext& context, const Identity& identity, const mvcc::CommandBody& command,
               std::function<void(const Outcome&)> then);

/// A linearizable read, whose views `keep` keeps alive.
[[nodiscard]] engine::ClientBody read_of(const std::shared_ptr<const void>& keep, decltype(engine::ReadRequest::query) query,
                                         bool serializable = false);

}  // namespace conclave::gateway
