#include "conclave/c/update.h"

#include "conclave/recipes/own/run.hpp"
#include "conclave/recipes/update.hpp"
#include "conclave/recipes_core/update.hpp"
#include "dialogue.hpp"
#include "forms.hpp"
#include "reply.hpp"
#include "txn.hpp"

namespace conclave::c {
namespace {

/// The keys that an update has read, and their C views.
struct ReadValues final : Payload {
  explicit ReadValues(recipes::Values values) : source(std::move(values)) {
    views.reserve(source.size());
    for (const auto& value : source) pointers.push_back(value ? &views.emplace_back(kv_of(*value)) : nullptr);
  }
  void describe(conclave_completion& to) override {
    to.object = pointers.data();
    to.value = static_cast<std::int64_t>(pointers.size());
  }
  recipes::Values source;
  std::vector<conclave_kv> views;
  std::vector<const conclave_kv*> pointers;
};

Result<std::vector<Op>> call_compute(conclave_compute compute, void* user, const recipes::Values& values) {
  const ReadValues read(values);
  conclave_txn changes;
  const conclave_code code = compute(user, read.pointers.data(), read.pointers.size(), &changes);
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
                       const conclave_update_options* given, std::int64_t timeout_ms) {
  in.require(client != nullptr, "client is NULL");
  in.require(keys != nullptr, "keys is NULL");
  const conclave_update_options options = in.options(given);
  UpdateCall call{{{}, {}, in.guards(options.guards, options.guards_size)}, {in.timeout(timeout_ms), bound_stop()}};
  for (std::size_t i = 0; keys != nullptr && i < count; ++i) call.update.keys.push_back(in.bytes(keys[i], "a key"));
  if (!call.wait.timeout && client != nullptr) call.wait.timeout = client->request_timeout;
  return call;
}

recipes::core::Task<Dialogue::Answer> compute_through(std::shared_ptr<Dialogue> dialogue, recipes::Values values,
                                                      std::shared_ptr<recipes::core::Signal> stop) {
  const auto cancel = [to = dialogue.get()] { to->settle(fail(Errc::cancelled, "the update was cancelled; nothing was written")); };
  const recipes::core::Subscription on_stop = stop->on_raise(cancel);
  Completion question(CONCLAVE_COMPLETION_COMPUTE);
  question.payload = std::make_unique<ReadValues>(std::move(values));
  stop->raised() ? cancel() : dialogue->tell(std::move(question));
  Dialogue::Answer changes = co_await Dialogue::answer(dialogue);
  co_return changes;
}

void begin_update(const std::shared_ptr<ClientLoop>& loop, UpdateCall call, conclave_tag tag) {
  const auto dialogue = std::make_shared<Dialogue>(loop, tag);
  call.wait.stop = Dialogue::open(dialogue);
  const auto make = [store = loop.get(), dialogue, update = std::move(call.update)](recipes::core::Call within) {
    const auto compute = [dialogue, stop = within.stop](recipes::Values values) {
      return compute_through(dialogue, std::move(values), stop);
    };
    return recipes::core::update(*store, {update.keys, compute, update.guards}, std::move(within));
  };
  const PromptResults prompt;
  recipes::run<Revision>(loop, call.wait, make, [dialogue](const Result<Revision>& outcome) {
    dialogue->finish(CONCLAVE_COMPLETION_REVISION, outcome, outcome ? outcome->value() : 0);
  });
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
    UpdateCall call = update_call(in, client, keys, count, options, timeout_ms);
    in.require(compute != nullptr, "compute is NULL");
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
    UpdateCall call = update_call(in, client, keys, count, options, timeout_ms);
    in.require(compute != nullptr, "compute is NULL");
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
    call.wait.stop = open_tag(user, TagUse::operation);
    conclave::recipes::update(client->client, std::move(call.update), tell, call.wait);
    return CONCLAVE_OK;
  });
}

conclave_code conclave_update_begin(conclave_client* client, const conclave_bytes* keys, size_t count,
                                    const conclave_update_options* options, int64_t timeout_ms, conclave_tag tag) {
  return guarded(nullptr, [&] {
    Arguments in;
    UpdateCall call = update_call(in, client, keys, count, options, timeout_ms);
    if (const auto why = in.error() ? in.error() : refusal(client, false)) return report(nullptr, *why);
    if (const auto why = check_tag(tag)) return report(nullptr, *why);
    begin_update(client->client.loop()->recipe_loop(), std::move(call), tag);
    return CONCLAVE_OK;
  });
}

}  // extern "C"
