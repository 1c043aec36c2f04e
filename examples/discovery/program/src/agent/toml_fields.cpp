#include "toml_fields.hpp"

#include <sstream>

namespace conclave::discovery {

const toml::node* TomlFields::take(const std::string& key) {
  read_.insert(key);
  return table_.get(key);
}

void TomlFields::complain(const std::string& key, const std::string& what) {
  if (wrong_.empty()) wrong_ = where_ + key + ": " + what;
}

std::string TomlFields::text(const std::string& key, std::string otherwise) {
  const toml::node* const node = take(key);
  if (node == nullptr) return otherwise;
  if (auto value = node->value_exact<std::string>()) return *value;
  complain(key, "it is no text");
  return otherwise;
}

std::uint64_t TomlFields::whole(const std::string& key, std::uint64_t otherwise, std::uint64_t least, std::uint64_t most) {
  const toml::node* const node = take(key);
  if (node == nullptr) return otherwise;
  const auto value = node->value_exact<std::int64_t>();
  if (value && *value >= 0 && static_cast<std::uint64_t>(*value) >= least && static_cast<std::uint64_t>(*value) <= most)
    return static_cast<std::uint64_t>(*value);
  complain(key, "it is no whole number from " + std::to_string(least) + " to " + std::to_string(most));
  return otherwise;
}

double TomlFields::number(const std::string& key, double otherwise, double least, double most) {
  const toml::node* const node = take(key);
  if (node == nullptr) return otherwise;
  const auto value = node->is_number() ? node->value<double>() : std::nullopt;
  if (value && *value >= least && *value <= most) return *value;
  std::ostringstream what;
  what << "it is no number of seconds from " << least << " to " << most;
  complain(key, what.str());
  return otherwise;
}

bool TomlFields::truth(const std::string& key, bool otherwise) {
  const toml::node* const node = take(key);
  if (node == nullptr) return otherwise;
  if (const auto value = node->value_exact<bool>()) return *value;
  complain(key, "it is neither true nor false");
  return otherwise;
}

std::vector<std::string> TomlFields::texts(const std::string& key) {
  std::vector<std::string> texts;
  const toml::array* const list = array(key);
  if (list == nullptr) return texts;
  for (const toml::node& node : *list) {
    if (auto value = node.value_exact<std::string>())
      texts.push_back(*value);
    else
      complain(key, "it is no list of texts");
  }
  return texts;
}

const toml::table* TomlFields::table(const std::string& key) {
  const toml::node* const node = take(key);
  if (node != nullptr && !node->is_table()) complain(key, "it is no table");
  return node == nullptr ? nullptr : node->as_table();
}

const toml::array* TomlFields::array(const std::string& key) {
  const toml::node* const node = take(key);
  if (node != nullptr && !node->is_array()) complain(key, "it is no list");
  return node == nullptr ? nullptr : node->as_array();
}

std::string TomlFields::wrong() const {
  if (!wrong_.empty()) return wrong_;
  for (const auto& [key, node] : table_)
    if (!read_.contains(std::string(key.str()))) return where_ + std::string(key.str()) + ": there is no such key";
  return {};
}

}  // namespace conclave::discovery
