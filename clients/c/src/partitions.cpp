#include "conclave/c/partitions.h"

#include "conclave/recipes/partitions.hpp"
#include "held.hpp"

struct conclave_partitions : conclave::c::RecipeHandle<conclave::recipes::Partitions> {
  using RecipeHandle::RecipeHandle;
};

struct conclave_part : conclave::c::Held<conclave::recipes::Part> {
  using Held::Held;
  conclave_stop stop{thing.stop_token()};
};

namespace conclave::c {
namespace {

auto next_part_of(conclave_partitions* partitions) {
  return [partitions](const recipes::Wait& wait, std::function<void(Result<recipes::Part>)> done) {
    partitions->recipe.next(std::move(done), wait);
  };
}

auto leave_group_of(conclave_partitions* partitions) {
  return [partitions](const recipes::Wait& wait, std::function<void(Result<void>)> done) {
    partitions->recipe.leave(std::move(done), wait);
  };
}

Result<std::unique_ptr<conclave_part>> to_part(const Operations& operations, recipes::Part part) {
  return std::make_unique<conclave_part>(operations, std::move(part));
}

}  // namespace
}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

conclave_code conclave_partitions_new(conclave_client* client, const char* name, const char* const* parts, size_t count,
                                      const conclave_lock_options* options, conclave_partitions** partitions,
                                      conclave_error* error) {
  return conclave_partitions_new_member(client, name, parts, count, options, nullptr, 0, partitions, error);
}

conclave_code conclave_partitions_new_member(conclave_client* client, const char* name, const char* const* parts, size_t count,
                                             const conclave_lock_options* options, const char* member_id,
                                             int64_t release_timeout_ms, conclave_partitions** partitions, conclave_error* error) {
  if (release_timeout_ms < 0)
    return report(error, conclave::Error{conclave::Errc::invalid_argument, "the release timeout is negative"});
  if (parts == nullptr) return report(error, conclave::Error{conclave::Errc::invalid_argument, "parts is NULL"});
  return make_recipe(client, name, options, partitions, error, [&](const LockArguments& with) {
    conclave::recipes::PartitionOptions all{with.ttl, with.owner, with.note};
    if (release_timeout_ms != 0) all.release_timeout = std::chrono::milliseconds(release_timeout_ms);
    if (member_id != nullptr) all.member_id = member_id;
    return new conclave_partitions(client, with.name, Arguments().texts(parts, count), all);
  });
}
void conclave_partitions_free(conclave_partitions* partitions) { delete partitions; }
conclave_code conclave_partitions_next(conclave_partitions* partitions, int64_t timeout_ms, conclave_stop* stop,
                                       conclave_part** part, conclave_error* error) {
  return take<conclave::recipes::Part>(partitions, timeout_ms, stop, part, error, next_part_of(partitions), to_part);
}
conclave_code conclave_partitions_next_async(conclave_partitions* partitions, int64_t timeout_ms, conclave_stop* stop,
                                             conclave_part_callback done, void* user) {
  return take_async<conclave::recipes::Part>(partitions, timeout_ms, stop, next_part_of(partitions), done, user, to_part);
}
conclave_code conclave_partitions_leave(conclave_partitions* partitions, int64_t timeout_ms, conclave_error* error) {
  return carry_out(partitions, timeout_ms, nullptr, error, leave_group_of(partitions));
}
conclave_code conclave_partitions_leave_async(conclave_partitions* partitions, int64_t timeout_ms, conclave_done_callback done,
                                              void* user) {
  return carry_out_async(partitions, timeout_ms, nullptr, leave_group_of(partitions), done, user);
}

const char* conclave_part_name(const conclave_part* part) { return part == nullptr ? "" : part->thing.name().c_str(); }
const conclave_guard* conclave_part_guard(const conclave_part* part) { return part == nullptr ? nullptr : &part->guard; }
bool conclave_part_is_held(const conclave_part* part) { return part != nullptr && part->thing.is_held(); }
conclave_stop* conclave_part_stop(conclave_part* part) { return part == nullptr ? nullptr : &part->stop; }
conclave_code conclave_part_on_stop(conclave_part* part, conclave_hold_callback on_stop, void* user) {
  if (part == nullptr || on_stop == nullptr) return CONCLAVE_INVALID_ARGUMENT;
  if (part->operations->loop()->is_closed()) return CONCLAVE_SHUTTING_DOWN;
  return guarded(nullptr, [&] {
    part->thing.wait_stop([tell = part->callback(on_stop, user)](const conclave::Result<void>& stopped) {
      if (stopped) tell();
    });
    return CONCLAVE_OK;
  });
}
void conclave_part_free(conclave_part* part) { delete part; }

}  // extern "C"
