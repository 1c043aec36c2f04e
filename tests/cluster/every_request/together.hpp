#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "conclave/client.hpp"
#include "tally.hpp"

namespace conclave::test {

/// What is wrong with an answer; empty: nothing.
using Check = std::function<std::string(const Reply&)>;

/// Requests of one client that are under way together. wait() comes before the end of its life.
class Together {
 public:
  Together(Client& client, Tally& tally) : client_(client), tally_(tally) {}

  void ask(const std::string& verb, Request request, Check check);
  /// A watch from a revision that changed the key.
  void watch(const std::string& key, Revision revision);
  /// A place in a queue where nobody else is.
  void queue_up(const std::string& prefix);
  /// Until everything is answered. What a watch does not tell within `patience` is an error.
  void wait(std::chrono::milliseconds patience);

 private:
  struct Pending;
  [[nodiscard]] std::shared_ptr<Pending> begin(const std::string& verb);
  void end(Pending& pending, const std::string& error);

  Client& client_;
  Tally& tally_;
  std::mutex mutex_;
  std::condition_variable ended_;
  std::vector<std::shared_ptr<Pending>> pending_;
  std::size_t open_ = 0;
  std::vector<Watch> watches_;
};

}  // namespace conclave::test
