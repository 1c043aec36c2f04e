#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "conclave/client/types.hpp"
#include "conclave/recipes/wait.hpp"

namespace conclave {
class Client;
}
namespace conclave::recipes {

/// The keys as they were at one revision, in the order of Update::keys; nothing for a key that does not exist.
using Values = std::vector<std::optional<KeyValue>>;

/// A change that depends on what keys hold.
struct Update {
  std::vector<std::string> keys;  ///< 1 to 128
  /// Returns the writes, at most 128 and to any keys; none leaves everything as it is. An error ends the update with that error.
  /// It is called again after each conflict, so it should have no other effect.
  std::function<Result<std::vector<Op>>(const Values&)> compute;
  std::vector<Guard> guards{};
};

/// Reads the keys, computes, and writes if none of them has changed; else begins again after a short random pause. Returns the
/// revision of the write, or that of the read if there was nothing to write.
///
///     const auto add_one = [](const conclave::recipes::Values& now) -> conclave::Result<std::vector<conclave::Op>> {
///       const long visitors = now[0] ? std::stol(now[0]->value) : 0;
///       return std::vector<conclave::Op>{conclave::PutOp{"visitors", std::to_string(visitors + 1)}};
///     };
///     auto done = conclave::recipes::update(client, {{"visitors"}, add_one});
///
/// - **Exactly once.** After success the writes of the last compute() were applied once, also across lost connections and leader
///   changes. After a definite error none were. The outcome is unknown only if the call timed out, was cancelled or lost its
///   session while the write was under way; they were then applied once or not at all.
/// - **Cost.** One read and one write for each round.
///
/// This form calls compute() on the calling thread, and passes on its exceptions.
Result<Revision> update(Client& client, Update update, Wait wait = {std::chrono::seconds(5), {}});
/// This form calls compute() as a callback on the client's thread, where it must not throw.
void update(Client& client, Update update, std::function<void(Result<Revision>)> done, Wait wait = {std::chrono::seconds(5), {}});

}  // namespace conclave::recipes
