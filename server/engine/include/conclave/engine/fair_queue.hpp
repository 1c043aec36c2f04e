#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/ids.hpp"

namespace conclave::engine {

/// The kinds of commands. None waits for a backlog of another kind, except behind its own client's.
enum class Lane : std::uint8_t { renewal, small, large };
inline constexpr std::array all_lanes{Lane::renewal, Lane::small, Lane::large};

template <class T>
struct PerLane {
  std::array<T, all_lanes.size()> values{};
  T& operator[](Lane lane) { return values[static_cast<std::size_t>(lane)]; }
  const T& operator[](Lane lane) const { return values[static_cast<std::size_t>(lane)]; }
};

/// Commands that keep their order: the writes of one client, or its renewals.
struct Flow {
  MemberId origin;
  std::uint64_t client = 0;
  bool renews = false;
  auto operator<=>(const Flow&) const = default;
};

/// Self-clocked fair queueing (Golestani, 1994) in each lane: the flows that have a backlog get equal shares of bytes. A flow waits
/// in the lane of its oldest item.
template <class Value>
class FairQueue {
 public:
  struct Item {
    Value value;
    std::size_t bytes = 0;
    Lane lane = Lane::small;
    std::uint64_t arrival = 0;
  };

  void push(const Flow& flow, Lane lane, std::size_t bytes, Value value) {
    const auto backlog = flows_.try_emplace(flow).first;
    backlog->second.items.push_back({std::move(value), bytes, lane, ++arrivals_});
    backlog->second.bytes += bytes;
    bytes_ += bytes;
    ++size_;
    if (backlog->second.items.size() == 1) schedule(backlog);
  }

  /// Null: no flow waits in that lane.
  [[nodiscard]] const Item* front(Lane lane) const {
    return due_[lane].empty() ? nullptr : &due_[lane].begin()->second->second.items.front();
  }

  Item pop(Lane lane) {
    CONCLAVE_ASSERT(!due_[lane].empty());
    const auto [tag, backlog] = *due_[lane].begin();
    clock_[lane] = tag.first;
    return take(backlog, backlog->second.items.begin());
  }

  /// Makes room for `bytes` of `flow`: takes out the newest item of the longest backlog. Nothing: that would be the flow's own.
  std::optional<Item> evict_for(const Flow& flow, std::size_t bytes) {
    const auto own = flows_.find(flow);
    const auto longest = std::ranges::max_element(flows_, {}, [](const auto& each) { return each.second.bytes; });
    if (longest == flows_.end() || longest->second.bytes <= bytes + (own == flows_.end() ? 0 : own->second.bytes))
      return std::nullopt;
    return take(longest, std::prev(longest->second.items.end()));
  }

  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  using Tag = std::pair<std::uint64_t, std::uint64_t>;  // the virtual time at which an item is through, and its arrival
  struct Backlog {
    std::list<Item> items;
    std::size_t bytes = 0;
    Tag tag;  // of the first item
  };
  using Position = typename std::map<Flow, Backlog>::iterator;

  void schedule(Position backlog) {
    const Item& first = backlog->second.items.front();
    backlog->second.tag = {clock_[first.lane] + first.bytes, first.arrival};
    due_[first.lane].emplace_hint(due_[first.lane].end(), backlog->second.tag, backlog);
  }

  Item take(Position backlog, typename std::list<Item>::iterator which) {
    const bool is_first = which == backlog->second.items.begin();
    Item item = std::move(*which);
    backlog->second.items.erase(which);
    backlog->second.bytes -= item.bytes;
    bytes_ -= item.bytes;
    --size_;
    if (!is_first) return item;
    due_[item.lane].erase(backlog->second.tag);
    if (backlog->second.items.empty()) {
      flows_.erase(backlog);
    } else {
      schedule(backlog);
    }
    return item;
  }

  std::map<Flow, Backlog> flows_;
  PerLane<std::map<Tag, Position>> due_;
  PerLane<std::uint64_t> clock_;
  std::uint64_t arrivals_ = 0;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace conclave::engine
