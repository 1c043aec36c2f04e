#include "known_values.hpp"

#include <map>
#include <set>

namespace conclave::ctl {
namespace {

constexpr std::size_t keys_offered_max = 200;

std::vector<std::string> member_names(Session& session) {
  std::vector<std::string> names;
  if (const auto answer = session.client().members(session.call()))
    for (const Member& member : answer->members) names.push_back(member.name);
  return names;
}

std::vector<std::string> names_of_rules(Session& session, bool users) {
  std::vector<std::string> names;
  const auto rules = session.client().access_list(session.call());
  if (!rules) return names;
  if (users)
    for (const AccessUser& user : rules->users) names.push_back(user.name);
  else
    for (const AccessRole& role : rules->roles) names.push_back(role.name);
  return names;
}

std::vector<std::string> keys_from(Session& session, const std::string& begun) {
  RangeOp op;
  op.keys = begun.empty() ? Keys::from(std::string(1, '\0')) : Keys::prefix(begun);
  op.keys_only = true;
  op.limit = keys_offered_max;
  std::vector<std::string> keys;
  if (const auto answer = session.client().range(op, {}, session.call()))
    for (const KeyValue& kv : answer->kvs) keys.push_back(kv.key);
  return keys;
}

/// Things have their keys below "DIRECTORY/NAME//".
std::vector<std::string> names_in(Session& session, const std::string& directory, const std::string& begun) {
  std::set<std::string> names;
  for (const std::string& key : keys_from(session, directory + begun))
    names.insert(key.substr(directory.size(), key.find("//") - directory.size()));
  return {names.begin(), names.end()};
}

}  // namespace

std::vector<std::string> known_values(const GlobalFlags& flags, const std::string& verbs, const std::string& what,
                                      const std::string& begun) {
  static const std::map<std::string, std::string> directories = {{"lock", "/conclave/lock/"},
                                                                 {"rwlock", "/conclave/rwlock/"},
                                                                 {"semaphore", "/conclave/semaphore/"},
                                                                 {"elect", "/conclave/election/"}};
  GlobalFlags quick = flags;
  quick.timeout = "1s";
  const bool would_ask = !quick.user.empty() && quick.password_file.empty() && quick.cert_file.empty();
  if (would_ask || !check(quick)) return {};
  Session session(quick);
  if (what == "KEY") return keys_from(session, begun);
  if (what == "MEMBER" || (what == "NAME" && verbs.starts_with("member "))) return member_names(session);
  if (what == "USER" || what == "ROLE") return names_of_rules(session, what == "USER");
  if (what == "GROUP") return names_in(session, "/conclave/reboot/", begun);
  const auto directory = directories.find(verbs);
  return what == "NAME" && directory != directories.end() ? names_in(session, directory->second, begun)
                                                          : std::vector<std::string>{};
}

}  // namespace conclave::ctl
