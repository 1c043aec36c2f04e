#include <array>

#include "conclave/gateway_core/queue_names.hpp"
#include "queue_place.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

mvcc::KeySelector just(ByteView key) { return {mvcc::KeySelector::Kind::single, key, {}}; }

LeaseId lease_of(std::int64_t id) { return LeaseId(static_cast<std::uint64_t>(id)); }

/// One operation that happens only while the leadership still is the one that was given.
void as_leader(const CallContext& context, const v3electionpb::LeaderKey& leader, const mvcc::Op& op, const CallerPtr& caller,
               std::function<void(const Carried& carried, bool leads)> then) {
  mvcc::Compare still;
  still.keys = just(leader.key());
  still.target = mvcc::CompareTarget::create;
  still.number = leader.rev() < 0 ? 0 : static_cast<std::uint64_t>(leader.rev());
  const std::array<mvcc::Compare, 1> compares{still};
  const std::array<mvcc::Op, 1> success{op};
  carry_out(context, caller->identity(), mvcc::Op{mvcc::TxnOp{compares, success, {}}},
            [caller, then = std::move(then)](const Outcome& outcome) {
              if (!outcome.has_value()) return caller->refuse(outcome.error());
              then(*outcome.operator->(), std::get<mvcc::TxnResult>(outcome->body).succeeded);
            });
}

/// As etcd says it.
void refuse_without_leader(const CallerPtr& caller) {
  caller->refuse({Code::invalid_argument, "\"leader\" field must be provided"});
}

}  // namespace

void lock(const CallContext& context, const Ask<v3lockpb::LockRequest>& ask, const CallerPtr& caller) {
  QueuePlace::Wish wish;
  wish.name = ask->name();
  wish.lease = lease_of(ask->lease());
  wish.is_lock = true;
  wish.lost = "mutex: session is expired";
  wish.answer = [caller](const Head& head, const Place& place) {
    auto answer = answer_of<v3lockpb::LockResponse>(head);
    answer.set_key(place.key);
    caller->answer(answer);
  };
  std::make_shared<QueuePlace>(context, std::move(wish), caller)->start();
}

void unlock(const CallContext& context, const Ask<v3lockpb::UnlockRequest>& ask, const CallerPtr& caller) {
  if (ask->key().empty()) return caller->refuse({Code::invalid_argument, "etcdserver: key is not provided"});
  mvcc::DeleteOp erase;
  erase.keys = just(ask->key());
  carry_out(context, caller->identity(), mvcc::Op{erase}, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    caller->answer(answer_of<v3lockpb::UnlockResponse>(outcome->head));
  });
}

void campaign(const CallContext& context, const Ask<v3electionpb::CampaignRequest>& ask, const CallerPtr& caller) {
  QueuePlace::Wish wish;
  wish.name = ask->name();
  wish.lease = lease_of(ask->lease());
  wish.value = ask->value();
  wish.lost = "election: session is expired";
  wish.answer = [caller](const Head& head, const Place& place) {
    auto answer = answer_of<v3electionpb::CampaignResponse>(head);
    v3electionpb::LeaderKey& leader = *answer.mutable_leader();
    leader.set_name(place.name);
    leader.set_key(place.key);
    leader.set_rev(static_cast<std::int64_t>(place.revision.value()));
    leader.set_lease(static_cast<std::int64_t>(place.lease.value()));
    caller->answer(answer);
  };
  std::make_shared<QueuePlace>(context, std::move(wish), caller)->start();
}

void proclaim(const CallContext& context, const Ask<v3electionpb::ProclaimRequest>& ask, const CallerPtr& caller) {
  if (!ask->has_leader()) return refuse_without_leader(caller);
  mvcc::PutOp put;
  put.key = ask->leader().key();
  put.value = ask->value();
  put.lease = lease_of(ask->leader().lease());
  as_leader(context, ask->leader(), mvcc::Op{put}, caller, [caller](const Carried& carried, bool leads) {
    if (!leads) return caller->refuse({Code::unknown, "election: not leader"});
    caller->answer(answer_of<v3electionpb::ProclaimResponse>(carried.head));
  });
}

/// Who leads no more has nothing to give up.
void resign(const CallContext& context, const Ask<v3electionpb::ResignRequest>& ask, const CallerPtr& caller) {
  if (!ask->has_leader()) return refuse_without_leader(caller);
  mvcc::DeleteOp erase;
  erase.keys = just(ask->leader().key());
  as_leader(context, ask->leader(), mvcc::Op{erase}, caller,
            [caller](const Carried& carried, bool) { caller->answer(answer_of<v3electionpb::ResignResponse>(carried.head)); });
}

void leader(const CallContext& context, const Ask<v3electionpb::LeaderRequest>& ask, const CallerPtr& caller) {
  const auto prefix = std::make_shared<const std::string>(queue_prefix(ask->name()));
  mvcc::RangeOp oldest;
  oldest.keys = {mvcc::KeySelector::Kind::prefix, *prefix, {}};
  oldest.limit = 1;
  oldest.sort_target = mvcc::SortTarget::create;
  context.link.ask_patiently(
      caller->identity(), [prefix, oldest] { return read_of(prefix, oldest); },
      [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
        const mvcc::Response* response = response_in(body);
        const auto& found = std::get<mvcc::RangeResult>(response->body).kvs;
        if (found.empty()) return caller->refuse({Code::unknown, "election: no leader"});
        auto answer = answer_of<v3electionpb::LeaderResponse>(context.head(header, response->revision));
        write(*found.front(), *answer.mutable_kv());
        caller->answer(answer);
      });
}

}  // namespace conclave::gateway
