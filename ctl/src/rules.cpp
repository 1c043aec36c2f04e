#include "rules.hpp"

#include <cstdio>

namespace conclave::ctl {

int change_rules(Session& session, AccessChange change, const std::string& done) {
  if (const auto changed = session.client().access_change(std::move(change), session.call()); !changed)
    return report(changed.error());
  session.json() ? print_json(Json::object()) : static_cast<void>(std::puts(done.c_str()));
  return exit_ok;
}

std::string keys_text(const Keys& keys) {
  switch (keys.kind) {
    case Keys::Kind::single: return keys.begin;
    case Keys::Kind::prefix: return keys.begin.empty() ? "all keys" : keys.begin + "...";
    case Keys::Kind::from: return "from " + keys.begin + " on";
    case Keys::Kind::range: return "from " + keys.begin + " to before " + keys.end;
  }
  return {};
}

std::string_view name_of(Permission permission) {
  return permission == Permission::read ? "read" : permission == Permission::write ? "write" : "readwrite";
}

Json to_json(const AccessRole& role) {
  Json grants = Json::array();
  for (const auto& [keys, permission] : role.grants) {
    constexpr const char* kinds[] = {"key", "range", "prefix", "from_key"};
    Json grant{
        {"permission", name_of(permission)}, {"keys", kinds[static_cast<std::size_t>(keys.kind)]}, {"key", to_base64(keys.begin)}};
    if (keys.kind == Keys::Kind::range) grant["range_end"] = to_base64(keys.end);
    grants.push_back(std::move(grant));
  }
  return {{"role", role.name}, {"grants", std::move(grants)}};
}

std::vector<std::vector<std::string>> grant_rows(const AccessRole& role) {
  std::vector<std::vector<std::string>> rows;
  for (const auto& [keys, permission] : role.grants) rows.push_back({role.name, std::string(name_of(permission)), keys_text(keys)});
  if (role.name == "root") rows.push_back({role.name, "everything", keys_text(Keys::all())});
  return rows;
}

}  // namespace conclave::ctl
