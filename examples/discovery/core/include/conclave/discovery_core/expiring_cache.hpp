#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "conclave/base/time.hpp"

namespace conclave::discovery {

/// A size-bounded LRU cache of strings, each with its own lifetime.
class ExpiringCache {
 public:
  struct Found {
    std::string_view text;  ///< valid until the next put()
    Duration age;
    Instant until;
  };

  /// `bytes_max` limits the total size of the entries.
  explicit ExpiringCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}
  [[nodiscard]] std::optional<Found> find(std::string_view key, Instant now);
  /// Replaces the entry for this key. A text that is larger than the cache is not stored.
  void put(std::string_view key, std::string text, Instant now, Duration lifetime);
  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    std::string key, text;
    Instant since, until;
  };
  using Entries = std::list<Entry>;  ///< most recently used first

  void erase(Entries::iterator entry);

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  Entries entries_;
  std::unordered_map<std::string_view, Entries::iterator> by_key_;
};

/// Caches encoded replies to repeated queries. Each query has several replies, served and refreshed in rotation, because every
/// reply lists the instances in a different random order.
class ReplyCache {
 public:
  /// Returns null if the caller must build a reply and add() it. The pointer is valid until the next call that changes the cache.
  [[nodiscard]] const std::string* find(std::string_view question, Instant now);
  void add(std::string_view question, std::string_view reply, Instant until);
  /// Invalidates all replies, because the zone has changed.
  void forget() { ++generation_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  struct Reply {
    std::string bytes;
    Instant until;
  };
  struct Question {
    std::vector<Reply> replies;
    std::uint64_t generation = 0;
    std::size_t asked = 0;
    std::size_t renewed = 0;
  };
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
  };

  std::unordered_map<std::string, Question, Hash, std::equal_to<>> questions_;
  std::uint64_t generation_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace conclave::discovery
