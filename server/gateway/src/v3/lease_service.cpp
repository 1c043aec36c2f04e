#include <algorithm>

#include "call_memory.hpp"
#include "services.hpp"

namespace conclave::gateway {
namespace {

constexpr std::int64_t ttl_max = 9'000'000'000;  // seconds, as in etcd

/// Rounds down, so that a client never overestimates a TTL.
std::int64_t whole_seconds(milliseconds time) { return std::chrono::duration_cast<seconds>(time).count(); }

LeaseId lease_id(std::int64_t id) { return LeaseId(static_cast<std::uint64_t>(id)); }

/// Lists all leases, page by page.
class LeasesJob : public std::enable_shared_from_this<LeasesJob> {
 public:
  LeasesJob(const CallContext& context, CallerPtr caller) : context_(context), caller_(std::move(caller)) {}

  void read_page(LeaseId from) {
    context_.link.ask_patiently(
        caller_->identity(), [from] { return read_of(nullptr, engine::LeaseList{from, 0}); },
        [self = shared_from_this()](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
          self->on_page(header, body);
        });
  }

 private:
  void on_page(const engine::ReplyHeader& header, const engine::ReplyBody& body) {
    if (const auto* refused = refused_in(body)) return caller_->refuse(api_error(*refused));
    const auto& page = std::get<mvcc::LeaseListPage>(body);
    constexpr std::size_t listed_lease_bytes = 64;  // its message, and the encoding of that
    const std::size_t count = static_cast<std::size_t>(response_.leases_size()) + page.leases.size();
    if (page.next && !context_.memory.keep_request(caller_->request_memory, count * listed_lease_bytes))
      return caller_->refuse(no_memory_for_request());
    for (const mvcc::LeaseInfo& lease : page.leases) response_.add_leases()->set_id(static_cast<std::int64_t>(lease.id.value()));
    if (page.next) return read_page(*page.next);
    write(context_.head(header), *response_.mutable_header());
    caller_->respond(response_);
  }

  const CallContext& context_;
  CallerPtr caller_;
  etcdserverpb::LeaseLeasesResponse response_;
};

}  // namespace

/// A TTL below the minimum is raised; the response has the granted TTL.
void lease_grant(const CallContext& context, const RequestPtr<etcdserverpb::LeaseGrantRequest>& request, const CallerPtr& caller) {
  const mvcc::Limits& limits = context.settings.limits;
  if (request->ttl() > ttl_max) return caller->refuse({Code::out_of_range, "etcdserver: too large lease TTL"});
  mvcc::LeaseGrant grant;
  // Before machine version 7, ids come from the log index, which a restore takes back, and etcd's clients do not notice a restore:
  // they would renew somebody else's lease. These ids are exact as JavaScript numbers.
  constexpr std::uint64_t random_ids = std::uint64_t{1} << 52U;
  grant.id = request->id() != 0 ? lease_id(request->id()) : LeaseId(random_ids + context.prng.below(random_ids));
  grant.ttl = std::max<milliseconds>(seconds(std::max<std::int64_t>(request->ttl(), 0)), limits.lease_ttl_min);
  const auto respond = [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    const auto& granted = std::get<mvcc::LeaseGranted>(outcome->body);
    auto response = answer_of<etcdserverpb::LeaseGrantResponse>(outcome->head);
    response.set_id(static_cast<std::int64_t>(granted.id.value()));
    response.set_ttl(whole_seconds(granted.ttl));
    caller->respond(response);
  };
  carry_out(context, caller->identity(), grant, [&context, caller, grant, respond](const Outcome& outcome) {
    if (outcome.has_value() || outcome.error().cause != Errc::no_space) return respond(outcome);
    // A consumer of a served queue needs a lease to work off a full cluster.
    const auto respond_again = [respond, full = outcome.error()](const Outcome& again) {
      respond(again.has_value() || again.error().cause != Errc::unsupported ? again : std::unexpected(full));
    };
    carry_out(context, caller->identity(), grant, respond_again, EngineLink::Rows::copied, Reserve::half);
  });
}

void lease_revoke(const CallContext& context, const RequestPtr<etcdserverpb::LeaseRevokeRequest>& request,
                  const CallerPtr& caller) {
  carry_out(context, caller->identity(), mvcc::LeaseRevoke{lease_id(request->id())}, [caller](const Outcome& outcome) {
    if (!outcome.has_value()) return caller->refuse(outcome.error());
    caller->respond(answer_of<etcdserverpb::LeaseRevokeResponse>(outcome->head));
  });
}

void lease_time_to_live(const CallContext& context, const RequestPtr<etcdserverpb::LeaseTimeToLiveRequest>& request,
                        const CallerPtr& caller) {
  context.link.ask_patiently(
      caller->identity(), [request] { return read_of(nullptr, engine::LeaseTimeToLive{lease_id(request->id()), request->keys()}); },
      [&context, request, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
        const auto* refused = refused_in(body);
        if (refused != nullptr && refused->code != Errc::lease_not_found) return caller->refuse(api_error(*refused));
        auto response = answer_of<etcdserverpb::LeaseTimeToLiveResponse>(context.head(header));
        response.set_id(request->id());
        response.set_ttl(-1);  // the lease does not exist
        const auto* info = std::get_if<mvcc::LeaseInfo>(&body);
        if (info != nullptr && info->remaining.count() != 0) {
          response.set_ttl(whole_seconds(info->remaining));
          response.set_grantedttl(whole_seconds(info->granted));
          response.mutable_keys()->Reserve(static_cast<int>(info->keys.size()));
          for (const std::string& key : info->keys) response.add_keys(key);
        }
        caller->respond(response);
      });
}

void leases(const CallContext& context, const RequestPtr<etcdserverpb::LeaseLeasesRequest>&, const CallerPtr& caller) {
  std::make_shared<LeasesJob>(context, caller)->read_page(LeaseId());
}

}  // namespace conclave::gateway
