#pragma once

#include <toml++/toml.h>

#include <set>
#include <string>
#include <vector>

namespace conclave::discovery {

/// Reads a table of TOML key by key. The first thing that is wrong is kept, with the name of its key; reading goes on with
/// defaults.
class TomlFields {
 public:
  TomlFields(const toml::table& table, std::string where) : table_(table), where_(std::move(where)) {}

  [[nodiscard]] bool has(const std::string& key) const { return table_.contains(key); }
  std::string text(const std::string& key, std::string otherwise = {});
  std::uint64_t whole(const std::string& key, std::uint64_t otherwise, std::uint64_t least, std::uint64_t most);
  double number(const std::string& key, double otherwise, double least, double most);
  bool truth(const std::string& key, bool otherwise);
  std::vector<std::string> texts(const std::string& key);
  const toml::table* table(const std::string& key);
  const toml::array* array(const std::string& key);

  void complain(const std::string& key, const std::string& what);
  /// What was wrong, keys that nobody read included; empty if nothing was.
  [[nodiscard]] std::string wrong() const;

 private:
  const toml::node* take(const std::string& key);
  const toml::table& table_;
  std::string where_;
  std::set<std::string> read_;
  std::string wrong_;
};

}  // namespace conclave::discovery
