// A recipe of your own: a mailbox that holds one message. docs/internals/recipes.md, "Write your own recipe", explains it.
#include <conclave/recipes/own/run.hpp>
#include <conclave/recipes_core/place.hpp>
#include <cstdio>

using namespace conclave;
namespace core = conclave::recipes::core;

/// Waits until `key` has a value, then deletes the key and returns the value. Of several receivers exactly one gets it.
core::Task<Result<std::string>> receive(core::HubPtr hub, std::string key, core::Call call) {
  while (true) {
    Result<Response<RangeResult>> found = co_await core::execute<RangeResult>(hub->store(), core::newest(core::row_of(key)), call);
    if (!found) co_return fail(found.error());
    if (found->kvs.empty()) {
      core::Waiting waiting(hub->store(), call);  // also ends at the call's deadline and when it is stopped
      waiting.on_events({.keys = Keys::one(key), .from = found->header.revision.next()});
      Result<bool> changed = co_await waiting.wait();
      if (!changed) co_return fail(changed.error());
      continue;
    }
    Txn txn;
    txn.when(Compare::mod_revision_is(key, found->kvs[0].mod_revision)).then(DeleteOp{Keys::one(key)});
    Result<Reply> reply = co_await core::execute(hub->store(), Write{std::move(txn)}, call);
    if (!reply) co_return fail(reply.error());
    if (core::txn_succeeded(*reply) == true) co_return found->kvs[0].value;
  }
}

/// The blocking form, for any thread but the client's own.
Result<std::string> receive(Client& client, const std::string& key, const recipes::Wait& wait) {
  const recipes::Base base(client.loop()->recipe_loop());
  const auto make = [hub = base.hub, key](core::Call call) { return receive(hub, key, std::move(call)); };
  const auto start = [&](std::function<void(Result<std::string>)> done) { recipes::run<std::string>(base.loop, wait, make, done); };
  return recipes::blocking<std::string>(*base.loop, start);
}

int main(int argc, char** argv) {
  ClientOptions options;
  if (argc > 1) options.endpoints.assign(argv + 1, argv + argc);
  auto client = Client::open(options);
  if (!client) return 1;

  auto receiver = std::async(std::launch::async, [&] { return receive(*client, "mailbox/ann", {.timeout = 30s}); });
  if (!client->put("mailbox/ann", "hello")) return 1;
  const auto first = receiver.get();
  std::printf("received: %s\n", first ? first->c_str() : first.error().message().c_str());
  std::printf("second receive: %s\n", receive(*client, "mailbox/ann", {.timeout = 100ms}) ? "a message" : "timed out");
}
