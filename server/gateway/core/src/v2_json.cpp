
#include <algorithm>
#include <array>
#include <span>

#include "conclave/base/format.hpp"
#include "conclave/gateway_core/json_writer.hpp"
#include "conclave/gateway_core/v2_stats.hpp"
#include "conclave/gateway_core/v2_tree.hpp"

namespace conclave::gateway::v2 {
namespace {

std::int64_t seconds_left(std::int64_t expires_ms, std::int64_t now_ms) {
  const std::int64_t left = expires_ms - now_ms;
  return left > 0 ? (left + 999) / 1000 : left / 1000;
}

/// `children` is an array; an empty one is left out.
OrderedJson node_json(const Node& node, bool with_value, std::int64_t now_ms, OrderedJson children = {}) {
  OrderedJson json = OrderedJson::object();
  if (node.path != "/") json["key"] = node.path;
  if (with_value && !node.dir) json["value"] = node.value;
  if (node.dir) json["dir"] = true;
  if (node.expires_ms) {
    json["expiration"] = time_text(*node.expires_ms);
    const std::int64_t left = seconds_left(*node.expires_ms, now_ms);
    if (left != 0) json["ttl"] = left;
  }
  // An ordered object copies its values when it grows, so the children are moved into their slot last.
  if (!children.empty()) json["nodes"] = nullptr;
  if (node.modified != 0) json["modifiedIndex"] = node.modified;
  if (node.created != 0) json["createdIndex"] = node.created;
  if (!children.empty()) json["nodes"] = std::move(children);
  return json;
}

/// What lies below a directory, out of nodes in the order of their paths.
std::span<const Node> part_below(std::span<const Node> nodes, const std::string& dir) {
  const auto first = std::ranges::lower_bound(nodes, dir + "/", {}, &Node::path);
  const auto last = std::ranges::lower_bound(first, nodes.end(), dir + static_cast<char>('/' + 1), {}, &Node::path);
  return {first, last};
}

/// The children of one directory out of everything below it.
OrderedJson children_json(std::string_view dir, std::span<const Node> all, bool recursive, std::int64_t now_ms) {
  OrderedJson children = OrderedJson::array();
  for (const Node& node : all) {
    const std::string_view path = node.path;
    if (parent_of(path) != dir || path[path.rfind('/') + 1] == '_') continue;
    OrderedJson below = node.dir && recursive ? children_json(path, part_below(all, node.path), true, now_ms) : OrderedJson();
    children.push_back(node_json(node, true, now_ms, std::move(below)));
  }
  return children;
}

bool shows_value(Action action) {
  return action != Action::erase && action != Action::compare_and_delete && action != Action::expire;
}

}  // namespace

std::string time_text(std::int64_t since_1970_ms) {
  std::string out = format_utc("{:%FT%T}", std::chrono::sys_time<std::chrono::milliseconds>(std::chrono::milliseconds(since_1970_ms)));
  out.erase(out.find_last_not_of('0') + 1);
  if (out.back() == '.') out.pop_back();
  return out + "Z";
}

std::string_view name_of(Action action) {
  constexpr std::array<std::string_view, 8> names{
      "get", "set", "create", "update", "delete", "compareAndSwap", "compareAndDelete", "expire"};
  return names[static_cast<std::size_t>(action)];
}

Event settled(Event event, std::uint64_t index) {
  if (event.node.created == 0) event.node.created = index;
  if (event.node.modified == 0) event.node.modified = index;
  return event;
}

std::string event_json(const Event& event, std::int64_t now_ms) {
  OrderedJson json = {{"action", name_of(event.action)}};
  json["node"] = node_json(event.node, shows_value(event.action), now_ms);
  if (event.prev) json["prevNode"] = node_json(*event.prev, true, now_ms);
  return dump(json) + '\n';
}

unsigned http_status(const Event& event) {
  const bool created = event.action == Action::create || (event.action == Action::set && !event.prev);
  return created ? 201 : 200;
}

std::string listing_json(const Listing& listing, bool recursive, std::int64_t now_ms) {
  OrderedJson children = listing.node.dir ? children_json(listing.node.path, listing.below, recursive, now_ms) : OrderedJson();
  OrderedJson json = {{"action", "get"}};
  json["node"] = node_json(listing.node, true, now_ms, std::move(children));
  return dump(json) + '\n';
}

}  // namespace conclave::gateway::v2
