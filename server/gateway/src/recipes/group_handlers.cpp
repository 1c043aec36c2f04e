#include "conclave/recipes_core/cached_view.hpp"
#include "conclave/recipes_core/names.hpp"
#include "conclave/recipes_core/partitions.hpp"
#include "handlers.hpp"
#include "instance_list.hpp"
#include "instance_writer.hpp"

/// Services and partitions.
namespace conclave::gateway::served {

namespace {

static_assert(static_cast<int>(core::ServiceState::draining) == api::Instance::DRAINING &&
              static_cast<int>(core::ServiceState::unhealthy) == api::Instance::UNHEALTHY);

Result<core::ServiceRecord> record_of(const api::Instance& instance) {
  if (!core::check_item_id(instance.id()))
    return fail(Errc::invalid_argument, "instance.id must be 1 to 128 bytes without slashes and control characters");
  if (instance.address().empty()) return fail(Errc::invalid_argument, "instance.address is missing");
  if (instance.port() > UINT16_MAX) return fail(Errc::invalid_argument, "instance.port must be at most 65535");
  if (!api::Instance::State_IsValid(instance.state())) return fail(Errc::invalid_argument, "instance.state is unknown");
  core::ServiceRecord record;
  record.address = instance.address();
  record.port = static_cast<std::uint16_t>(instance.port());
  if (instance.has_weight()) record.weight = instance.weight();
  record.version = instance.version();
  record.tags.assign(instance.tags().begin(), instance.tags().end());
  record.meta.insert(instance.meta().begin(), instance.meta().end());
  record.state = static_cast<core::ServiceState>(instance.state());
  return record;
}

api::Parts parts_of(const std::deque<core::AssignedPart>& owned) {
  api::Parts response;
  for (const core::AssignedPart& one : owned) {
    api::Parts::Part& part = *response.add_parts();
    part.set_name(one.name);
    part.set_guard(guard_text(one.place->guard()));
    part.set_token(signed_of(one.place->token()));
    part.set_must_release(one.stop.stop_requested());
  }
  return response;
}

}  // namespace

Served<api::Empty> register_instance(RecipeCall& call, const api::RegisterRequest& request) {
  if (request.lease() == 0) co_return fail(Errc::invalid_argument, "lease is missing");
  Result<core::ServiceRecord> record = record_of(request.instance());
  if (!record) co_return fail(record.error());
  record->owner = call.attempt.owner;
  record->incarnation = to_string(call.attempt.lease);
  record->at_millis = call.store->wall_millis();
  const std::string key = core::directory_of("service", request.name()) + request.instance().id();
  InstanceWriter writer(call.attempt, key, std::move(*record), request.resume());
  const Result<bool> written = co_await writer.run();
  co_return emptied(written);
}

ServedStream watch_service(RecipeCall& call, const api::NameRequest& request) {
  const std::string directory = core::directory_of("service", request.name());
  const auto view = std::make_shared<core::View>(*call.store, directory);
  core::Waiting waiting(*call.store, call.attempt.call);
  const core::Subscription on_refusal = view->on_refusal([end = waiting.promise()](const Error& why) { end->set(fail(why)); });
  const auto instances = std::make_shared<InstanceList>(directory);
  const core::Subscription on_change = view->on_change([&](const core::MirrorChange& change) {
    instances->apply(change);
    call.publish([instances] { return instances->message(); });
  });
  view->start();
  Result<bool> ended = co_await waiting.wait();
  view->stop();
  co_return ended;
}

ServedStream join_partitions(RecipeCall& call, const api::JoinRequest& request) {
  core::PartitionRequest group{{core::directory_of(core::kind::partition, request.name())},
                               {request.parts().begin(), request.parts().end()},
                               call.attempt.keeper(),
                               {}};
  std::ranges::sort(group.parts);
  call.store->count_view();
  call.attempt.request_id = "member";  // the plan knows members by their leases, so a lease must not join twice
  const auto hub = core::check_parts(group.parts).and_then([&] { return call.attempt.hub_for(group.keys.members(group.parts)); });
  if (!hub) co_return fail(hub.error());
  std::optional<std::string> sent;
  const auto on_parts = [&](const std::deque<core::AssignedPart>& owned) {
    const api::Parts parts = parts_of(owned);
    const std::string bytes = parts.SerializeAsString();
    if (std::exchange(sent, bytes) != bytes) call.publish([parts] { return std::make_unique<api::Parts>(parts); });
  };
  co_return co_await core::PartitionMember::report(std::make_shared<core::PartitionMember>(*hub, std::move(group)), on_parts,
                                                   call.attempt.call);
}

}  // namespace conclave::gateway::served
