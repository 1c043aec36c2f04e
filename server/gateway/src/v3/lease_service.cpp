#include <algorithm>

#include "services.hpp"

namespace conclave::gateway {
namespace {

constexpr std::int64_t ttl_max = 9'000'000'000;  // seconds, as in etcd

/// Whole seconds that are left for sure.
std::int64_t whole_seconds(milliseconds time) { return std::chrono::duration_cast<seconds>(time).count(); }

LeaseId lease_id(std::int64_t id) { return LeaseId(static_cast<std::uint64_t>(id)); }

/// All leases, page by page.
class LeasesJob : public std::enable_shared_from_this<LeasesJob> {
 public:
  LeasesJob(const CallContext& context, CallerPtr caller) : context_(context), caller_(std::move(caller)) {}

  void ask(LeaseId from) {
    context_.link.ask_patiently(
        caller_->identity(),
        [from] {
          return read_of(nullptr, engine::LeaseList{from, 0});
        },
        [self = shared_from_this()](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
          self->on_page(header, body);
        });
  }

 private:
  void on_page(const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (const auto* refused = refused_in(body)) return caller_->refuse(api_error(*refused));
    const auto& page = std::get<mvcc::LeaseListPage>(body);
    for (const mvcc::LeaseInfo& lease : page.leases) answer_.add_leases()->set_id(static_cast<std::int64_t>(lease.id.value()));
    if (page.next) return ask(*page.next);
    write(context_.head(header), *answer_.mutable_header());
    caller_->answer(answer_);
  }

  const CallContext& context_;
  CallerPtr caller_;
  etcdserverpb::LeaseLeasesResponse answer_;
};

}  // namespace

/// A shorter TTL than the least is raised to it, as the answer says.
void lease_grant(const CallContext& context, const Ask<etcdserverpb::LeaseGrantRequest>& ask, const CallerPtr& caller) {
  const mvcc::Limits& limits = context.settings.limits;
  if (ask->id() < 0)
    return caller->refuse({Code::invalid_argument, "invalid value for field ID: a lease's number is not negative"});
  if (ask->ttl() > ttl_max) return caller->refuse({Code::out_of_range, "etcdserver: too large lease TTL"});
  mvcc::LeaseGrant grant;
  grant.id = lease_id(ask->id());
  grant.ttl = std::max<milliseconds>(seconds(std::max<std::int64_t>(ask->ttl(), 0)), limits.lease_ttl_min);
  carry_out(context, caller->identity(), grant, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    const auto& granted = std::get<mvcc::LeaseGranted>(outcome->body);
    auto answer = answer_of<etcdserverpb::LeaseGrantResponse>(outcome->head);
    answer.set_id(static_cast<std::int64_t>(granted.id.value()));
    answer.set_ttl(whole_seconds(granted.ttl));
    caller->answer(answer);
  });
}

void lease_revoke(const CallContext& context, const Ask<etcdserverpb::LeaseRevokeRequest>& ask, const CallerPtr& caller) {
  carry_out(context, caller->identity(), mvcc::LeaseRevoke{lease_id(ask->id())}, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    caller->answer(answer_of<etcdserverpb::LeaseRevokeResponse>(outcome->head));
  });
}

void lease_time_to_live(const CallContext& context, const Ask<etcdserverpb::LeaseTimeToLiveRequest>& ask, const CallerPtr& caller) {
  context.link.ask_patiently(
      caller->identity(),
      [ask] {
        return read_of(nullptr, engine::LeaseTimeToLive{lease_id(ask->id()), ask->keys()});
      },
      [&context, ask, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        const auto* refused = refused_in(body);
        if (refused != nullptr && refused->code != Errc::lease_not_found) return caller->refuse(api_error(*refused));
        auto answer = answer_of<etcdserverpb::LeaseTimeToLiveResponse>(context.head(header));
        answer.set_id(ask->id());
        answer.set_ttl(-1);  // gone
        const auto* info = std::get_if<mvcc::LeaseInfo>(&body);
        if (info != nullptr && info->remaining.count() != 0) {
          answer.set_ttl(whole_seconds(info->remaining));
          answer.set_grantedttl(whole_seconds(info->granted));
          for (const std::string& key : info->keys) answer.add_keys(key);
        }
        caller->answer(answer);
      });
}

void leases(const CallContext& context, const Ask<etcdserverpb::LeaseLeasesRequest>&, const CallerPtr& caller) {
  std::make_shared<LeasesJob>(context, caller)->ask(LeaseId());
}

}  // namespace conclave::gateway
