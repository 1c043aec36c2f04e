#include "conclave/protocol/v2_nodes.hpp"

#include <algorithm>

#include "conclave/base/little_endian.hpp"

namespace conclave::gateway::v2 {
namespace {

constexpr std::string_view prefix = "_conclave/v2/";
constexpr char format = 'a';
constexpr std::size_t header_bytes = 2 + 3 * 8;
constexpr char is_dir = 1;
constexpr char has_expiry = 2;

std::uint64_t read_u64(ByteView& bytes) {
  const auto value = get_little_endian<std::uint64_t>(bytes, 0);
  bytes.remove_prefix(8);
  return value;
}

/// A text with its length before it.
void append_text(std::string& out, ByteView text) {
  put_little_endian(out, std::uint64_t{text.size()});
  out.append(text);
}

bool read_text(ByteView& bytes, std::string& out) {
  if (bytes.size() < 8) return false;
  const std::uint64_t size = read_u64(bytes);
  if (size > bytes.size()) return false;
  out = std::string(bytes.substr(0, size));
  bytes.remove_prefix(size);
  return true;
}

std::string node_text(const Node& node) {
  std::string out;
  append_text(out, node.path);
  append_text(out, encode_node(node));
  return out;
}

bool read_node(ByteView& bytes, std::uint64_t revision, Node& out) {
  std::string path;
  std::string body;
  if (!read_text(bytes, path) || !read_text(bytes, body)) return false;
  auto node = decode_node(path, body, revision);
  if (node) out = std::move(*node);
  return node.has_value();
}

}  // namespace

std::string node_key(std::string_view path) { return std::string(prefix) + "n" + std::string(path); }
std::string event_key() { return std::string(prefix) + "e"; }

std::pair<std::string, std::string> below(std::string_view path) {
  const std::string base = node_key(path == "/" ? std::string_view() : path);
  return {base + "/", base + static_cast<char>('/' + 1)};
}

std::string due_key(std::int64_t expires_ms, std::string_view path) {
  const std::string digits = std::to_string(std::max<std::int64_t>(expires_ms, 0));
  return std::string(prefix) + "t" + std::string(20 - std::min<std::size_t>(20, digits.size()), '0') + digits + std::string(path);
}

std::string encode_node(const Node& node) {
  std::string out;
  out.reserve(header_bytes + node.value.size());
  out.push_back(format);
  out.push_back(static_cast<char>((node.dir ? is_dir : 0) | (node.expires_ms ? has_expiry : 0)));
  put_little_endian(out, node.created);
  put_little_endian(out, node.modified);
  put_little_endian(out, static_cast<std::uint64_t>(node.expires_ms.value_or(0)));
  return out.append(node.value);
}

std::optional<Node> decode_node(std::string_view path, ByteView bytes, std::uint64_t revision) {
  if (bytes.size() < header_bytes || bytes[0] != format) return std::nullopt;
  Node node;
  node.path = std::string(path);
  node.dir = (bytes[1] & is_dir) != 0;
  const bool expires = (bytes[1] & has_expiry) != 0;
  bytes.remove_prefix(2);
  node.created = read_u64(bytes);
  node.modified = read_u64(bytes);
  const auto expires_ms = static_cast<std::int64_t>(read_u64(bytes));
  if (expires) node.expires_ms = expires_ms;
  if (node.created == 0) node.created = revision;
  if (node.modified == 0) node.modified = revision;
  node.value = std::string(bytes);
  node.revision = revision;
  return node;
}

std::string encode_event(const Event& event) {
  std::string out(1, format);
  out.push_back(static_cast<char>(event.action));
  out.push_back(static_cast<char>((event.refresh ? 1 : 0) | (event.prev ? 2 : 0)));
  out.append(node_text(event.node));
  if (event.prev) out.append(node_text(*event.prev));
  return out;
}

std::optional<Event> decode_event(ByteView bytes, std::uint64_t revision) {
  if (bytes.size() < 3 || bytes[0] != format || static_cast<std::uint8_t>(bytes[1]) > static_cast<std::uint8_t>(Action::expire))
    return std::nullopt;
  Event event;
  event.action = static_cast<Action>(bytes[1]);
  event.refresh = (bytes[2] & 1) != 0;
  const bool has_prev = (bytes[2] & 2) != 0;
  bytes.remove_prefix(3);
  if (!read_node(bytes, revision, event.node)) return std::nullopt;
  if (has_prev && !read_node(bytes, revision, event.prev.emplace())) return std::nullopt;
  return event;
}

Due due_of(ByteView key, std::uint64_t revision) {
  constexpr std::size_t digits = 20;
  Due due;
  due.revision = revision;
  ByteView rest = key.substr(std::min(key.size(), prefix.size() + 1));
  for (const char c : rest.substr(0, digits))
    due.expires_ms = due.expires_ms % 100'000'000'000'000'000 * 10 + (c >= '0' && c <= '9' ? c - '0' : 0);
  due.path = std::string(rest.substr(std::min(rest.size(), digits)));
  return due;
}

}  // namespace conclave::gateway::v2
