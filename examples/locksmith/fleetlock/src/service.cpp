#include "service.hpp"

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <asio/thread_pool.hpp>
#include <chrono>
#include <stop_token>

#include "conclave/http/post_once.hpp"
#include "lost_slots.hpp"

namespace conclave::locksmith::fleetlock {
namespace {

constexpr std::size_t groups_shown_max = 256;
/// Whoever comes with new ids all the time does not fill the store.
constexpr std::size_t machines_met_max = 10'000;

Instant steady_now() { return Instant(std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch())); }

WallMillis wall_now() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

}  // namespace

Service::Service(asio::io_context& io, asio::thread_pool& workers, Client& client, const Options& options, LogSink& log)
    : io_(io),
      workers_(workers),
      client_(client),
      options_(options),
      log_(log),
      groups_seen_(options.groups.begin(), options.groups.end()) {}

template <class Value, class Then>
std::function<void(Value)> Service::here(Then then) {
  return http::post_once(io_, [self = shared_from_this(), then = std::move(then)](Value value) { then(*self, std::move(value)); });
}

Group Service::group(const std::string& name) const { return Group(client_, name, {.owner = "locksmith-fleetlock"}); }

void Service::add_routes(http::Router& router) {
  const auto self = shared_from_this();
  router.add("POST", "/v1/pre-reboot",
             [self](const http::ExchangePtr& exchange) { self->begin("pre-reboot", exchange, &Service::pre_reboot); });
  router.add("POST", "/v1/steady-state",
             [self](const http::ExchangePtr& exchange) { self->begin("steady-state", exchange, &Service::steady_state); });
  router.add("GET", "/livez", [](const http::ExchangePtr& exchange) {
    exchange->reply({.status = 200, .body = "ok\n", .content_type = "text/plain"});
  });
  router.add("GET", "/readyz", [self](const http::ExchangePtr& exchange) { self->ready(exchange); });
}

void Service::add_metrics_route(http::Router& router) {
  router.add("GET", "/metrics", [self = shared_from_this()](const http::ExchangePtr& exchange) { self->metrics(exchange); });
}

void Service::begin(const std::string& verb, const http::ExchangePtr& exchange, void (Service::*act)(const CallPtr&)) {
  const auto call = std::make_shared<Call>(Call{exchange, verb, {}, taker(exchange->request().remote.common_name.value_or("")), steady_now()});
  if (exchange->request().head.fields.get("fleet-lock-protocol") != "true") {
    return refuse(call, {400, "missing_fleet_lock_header", "the header 'fleet-lock-protocol: true' is missing"});
  }
  exchange->read_body([self = shared_from_this(), call, act](Result<std::string> body) {
    if (!body) return self->count(*call, "bad_body");
    if (auto refusal = self->identify(*call, *body)) return self->refuse(call, std::move(*refusal));
    if (self->groups_seen_.size() < groups_shown_max) self->groups_seen_.insert(call->params.group);
    (*self.*act)(call);
  });
}

std::optional<http::Refusal> Service::identify(Call& call, std::string_view body) const {
  auto parsed = parse_request(body);
  if (auto* const refusal = std::get_if<http::Refusal>(&parsed)) return std::move(*refusal);
  call.params = std::move(std::get<ClientParams>(parsed));
  const auto& groups = options_.groups;
  if (!groups.empty() && std::find(groups.begin(), groups.end(), call.params.group) == groups.end()) {
    return http::Refusal{400, "unknown_group", "the group '" + call.params.group + "' is not served here"};
  }
  const std::string name = call.exchange->request().remote.common_name.value_or("");
  if (options_.match_common_name && name != call.params.id) {
    return http::Refusal{403, "failed_identity",
                         "the certificate is for '" + name + "', but the request is for '" + call.params.id + "'"};
  }
  return std::nullopt;
}

