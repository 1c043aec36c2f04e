#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "conclave/base/prng.hpp"
#include "conclave/recipes/discovery.hpp"
#include "conclave/recipes_core/mirror.hpp"

namespace conclave::recipes {

/// The instances of a service, and whose turn it is. A change parses one record, and a pick costs the depth of a tree. Thread-safe.
///
/// In each round of picks an instance has as many turns as it weighs, evenly spread. Its first turn lies at a random place in the
/// round, so programs that start together do not pick the same instance.
class Roster {
 public:
  Roster(std::string directory, const DiscoveryOptions& options, std::uint64_t seed);

  void take(const core::MirrorChange& change);
  /// In the order of their ids.
  [[nodiscard]] std::vector<ServiceInstance> all() const;
  /// The same without a copy, for DiscoveryOptions::on_change, during which take() is not called.
  [[nodiscard]] const std::vector<ServiceInstance>& list() const { return list_; }
  [[nodiscard]] std::optional<ServiceInstance> pick();

 private:
  /// A place in the endless sequence of rounds.
  struct Time {
    std::uint64_t round = 0;
    std::uint64_t offset = 0;
    auto operator<=>(const Time&) const = default;
  };
  struct Entry {
    ServiceInstance instance;
    std::uint64_t turns = 0;  ///< in a round; zero: it is not picked
    Time first;               ///< its first turn
    std::uint64_t taken = 0;
    [[nodiscard]] Time next() const;
  };

  void set(const std::string& id, std::optional<ServiceInstance> instance);
  void update_list(const std::string& id, const std::optional<ServiceInstance>& instance);

  const std::string directory_;
  const std::string tag_;
  const bool is_weighted_;
  const bool keeps_list_;
  mutable std::mutex mutex_;
  Prng prng_;
  std::map<std::string, Entry> entries_;
  std::set<std::pair<Time, Entry*>> line_;
  Time now_;
  std::vector<ServiceInstance> list_;
};

}  // namespace conclave::recipes
