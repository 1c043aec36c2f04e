#include "conclave/backup/recipe_keys.hpp"

#include <algorithm>

#include "conclave/base/prefix.hpp"

namespace conclave::recipe_keys {
namespace {

/// The first key after a range, a prefix or all keys from one on. Empty if there is none.
std::string end_of(const Keys& keys) { return keys.kind == Keys::Kind::prefix ? end_of_prefix(keys.begin) : keys.end; }

}  // namespace

bool includes_in_passing(const Keys& keys, const std::string& spared) {
  if (keys.kind == Keys::Kind::single || keys.begin >= spared || keys.begin + "/" == spared) return false;
  const std::string end = end_of(keys);
  return end.empty() || end > spared;
}

std::vector<std::string> spared_prefixes(const Keys& keys, std::span<const AccessUser> users, const std::string& caller) {
  std::vector<std::string> prefixes{prefix};
  for (const AccessUser& user : users)
    if (user.name != caller) prefixes.push_back(user.home + prefix);  // the client adds its own namespace
  std::erase_if(prefixes, [&](const std::string& one) { return !includes_in_passing(keys, one); });
  std::ranges::sort(prefixes);
  prefixes.erase(std::ranges::unique(prefixes).begin(), prefixes.end());
  return prefixes;
}

std::vector<Keys> without_prefixes(const Keys& keys, const std::vector<std::string>& spared) {
  if (spared.empty()) return {keys};
  std::vector<Keys> rest;
  std::string begin = std::max(keys.begin, std::string(1, '\0'));  // a range cannot begin with the empty key
  for (const std::string& one : spared) {
    if (begin < one) rest.push_back(Keys::range(begin, one));
    begin = std::max(begin, end_of_prefix(one));
  }
  const std::string end = end_of(keys);
  if (end.empty()) rest.push_back(Keys::from(begin));
  if (begin < end) rest.push_back(Keys::range(begin, end));
  return rest;
}

std::string spared_note(const std::string& spared) {
  return "left the keys under '" + spared + "' alone, because they hold locks, queues and jobs; to include them, name that prefix";
}

}  // namespace conclave::recipe_keys
