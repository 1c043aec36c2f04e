#include "conclave/c/update.h"

#include "conclave/recipes/update.hpp"
#include "forms.hpp"
#include "reply.hpp"
#include "txn.hpp"

namespace conclave::c {
namespace {

Result<std::vector<Op>> call_compute(conclave_compute compute, void* user, const recipes::Values& values) {
  std::vector<conclave_kv> views;
  views.reserve(values.size());
  std::vector<const conclave_kv*> pointers;
  for (const auto& value : values) pointers.push_back(value ? &views.emplace_back(kv_of(*value)) : nullptr);
  conclave_txn changes;
  const conclave_code code = compute(user, pointers.data(), pointers.size(), &changes);
  if (code != CONCLAVE_OK) return fail(static_cast<Errc>(code), "the compute function ended the update; nothing was written");
  if (!changes.txn.compares.empty() || !changes.txn.failure.empty())
    return fail(Errc::invalid_argument, "the changes of an update must have no conditions and no ELSE branch");
  return std::move(changes.txn.success);
}

struct UpdateCall {
  recipes::Update update;
  recipes::Wait wait;
};

UpdateCall update_call(Arguments& in, conclave_client* client, const conclave_bytes* keys, std::size_t count,
                       conclave_compute compute, const conclave_update_options* given, std::int64_t timeout_ms) {
  in.require(client != nullptr, "client is NULL");
  in.require(compute != nullptr, "compute is NULL");
  in.require(keys != nullptr, "keys is NULL");
  const conclave_update_options options = in.options(given);
  UpdateCall call{{{}, {}, in.guards(options.guards, options.guards_size)}, {in.timeout(timeout_ms), bound_stop()}};
  for (std::size_t i = 0; keys != nullptr && i < count; ++i) call.update.keys.push_back(in.bytes(keys[i], "a key"));
  if (!call.wait.timeout && client != nullptr) call.wait.timeout = client->request_timeout;
  return call;
}

}  // namespace
}  // namespace conclave::c

using namespace conclave::c;

extern "C" {

conclave_code conclave_update(conclave_client* client, const conclave_bytes* keys, size_t count, conclave_compute compute,
                              void* user, const conclave_update_options* options, int64_t timeout_ms, conclave_revision* revision,
                              conclave_error* error) {
  return guarded(error, [&] {
    Arguments in;
    UpdateCall call = update_call(in, client, keys, count, compute, options, timeout_ms);
    if (const auto why = in.error() ? in.error() : refusal(client, true)) return report(error, *why);
    call.update.compute = [&](const conclave::recipes::Values& values) { return call_compute(compute, user, values); };
    const auto done = conclave::recipes::update(client->client, std::move(call.update), call.wait);
    if (!done) return report(error, done.error());
    if (revision != nullptr) *revision = done->value();
    return report_success(error);
  });
}

conclave_code conclave_update_async(conclave_client* client, const conclave_bytes* keys, size_t count, conclave_compute compute,
                                    const conclave_update_options* options, int64_t timeout_ms, conclave_revision_callback done,
                                    void* user) {
  return guarded(nullptr, [&] {
    Arguments in;
    UpdateCall call = update_call(in, client, keys, count, compute, options, timeout_ms);
    in.require(done != nullptr, no_callback);
    if (const auto why = in.error() ? in.error() : refusal(client, false)) return report(nullptr, *why);
    call.update.compute = [client, compute, user](const conclave::recipes::Values& values) {
      const InCallback scope(client);
      return call_compute(compute, user, values);
    };
    const auto tell = [client, done, user](const conclave::Result<conclave::Revision>& outcome) {
      const InCallback scope(client);
      const conclave_error error = error_of(outcome);
      done(user, &error, outcome ? outcome->value() : 0);
    };
    conclave::recipes::update(client->client, std::move(call.update), tell, call.wait);
    return CONCLAVE_OK;
  });
}

}  // extern "C"