void Service::look(const CallPtr& call, void (Service::*then)(const CallPtr&, const GroupView&)) {
  auto seen = here<Result<GroupView>>([call, then](Service& self, Result<GroupView> view) {
    if (!view) return self.refuse(call, view.error());
    self.cluster_ = view->cluster;
    const SlotView* const slot = slot_of(*view, call->params.id);
    if (slot != nullptr && !may_touch(call->taker, slot->claim.by)) {
      return self.refuse(call,
                         {403, "failed_identity", "the slot of '" + call->params.id + "' was taken with another certificate"});
    }
    const bool is_new = machine_of(*view, call->params.id) == nullptr && view->machines.size() < machines_met_max;
    const bool makes_group = view->policy_revision.is_zero() && call->verb != "pre-reboot";
    if (!is_new || makes_group) return (self.*then)(call, *view);
    // Percentages of the group's machines count this one from now on.
    auto met = self.here<Result<bool>>([call, then, seen = std::move(*view)](Service& service, const Result<bool>& done) {
      if (!done) return service.refuse(call, done.error());
      (service.*then)(call, seen);
    });
    self.group(call->params.group).meet(std::move(met), call->params.id, {self.options_.store_timeout, {}});
  });
  group(call->params.group).status(std::move(seen), {options_.store_timeout, {}});
}

void Service::pre_reboot(const CallPtr& call) { look(call, &Service::take); }

void Service::take(const CallPtr& call, const GroupView& view) {
  if (const SlotView* const slot = slot_of(view, call->params.id)) return confirm(call, *slot);
  if (view.broken) return lock(call);  // which reports it
  auto checked = here<Result<void>>([call](Service& self, const Result<void>& done) {
    if (!done) return self.refuse(call, done.error());
    self.check(call, std::nullopt, &Service::lock);
  });
  if (groups_asked_.size() < groups_shown_max) groups_asked_.insert(call->params.group);
  asio::post(workers_, [this, checked, name = call->params.group] { checked(pause_if_restored(client_, name, options_.store_timeout)); });
}

void Service::on_cluster_replaced() {
  ++replacements_to_check_;
  pause_groups(std::exchange(cluster_, {}));
}

void Service::pause_groups(ClusterId former) {
  auto tried = here<Result<void>>([former](Service& self, const Result<void>& done) {
    if (done) return static_cast<void>(--self.replacements_to_check_);
    self.log_.warning("cannot pause the groups yet", {{"why", done.error().message()}});
    const auto timer = std::make_shared<asio::steady_timer>(self.io_, self.options_.store_timeout);
    timer->async_wait([timer, service = self.shared_from_this(), former](std::error_code) { service->pause_groups(former); });
  });
  asio::post(workers_, [this, tried, former, asked = groups_asked_] {
    tried(pause_after_replacement(client_, former, asked, options_.store_timeout));
  });
}

void Service::check(const CallPtr& call, std::optional<SlotView> slot, void (Service::*then)(const CallPtr&)) {
  auto checked = here<Result<Clearance>>([call, then](Service& self, Result<Clearance> clearance) {
    if (!clearance) return self.refuse(call, clearance.error());
    const std::optional<Obstacle>& obstacle = clearance->obstacle;
    if (obstacle && obstacle->cause == Cause::connection) return self.refuse(call, Error{Errc::not_sent, obstacle->detail});
    if (obstacle && !is_enforced_by_queue(obstacle->cause))
      return self.refuse(call, no_slot(obstacle->cause), obstacle->detail);
    call->members = clearance->members;
    call->warning = clearance->warning;
    (self.*then)(call);
  });
  const MemberLocator locator = options_.members_anywhere ? MemberLocator() : at_address(call->exchange->request().remote.address);
  const ClearanceQuery query{call->params.group, call->params.id, locator, {}, slot};
  asio::post(workers_, [this, checked, query] { checked(check_clearance(client_, options_.client, query)); });
}

/// Another machine with a voter may have got a slot, in another group, since the first check. After a refusal the machine keeps its
/// slot for its next request, because an earlier request may have been told to go ahead.
void Service::confirm(const CallPtr& call, const SlotView& slot) {
  if (slot.claim.by_hand) return refuse(call, no_slot(Cause::by_operator), "an operator has locked this machine");
  if (slot.claim.members.empty()) return done(call);
  check(call, slot, &Service::done);
}

void Service::lock(const CallPtr& call) {
  if (replacements_to_check_ != 0) return refuse(call, Error{Errc::wrong_cluster, "the cluster has just been replaced"});
  Claim claim;
  claim.machine = call->params.id;
  claim.reason = "FleetLock from " + call->exchange->request().remote.address;
  claim.by = call->taker;
  claim.at = wall_now();
  claim.members = call->members;
  // Who goes away while it waits gives up its place.
  std::stop_source gone;
  call->exchange->on_gone([gone]() mutable { gone.request_stop(); });
  group(call->params.group)
      .lock(here<Result<Attempt>>([call](Service& self, Result<Attempt> attempt) { self.taken(call, std::move(attempt)); }),
            std::move(claim), {options_.queue_time, gone.get_token()});
}

