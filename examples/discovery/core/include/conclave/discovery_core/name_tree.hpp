#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>

namespace conclave::discovery {

/// A multiset of dotted names that also contains their parents: with "a.b.c", it contains "b.c" and "c".
class NameTree {
 public:
  void add(std::string_view name);
  /// Undoes one add() of this name.
  void remove(std::string_view name);
  [[nodiscard]] bool contains(const std::string& name) const { return references_.contains(name); }

 private:
  std::unordered_map<std::string, std::size_t> references_;  ///< the times that a name was added, plus its children
};

}  // namespace conclave::discovery
