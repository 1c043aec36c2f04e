#pragma once

#include <string>
#include <vector>

#include "handlers.hpp"

/// The Transaction of a commit or an acknowledgement.
namespace conclave::gateway::served {

/// Its operations, for core::all_or_nothing(). `name` is the same in all repeats of the call and in no other call, and gives
/// the pushes their ids. With `ttl_ms`, this grants the lease of the puts.
Served<std::vector<Op>> operations_of(RecipeCall& call, const api::Transaction& transaction, std::string name, Reserve reserve);
[[nodiscard]] Compare has_revision(const std::string& key, std::int64_t revision);
[[nodiscard]] core::PushRequest push_request_of(const api::PushRequest::Item& item);
void add_pushed(const std::vector<core::Pushed>& pushed, google::protobuf::RepeatedPtrField<api::PushResponse::Item>& to);
[[nodiscard]] api::WriteResponse response_of(const core::Applied& applied);

}  // namespace conclave::gateway::served
