#pragma once

#include <future>
#include <memory>

#include "cluster.hpp"
#include "conclave/recipes/acquired.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/testing/cluster.hpp"

namespace conclave::test {

/// The value, or a failed test with the error.
template <class T>
T must(Result<T> result) {
  if (!result) FAIL(result.error().message());
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

template <class T>
T must(recipes::Acquired<T> acquired) {
  return must<T>(Result<T>(std::move(acquired)));
}

template <class Outcome>
std::string code_of(const Outcome& result) {
  return result ? "ok" : std::string(name_of(result.error().code));
}

/// A throw-away cluster and a patient client of it.
struct Members {
  explicit Members(std::size_t count = 1) : cluster(must(testing::Cluster::start({count, program("conclaved")}))) {}
  [[nodiscard]] Client another(ClientOptions options = {}) const {
    options.request_timeout = 30s;
    return must(cluster.client(std::move(options)));
  }
  /// How many keys there are below the prefix.
  std::uint64_t count(const std::string& prefix) {
    return must(client.range({.keys = Keys::prefix(prefix), .count_only = true})).count;
  }

  testing::Cluster cluster;
  Client client = another();
};

/// The result of a call with a callback.
template <class T>
class Later {
 public:
  [[nodiscard]] std::function<void(Result<T>)> callback() const {
    return [promise = promise_](Result<T> result) { promise->set_value(std::move(result)); };
  }
  [[nodiscard]] bool is_done() const { return future_.wait_for(0s) == std::future_status::ready; }
  Result<T> get() {
    REQUIRE(await(30s, [this] { return is_done(); }));
    return future_.get();
  }

 private:
  std::shared_ptr<std::promise<Result<T>>> promise_ = std::make_shared<std::promise<Result<T>>>();
  std::future<Result<T>> future_ = promise_->get_future();
};

}  // namespace conclave::test
