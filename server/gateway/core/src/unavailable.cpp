#include "conclave/gateway_core/unavailable.hpp"

#include <string_view>

namespace conclave::gateway {
namespace {

/// etcd's Go client repeats a read after any UNAVAILABLE, but a write, a transaction or a login only after this text
/// (isSafeRetryMutableRPC in its retry.go).
constexpr std::string_view text_repeat = "there is no connection available";
/// At this text it ends all watches of the stream (watch.go), and gives up the leases that require a leader (lease.go).
constexpr std::string_view text_no_leader = "etcdserver: no leader";
/// Beside "no leader", only these two tell conclave's Go and JavaScript clients that a write has had no effect.
constexpr std::string_view text_stopped = "etcdserver: server stopped";
constexpr std::string_view text_changed = "etcdserver: leader changed";
/// Stands for the engine's own explanation.
constexpr std::string_view text_cause;

struct UnavailableRow {
  std::string_view go_unary, write, read, watch_or_renewal;
};

// clang-format off
//                                       unary call of Go  other write     other read      watch, renewal
constexpr UnavailableRow lagging        {text_repeat,      text_stopped,   text_cause,     text_cause};
constexpr UnavailableRow electing       {text_repeat,      text_no_leader, text_no_leader, text_cause};
constexpr UnavailableRow leaderless     {text_no_leader,   text_no_leader, text_no_leader, text_cause};
constexpr UnavailableRow leader_required{text_no_leader,   text_no_leader, text_no_leader, text_no_leader};
constexpr UnavailableRow leader_changed {text_repeat,      text_changed,   text_changed,   text_changed};
constexpr UnavailableRow stopping       {text_repeat,      text_stopped,   text_stopped,   text_stopped};
// clang-format on

const UnavailableRow* unavailable_row(const RefusedCall& call, Errc code, const engine::ReplyHeader& header) {
  if (code == Errc::dropped) return &leader_changed;
  if (code == Errc::shutting_down) return &stopping;
  if (code != Errc::no_leader) return nullptr;
  // The engine uses this code for every cause, because native clients of all releases then try another member.
  if (!header.leader.is_zero()) return &lagging;
  if (!header.leaderless) return &electing;
  return call.requires_leader ? &leader_required : &leaderless;
}

std::string_view unavailable_cell(const UnavailableRow& row, const RefusedCall& call) {
  if (call.kind == RefusedCall::Kind::watch || call.kind == RefusedCall::Kind::renewal) return row.watch_or_renewal;
  if (call.is_from_go_client) return row.go_unary;
  return call.kind == RefusedCall::Kind::write ? row.write : row.read;
}

}  // namespace

std::optional<std::string> unavailable_text(const RefusedCall& call, const mvcc::Refused& why, const engine::ReplyHeader& header) {
  const UnavailableRow* const row = unavailable_row(call, why.code, header);
  if (row == nullptr) return std::nullopt;
  if (const std::string_view text = unavailable_cell(*row, call); text != text_cause) return std::string(text);
  if (header.leader.is_zero()) return "conclave: " + Error{why.code, why.context}.message();
  return "conclave: " + (why.context.empty() ? "this member cannot reach its leader; use another member" : why.context);
}

}  // namespace conclave::gateway
