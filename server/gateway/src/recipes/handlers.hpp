#pragma once

#include "recipe_call.hpp"
#include "v3/caller.hpp"

/// The methods of conclave.recipes.v1.Recipes. Their arguments outlive them, and the common fields are in RecipeCall::attempt.
namespace conclave::gateway::served {

template <class Response>
using Served = core::Task<Result<Response>>;
/// Ends only with an error.
using ServedStream = core::Task<Result<bool>>;

void open_session(const CallContext& context, const api::OpenSessionRequest& request, const CallerPtr& caller);
/// Makes the call's write count once under this id.
[[nodiscard]] Result<void> identify_write(RecipeCall& call, const api::WriteId& id);
Served<api::WriteResponse> put(RecipeCall& call, const api::PutRequest& request);
Served<api::WriteResponse> erase(RecipeCall& call, const api::DeleteRequest& request);
Served<api::WriteResponse> compare_and_swap(RecipeCall& call, const api::CompareAndSwapRequest& request);

Served<api::Hold> acquire(std::string_view kind, RecipeCall& call, const api::AcquireRequest& request);
Served<api::ReleaseResponse> release(std::string_view kind, RecipeCall& call, const api::ReleaseRequest& request);
Served<api::ShowResponse> show(std::string_view kind, RecipeCall& call, const api::NameRequest& request);
Served<api::Empty> proclaim(RecipeCall& call, const api::ProclaimRequest& request);
ServedStream observe(RecipeCall& call, const api::NameRequest& request);

Served<api::RebootSlot> acquire_reboot_slot(RecipeCall& call, const api::AcquireRebootSlotRequest& request);
Served<api::Empty> release_reboot_slot(RecipeCall& call, const api::ReleaseRebootSlotRequest& request);
Served<api::RebootGroup> show_reboot_group(RecipeCall& call, const api::NameRequest& request);

Served<api::PushResponse> push(RecipeCall& call, const api::PushRequest& request);
Served<api::TakeResponse> take(RecipeCall& call, const api::TakeRequest& request);
Served<api::Empty> extend(RecipeCall& call, const api::ExtendRequest& request);
Served<api::WriteResponse> acknowledge(RecipeCall& call, const api::AcknowledgeRequest& request);
Served<api::Empty> reject(RecipeCall& call, const api::RejectRequest& request);
Served<api::CountResponse> count(RecipeCall& call, const api::NameRequest& request);

Served<api::Empty> register_instance(RecipeCall& call, const api::RegisterRequest& request);
ServedStream watch_service(RecipeCall& call, const api::NameRequest& request);
ServedStream join_partitions(RecipeCall& call, const api::JoinRequest& request);

template <class Id>
[[nodiscard]] std::int64_t signed_of(Id id) {
  return static_cast<std::int64_t>(id.value());
}
[[nodiscard]] inline std::uint32_t count32(std::uint64_t count) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(count, UINT32_MAX));
}
template <class T>
[[nodiscard]] Result<api::Empty> emptied(const Result<T>& result) {
  return result.transform([](const T&) { return api::Empty(); });
}

}  // namespace conclave::gateway::served
