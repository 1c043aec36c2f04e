#include <array>

#include "conclave/gateway_core/queue_names.hpp"
#include "election_observer.hpp"
#include "queue_place.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

mvcc::KeySelector just(ByteView key) { return {mvcc::KeySelector::Kind::single, key, {}}; }

LeaseId lease_of(std::int64_t id) { return LeaseId(static_cast<std::uint64_t>(id)); }

/// Executes `op` only if `leader` still leads the election.
void as_leader(const CallContext& context, const v3electionpb::LeaderKey& leader, const mvcc::Op& op, const CallerPtr& caller,
               std::function<void(const Applied& applied, bool leads)> then) {
  mvcc::Compare still;
  still.keys = just(leader.key());
  still.target = mvcc::CompareTarget::create;
  still.number = static_cast<std::uint64_t>(leader.rev());  // a negative one becomes a revision that no key has
  const std::array<mvcc::Compare, 1> compares{still};
  const std::array<mvcc::Op, 1> success{op};
  carry_out(context, caller->identity(), mvcc::Op{mvcc::TxnOp{compares, success, {}}},
            [caller, then = std::move(then)](const Outcome& outcome) {
              if (!outcome.has_value()) return caller->refuse(outcome.error());
              then(*outcome, std::get<mvcc::TxnResult>(outcome->body).succeeded);
            });
}

/// The texts are etcd's.
template <class Request>
Problem check_leader_key(const Request& request) {
  if (!request.has_leader()) return ApiError{Code::invalid_argument, "\"leader\" field must be provided"};
  if (request.leader().key().empty()) return ApiError{Code::invalid_argument, "etcdserver: key is not provided"};
  return {};
}

void proclaim_with_lease(const CallContext& context, const v3electionpb::ProclaimRequest& request, LeaseId lease,
                         const CallerPtr& caller) {
  mvcc::PutOp put;
  put.key = request.leader().key();
  put.value = request.value();
  put.lease = lease;
  as_leader(context, request.leader(), mvcc::Op{put}, caller, [caller](const Applied& applied, bool leads) {
    if (!leads) return caller->refuse({Code::unknown, "election: not leader"});
    caller->respond(answer_of<v3electionpb::ProclaimResponse>(applied.head));
  });
}

}  // namespace

void lock(const CallContext& context, const RequestPtr<v3lockpb::LockRequest>& request, const CallerPtr& caller) {
  QueuePlace::Wish wish;
  wish.name = request->name();
  wish.lease = lease_of(request->lease());
  wish.is_lock = true;
  wish.lost = "mutex: session is expired";
  wish.answer = [caller](const Head& head, const Place& place) {
    auto response = answer_of<v3lockpb::LockResponse>(head);
    response.set_key(place.key);
    caller->respond(response);
  };
  std::make_shared<QueuePlace>(context, std::move(wish), caller)->start();
}

void unlock(const CallContext& context, const RequestPtr<v3lockpb::UnlockRequest>& request, const CallerPtr& caller) {
  if (request->key().empty()) return caller->refuse({Code::invalid_argument, "etcdserver: key is not provided"});
  mvcc::DeleteOp erase;
  erase.keys = just(request->key());
  carry_out(context, caller->identity(), mvcc::Op{erase}, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    caller->respond(answer_of<v3lockpb::UnlockResponse>(outcome->head));
  });
}

void campaign(const CallContext& context, const RequestPtr<v3electionpb::CampaignRequest>& request, const CallerPtr& caller) {
  QueuePlace::Wish wish;
  wish.name = request->name();
  wish.lease = lease_of(request->lease());
  wish.value = request->value();
  wish.lost = "election: session is expired";
  wish.answer = [caller](const Head& head, const Place& place) {
    auto response = answer_of<v3electionpb::CampaignResponse>(head);
    v3electionpb::LeaderKey& leader = *response.mutable_leader();
    leader.set_name(place.name);
    leader.set_key(place.key);
    leader.set_rev(static_cast<std::int64_t>(place.revision.value()));
    leader.set_lease(static_cast<std::int64_t>(place.lease.value()));
    caller->respond(response);
  };
  std::make_shared<QueuePlace>(context, std::move(wish), caller)->start();
}

void proclaim(const CallContext& context, const RequestPtr<v3electionpb::ProclaimRequest>& request, const CallerPtr& caller) {
  if (const Problem problem = check_leader_key(*request)) return caller->refuse(*problem);
  if (request->leader().lease() != 0) return proclaim_with_lease(context, *request, lease_of(request->leader().lease()), caller);
  // Without a lease the key would lead for ever. etcd moves it to a new one.
  mvcc::LeaseGrant grant;
  grant.ttl = queue_lease_ttl;
  carry_out(context, caller->identity(), grant, [&context, request, caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    proclaim_with_lease(context, *request, std::get<mvcc::LeaseGranted>(outcome->body).id, caller);
  });
}

/// Resigning succeeds even if the caller no longer leads.
void resign(const CallContext& context, const RequestPtr<v3electionpb::ResignRequest>& request, const CallerPtr& caller) {
  if (const Problem problem = check_leader_key(*request)) return caller->refuse(*problem);
  mvcc::DeleteOp erase;
  erase.keys = just(request->leader().key());
  as_leader(context, request->leader(), mvcc::Op{erase}, caller,
            [caller](const Applied& applied, bool) { caller->respond(answer_of<v3electionpb::ResignResponse>(applied.head)); });
}

void leader(const CallContext& context, const RequestPtr<v3electionpb::LeaderRequest>& request, const CallerPtr& caller) {
  const auto prefix = std::make_shared<const std::string>(queue_prefix(request->name()));
  mvcc::RangeOp oldest;
  oldest.keys = {mvcc::KeySelector::Kind::prefix, *prefix, {}};
  oldest.limit = 1;
  oldest.sort_target = mvcc::SortTarget::create;
  context.link.ask_patiently(
      caller->identity(), [prefix, oldest] { return read_of(prefix, oldest); },
      [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const mvcc::Response* result = response_in(body);
        const auto& found = std::get<mvcc::RangeResult>(result->body).kvs;
        if (found.empty()) return caller->refuse({Code::unknown, "election: no leader"});
        auto response = answer_of<v3electionpb::LeaderResponse>(context.head(header, result->revision));
        write(*found.front(), *response.mutable_kv());
        show_proclaimed_value(*response.mutable_kv());
        caller->respond(response);
      });
}

}  // namespace conclave::gateway
