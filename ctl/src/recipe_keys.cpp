#include "recipe_keys.hpp"

#include <algorithm>

#include "conclave/base/prefix.hpp"

namespace conclave::ctl {
namespace {

/// The first key after a range, a prefix or all keys from one on. Empty if there is none.
std::string end_of(const Keys& keys) { return keys.kind == Keys::Kind::prefix ? end_of_prefix(keys.begin) : keys.end; }

}  // namespace

bool includes_in_passing(const Keys& keys, const std::string& prefix) {
  if (keys.kind == Keys::Kind::single || keys.begin >= prefix || keys.begin + "/" == prefix) return false;
  const std::string end = end_of(keys);
  return end.empty() || end > prefix;
}

Result<std::vector<std::string>> spared_prefixes(Session& session, const Keys& keys) {
  if (keys.kind == Keys::Kind::single) return std::vector<std::string>();
  const auto rules = session.client().access_list(session.call());
  if (!rules) return fail(rules.error());
  std::vector<std::string> prefixes{recipes_prefix};
  for (const AccessUser& user : rules->users)
    if (user.name != session.flags().user) prefixes.push_back(user.home + recipes_prefix);  // the client adds its own namespace
  std::erase_if(prefixes, [&](const std::string& prefix) { return !includes_in_passing(keys, prefix); });
  std::ranges::sort(prefixes);
  prefixes.erase(std::ranges::unique(prefixes).begin(), prefixes.end());
  return prefixes;
}

std::vector<Keys> without_prefixes(const Keys& keys, const std::vector<std::string>& spared) {
  if (spared.empty()) return {keys};
  std::vector<Keys> rest;
  std::string begin = std::max(keys.begin, std::string(1, '\0'));  // a range cannot begin with the empty key
  for (const std::string& prefix : spared) {
    if (begin < prefix) rest.push_back(Keys::range(begin, prefix));
    begin = std::max(begin, end_of_prefix(prefix));
  }
  const std::string end = end_of(keys);
  if (end.empty()) rest.push_back(Keys::from(begin));
  if (begin < end) rest.push_back(Keys::range(begin, end));
  return rest;
}

void note_spared(const std::string& prefix) {
  program::print_error("conclavectl", "left the keys under '" + prefix +
                                          "' alone, because they hold locks, queues and jobs; to include them, name that prefix");
}

}  // namespace conclave::ctl
