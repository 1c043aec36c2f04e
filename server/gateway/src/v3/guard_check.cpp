#include "guard_check.hpp"

namespace conclave::gateway {
namespace {

/// Calls `then` once, without a problem if a linearizable read finds that all of the identity's guards hold.
void check_guards(const CallContext& context, const Identity& identity, std::function<void(const Problem&)> then) {
  if (is_unguarded(identity.guards)) return then({});
  if (!identity.guards) return then(api_error(identity.guards.error().code, identity.guards.error().context));
  if (identity.guards->size() > context.settings.limits.guards_max)
    return then(api_error(Errc::too_large, "the request has too many guards"));
  struct Backing {
    std::vector<GuardFields> fields;
    std::vector<mvcc::Guard> guards;
  };
  const auto backing = std::make_shared<Backing>();
  backing->fields = *identity.guards;
  backing->guards = engine_guards(backing->fields);
  const auto make = [backing] {
    mvcc::RangeOp count;  // of a key that the guard needs the right to read anyway
    count.keys = {mvcc::KeySelector::Kind::single, backing->guards.front().key, {}};
    count.count_only = true;
    engine::ClientBody read = read_of(backing, count);
    std::get<engine::ReadRequest>(read).guards = backing->guards;
    return read;
  };
  context.link.ask_patiently(identity, make, [then = std::move(then)](const engine::ReplyHeader&, const engine::ReplyBody& body) {
    const mvcc::Refused* const refused = refused_in(body);
    if (refused == nullptr) return then({});
    then(refused->code == Errc::fenced ? api_error(Errc::fenced, "a hold in conclave-guard was lost or released")
                                       : api_error(*refused));
  });
}

}  // namespace

ApiError guard_refused() {
  return api_error(Errc::invalid_argument, "this call cannot check a guard when it takes effect; send it without conclave-guard");
}

Method without_guards(Method method) {
  method.serve = [serve = std::move(method.serve)](const CallContext& context,
                                                   const std::shared_ptr<google::protobuf::Message>& request,
                                                   const CallerPtr& caller) {
    is_unguarded(caller->identity().guards) ? serve(context, request, caller) : caller->refuse(guard_refused());
  };
  return method;
}

Method with_guard_check(Method method, GuardExemption is_exempt) {
  method.serve = [serve = std::move(method.serve), is_exempt = std::move(is_exempt)](
                     const CallContext& context, const std::shared_ptr<google::protobuf::Message>& request,
                     const CallerPtr& caller) {
    if (is_unguarded(caller->identity().guards)) return serve(context, request, caller);
    Identity identity = caller->identity();
    if (is_exempt && identity.guards)
      std::erase_if(*identity.guards, [&](const GuardFields& guard) { return is_exempt(*request, guard); });
    // The handler would not hear of a caller that leaves during the check.
    const auto is_gone = std::make_shared<bool>(false);
    caller->on_gone([is_gone] { *is_gone = true; });
    check_guards(context, identity, [&context, serve, request, caller, is_gone](const Problem& problem) {
      if (problem || *is_gone) return caller->refuse(problem.value_or(api_error(Errc::cancelled, {})));
      serve(context, request, caller);
    });
  };
  return method;
}

}  // namespace conclave::gateway
