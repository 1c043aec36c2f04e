#include "conclave/gateway_core/api_error.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "conclave/engine/types.hpp"
#include "conclave/gateway_core/json_writer.hpp"
#include "conclave/http_core/response.hpp"
#include "conclave/mvcc/access.hpp"

namespace conclave::gateway {
namespace {

/// The codes that etcd gives with its texts on users, roles and logins.
constexpr std::array<std::pair<std::string_view, Code>, 14> access_codes{{
    {mvcc::access_text::root_user_missing, Code::failed_precondition},
    {mvcc::access_text::root_role_missing, Code::failed_precondition},
    {mvcc::access_text::user_exists, Code::failed_precondition},
    {mvcc::access_text::user_empty, Code::invalid_argument},
    {mvcc::access_text::user_missing, Code::failed_precondition},
    {mvcc::access_text::role_exists, Code::failed_precondition},
    {mvcc::access_text::role_missing, Code::failed_precondition},
    {mvcc::access_text::role_empty, Code::invalid_argument},
    {mvcc::access_text::login_failed, Code::invalid_argument},
    {mvcc::access_text::role_not_granted, Code::failed_precondition},
    {mvcc::access_text::permission_not_granted, Code::failed_precondition},
    {mvcc::access_text::not_enabled, Code::failed_precondition},
    {mvcc::access_text::invalid_token, Code::unauthenticated},
    {mvcc::access_text::root_is_needed, Code::invalid_argument},
}};

ApiError ours(Code code, std::string_view what, std::string_view context) {
  std::string text = "conclave: " + std::string(what);
  if (!context.empty()) text.append(": ").append(context);
  return {code, std::move(text)};
}

ApiError code_and_text(Errc code, std::string_view context) {
  const auto* const access = std::ranges::find(access_codes, context, &std::pair<std::string_view, Code>::first);
  if (access != access_codes.end() && code != Errc::permission_denied)
    return {access->second, "etcdserver: " + std::string(context)};
  switch (code) {
    case Errc::key_not_found: return {Code::invalid_argument, "etcdserver: key not found"};
    case Errc::compacted: return {Code::out_of_range, "etcdserver: mvcc: required revision has been compacted"};
    case Errc::future_revision: return {Code::out_of_range, "etcdserver: mvcc: required revision is a future revision"};
    case Errc::lease_not_found: return {Code::not_found, "etcdserver: requested lease not found"};
    case Errc::lease_exists: return {Code::failed_precondition, "etcdserver: lease already exists"};
    case Errc::duplicate_key: return {Code::invalid_argument, "etcdserver: duplicate key given in txn request"};
    case Errc::no_space: return {Code::resource_exhausted, "etcdserver: mvcc: database space exceeded"};
    case Errc::corruption: return ours(Code::data_loss, "damaged data", context);
    case Errc::overloaded:
      if (context.starts_with(engine::read_lacks_memory)) return ours(Code::resource_exhausted, "overloaded", context);
      return {Code::resource_exhausted, "etcdserver: too many requests"};
    case Errc::not_leader: return {Code::failed_precondition, "etcdserver: not leader"};
    case Errc::no_leader: return {Code::unavailable, "etcdserver: no leader"};
    case Errc::not_sent: return {Code::unavailable, std::string(context)};  // the text is from unavailable_text()
    case Errc::dropped: return {Code::unavailable, "etcdserver: leader changed"};
    case Errc::shutting_down: return {Code::unavailable, "etcdserver: server stopped"};
    case Errc::permission_denied: return {Code::permission_denied, "etcdserver: permission denied"};
    case Errc::unauthenticated: return {Code::unauthenticated, "etcdserver: invalid auth token"};
    case Errc::membership_busy: return {Code::unavailable, "etcdserver: unhealthy cluster"};
    case Errc::timeout:
    case Errc::connection_lost:
    case Errc::unknown_outcome: return {Code::unavailable, "etcdserver: request timed out"};
    case Errc::fenced: return ours(Code::failed_precondition, "fenced", context);
    case Errc::condition_failed: return ours(Code::aborted, name_of(code), context);
    case Errc::session_expired: return ours(Code::not_found, "session expired", context);
    case Errc::stale_sequence:
    case Errc::sequence_window: return ours(Code::out_of_range, name_of(code), context);
    case Errc::too_large: return ours(Code::invalid_argument, "limit exceeded", context);
    case Errc::invalid_argument: return ours(Code::invalid_argument, "invalid request", context);
    case Errc::malformed: return ours(Code::invalid_argument, "malformed request", context);
    case Errc::unsupported: return ours(Code::unimplemented, "not supported", context);
    case Errc::cancelled: return {Code::cancelled, "etcdserver: request canceled"};
    default: return ours(Code::internal, name_of(code), context);
  }
}

OrderedJson with_cause(OrderedJson fields, const ApiError& error, ErrorFields which) {
  if (which == ErrorFields::etcd) return fields;
  std::string cause(error.cause ? name_of(*error.cause) : "other");
  std::ranges::replace(cause, ' ', '_');
  fields["cause"] = cause;
  fields["uncertain"] = error.uncertain.value_or(http_status(error.code) >= 499 && error.code != Code::unimplemented);
  return fields;
}

}  // namespace

unsigned http_status(Code code) {
  switch (code) {
    case Code::ok: return 200;
    case Code::cancelled: return 499;
    case Code::invalid_argument:
    case Code::failed_precondition:
    case Code::out_of_range: return 400;
    case Code::deadline_exceeded: return 504;
    case Code::not_found: return 404;
    case Code::already_exists:
    case Code::aborted: return 409;
    case Code::permission_denied: return 403;
    case Code::resource_exhausted: return 429;
    case Code::unimplemented: return 501;
    case Code::unavailable: return 503;
    case Code::unauthenticated: return 401;
    case Code::unknown:
    case Code::internal:
    case Code::data_loss: return 500;
  }
  return 500;
}

ApiError api_error(Errc code, std::string_view context) {
  // A certificate can name somebody who is no user. Its client has nothing to log in with, so that text would not help it.
  if (code == Errc::unauthenticated && context == mvcc::access_text::user_missing) code = Errc::permission_denied;
  ApiError error = code_and_text(code, context);
  error.cause = code;
  if (code != Errc::internal) error.uncertain = certainty(code) == Certainty::unknown;
  return error;
}

std::string error_body(const ApiError& error, ErrorFields which) {
  const OrderedJson fields = {{"error", error.text}, {"message", error.text}, {"code", static_cast<int>(error.code)}};
  return dump(with_cause(fields, error, which)) + '\n';
}

std::string stream_error_line(const ApiError& error, ErrorFields which) {
  const int code = static_cast<int>(error.code);
  const int status = static_cast<int>(http_status(error.code));
  const OrderedJson fields = {{"grpc_code", code},
                              {"http_code", status},
                              {"message", error.text},
                              {"http_status", http::reason_of(status)},
                              {"code", code}};
  return dump({{"error", with_cause(fields, error, which)}}) + '\n';
}

}  // namespace conclave::gateway
