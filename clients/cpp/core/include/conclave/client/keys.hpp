#pragma once

#include <cstdint>
#include <string>
#include <utility>

namespace conclave {

/// The keys that an operation applies to.
struct Keys {
  enum class Kind : std::uint8_t { single, range, prefix, from };
  Kind kind = Kind::single;
  std::string begin;
  std::string end;

  /// This key alone.
  static Keys one(std::string key) { return {Kind::single, std::move(key), {}}; }
  /// [begin, end)
  static Keys range(std::string begin, std::string end) { return {Kind::range, std::move(begin), std::move(end)}; }
  /// All keys with this prefix.
  static Keys prefix(std::string prefix) { return {Kind::prefix, std::move(prefix), {}}; }
  /// This key and all greater ones.
  static Keys from(std::string begin) { return {Kind::from, std::move(begin), {}}; }
  /// Every key there is.
  static Keys all() { return prefix({}); }
  bool operator==(const Keys&) const = default;
};

}  // namespace conclave
