#include "conclave/discovery_core/name_tree.hpp"

#include "conclave/base/assert.hpp"

namespace conclave::discovery {

void NameTree::add(std::string_view name) {
  while (++references_[std::string(name)] == 1) {
    const std::size_t dot = name.find('.');
    if (dot == std::string_view::npos) return;
    name.remove_prefix(dot + 1);
  }
}

void NameTree::remove(std::string_view name) {
  while (true) {
    const auto found = references_.find(std::string(name));
    CONCLAVE_ASSERT(found != references_.end());
    if (--found->second > 0) return;
    references_.erase(found);
    const std::size_t dot = name.find('.');
    if (dot == std::string_view::npos) return;
    name.remove_prefix(dot + 1);
  }
}

}  // namespace conclave::discovery
