#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "conclave/base/bytes.hpp"

/// How the tree of etcd's v2 interface lies in the store: for the gateway, and for programs that publish something to its clients.
/// Each node is one key and needs the directories above it. Whoever changes one writes an Event in the same transaction. Pure.
namespace conclave::gateway::v2 {

struct Node {
  std::string path;
  bool dir = false;
  std::string value;
  std::uint64_t created = 0;                 ///< index; zero in what is about to be written: the index of that change
  std::uint64_t modified = 0;                ///< likewise
  std::optional<std::int64_t> expires_ms{};  ///< since 1970
  std::uint64_t revision = 0;                ///< of the key that holds it; zero: not stored
  bool operator==(const Node&) const = default;
};

/// Where things are in the store.
[[nodiscard]] std::string node_key(std::string_view path);
[[nodiscard]] std::string event_key();
/// All nodes below a directory: [first, second).
[[nodiscard]] std::pair<std::string, std::string> below(std::string_view path);
/// The key that makes an expiry found when it is due.
[[nodiscard]] std::string due_key(std::int64_t expires_ms, std::string_view path);

[[nodiscard]] std::string encode_node(const Node& node);
/// Nothing for bytes that no encode_node made, which a stranger wrote there.
[[nodiscard]] std::optional<Node> decode_node(std::string_view path, ByteView bytes, std::uint64_t revision);

enum class Action : std::uint8_t { get, set, create, update, erase, compare_and_swap, compare_and_delete, expire };

/// What one change did.
struct Event {
  Action action = Action::get;
  Node node;
  std::optional<Node> prev{};
  bool refresh = false;  ///< not shown to those who wait
};
[[nodiscard]] std::string encode_event(const Event& event);
[[nodiscard]] std::optional<Event> decode_event(ByteView bytes, std::uint64_t revision);

/// What a due key says.
struct Due {
  std::int64_t expires_ms = 0;
  std::string path;
  std::uint64_t revision = 0;  ///< of the due key
};
[[nodiscard]] Due due_of(ByteView due_key, std::uint64_t revision);

}  // namespace conclave::gateway::v2