void Service::taken(const CallPtr& call, Result<Attempt> attempt) {
  if (!attempt) return refuse(call, attempt.error());
  if (!attempt->slot) return explain_refusal(call, attempt->why_not);
  if (!may_touch(call->taker, attempt->slot->claim.by)) {
    return refuse(call, {403, "failed_identity", "the slot of '" + call->params.id + "' was taken with another certificate"});
  }
  if (!call->warning.empty()) log_.warning("cluster outage", {{"machine", call->params.id}, {"why", call->warning}});
  if (!attempt->had_it) log_.info("slot taken", {{"group", call->params.group}, {"machine", call->params.id}, {"by", call->taker}});
  confirm(call, *attempt->slot);
}

void Service::explain_refusal(const CallPtr& call, const std::string& why_not) {
  auto seen = here<Result<GroupView>>([call, why_not](Service& self, Result<GroupView> view) {
    if (!view) return self.refuse(call, view.error());
    self.refuse(call, no_slot(state_of(*view, wall_now(), call->params.id)), why_not);
  });
  group(call->params.group).status(std::move(seen), {options_.store_timeout, {}});
}

void Service::steady_state(const CallPtr& call) { look(call, &Service::give_back); }

void Service::give_back(const CallPtr& call, const GroupView& view) {
  const SlotView* const slot = slot_of(view, call->params.id);
  // A client does not tell whether it has rebooted, so an operator's slot stays.
  if (slot == nullptr || slot->claim.by_hand) return done(call);
  if (slot->claim.members.empty()) return unlock(call, slot->token);
  auto checked = here<std::string>([call, token = slot->token](Service& self, const std::string& why_not) {
    why_not.empty() ? self.unlock(call, token) : self.refuse(call, slot_kept_for_member(), why_not);
  });
  asio::post(workers_, [this, checked, members = slot->claim.members] {
    const MemberQuery query{[](const Member&) { return false; }, members, options_.store_timeout};
    checked(member_not_back(check_members(client_, options_.client, query), members));
  });
}

void Service::unlock(const CallPtr& call, Revision token) {
  auto given = here<Result<bool>>([call](Service& self, Result<bool> was_there) {
    if (!was_there && was_there.error().code == Errc::invalid_argument) {
      return self.refuse(call, {409, "failed_unlock", was_there.error().context});
    }
    if (!was_there) return self.refuse(call, was_there.error());
    if (*was_there)
      self.log_.info("slot given back", {{"group", call->params.group}, {"machine", call->params.id}, {"by", call->taker}});
    self.done(call);
  });
  // Only the slot that was looked at: one that the machine took since may be another certificate's.
  group(call->params.group).unlock_slot(std::move(given), call->params.id, token, call->taker, {options_.store_timeout, {}});
}

void Service::done(const CallPtr& call) {
  count(*call, "ok");
  call->exchange->reply({.status = 200, .body = {}, .content_type = {}});
}

void Service::refuse(const CallPtr& call, http::Refusal refusal) {
  count(*call, refusal.kind);
  call->exchange->refuse(refusal);
}

void Service::refuse(const CallPtr& call, http::Refusal refusal, const std::string& detail) {
  log_.info("request refused",
            {{"verb", call->verb}, {"group", call->params.group}, {"machine", call->params.id}, {"why", detail}});
  refuse(call, std::move(refusal));
}

void Service::refuse(const CallPtr& call, const Error& error) {
  if (call->exchange->gone()) return count(*call, "client_gone");
  log_.warning("request not served", {{"verb", call->verb}, {"group", call->params.group}, {"why", error.message()}});
  refuse(call, {503, "failed_store", "the cluster did not serve the request; retry it, and see the server's log"});
}

void Service::count(const Call& call, const std::string& outcome) {
  ++outcomes_[{call.verb, outcome}];
  latencies_[call.verb].observe(steady_now() - call.started);
}

}  // namespace conclave::locksmith::fleetlock
