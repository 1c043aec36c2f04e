#include <algorithm>
#include <cstdio>

#include "conclave/command_line/quantity.hpp"
#include "rules.hpp"

namespace conclave::ctl {
namespace {

// --- auth ---

/// The command that comes before; empty: none has to.
std::string missing_for_enable(const AccessList& rules) {
  const auto root =
      std::find_if(rules.users.begin(), rules.users.end(), [](const AccessUser& user) { return user.name == "root"; });
  if (root == rules.users.end()) return "there is no user root; first: conclavectl user add root";
  if (!root->has_password) return "root has no password, so nobody could change the rules; first: conclavectl user password root";
  if (std::find(root->roles.begin(), root->roles.end(), "root") == root->roles.end())
    return "the user root has not the role root; first: conclavectl user grant root root";
  return {};
}

int run_auth_enable(Session& session) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    if (const std::string missing = missing_for_enable(rules); !missing.empty()) return report({Errc::invalid_argument, missing});
    const std::string outcome =
        "access control is on; clients of known users go on, all others are refused as unauthenticated, also those that are "
        "connected";
    return change_rules(session, {AccessChange::Enable{}}, outcome);
  });
}
int run_auth_disable(Session& session) {
  return change_rules(session, {AccessChange::Disable{}}, "access control is off: everybody may do everything");
}
int run_auth_status(Session& session) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    if (session.json())
      print_json({{"enabled", rules.enabled}, {"authRevision", rules.revision}});
    else
      std::printf("access control is %s\n", rules.enabled ? "on" : "off: everybody may do everything");
    return exit_ok;
  });
}

// --- quota ---

struct QuotaFlags {
  AccessQuota limit;
  std::string bytes = "0";
};

int run_quota_set(Session& session, const QuotaFlags& flags) {
  AccessQuota limit = flags.limit;
  const auto bytes = flags.bytes == "0" ? Result<std::uint64_t>(0) : command_line::parse_bytes(flags.bytes);
  if (!bytes) return usage_error("--bytes: " + bytes.error().context);
  limit.bytes = *bytes;
  return change_rules(session, {AccessChange::QuotaSet{limit}}, "the quota of " + limit.prefix + " is set");
}
int run_quota_remove(Session& session, const QuotaFlags& flags) {
  return change_rules(session, {AccessChange::QuotaRemove{flags.limit.prefix}}, flags.limit.prefix + " has no quota any more");
}

std::string beside_limit(std::uint64_t used, std::uint64_t limit, std::string (*text)(std::uint64_t)) {
  return text(used) + (limit == 0 ? "" : " of " + text(limit));
}
std::string count_text(std::uint64_t count) { return std::to_string(count); }

Json use_json(std::uint64_t used, std::uint64_t limit) { return {{"used", used}, {"limit", limit}}; }

int run_quota_list(Session& session, const QuotaFlags&) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    Json list = Json::array();
    std::vector<std::vector<std::string>> rows = {{"PREFIX", "BYTES", "KEYS", "LEASES", "WATCHES"}};
    for (const auto& [limit, used] : rules.quotas) {
      list.push_back({{"prefix", to_base64(limit.prefix)},
                      {"bytes", use_json(used.bytes, limit.bytes)},
                      {"keys", use_json(used.keys, limit.keys)},
                      {"leases", use_json(used.leases, limit.leases)},
                      {"watches", use_json(used.watches, limit.watches)}});
      rows.push_back({limit.prefix, beside_limit(used.bytes, limit.bytes, command_line::bytes_text),
                      beside_limit(used.keys, limit.keys, count_text), beside_limit(used.leases, limit.leases, count_text),
                      beside_limit(used.watches, limit.watches, count_text)});
    }
    session.json() ? print_json({{"quotas", std::move(list)}}) : print_table(rows);
    return exit_ok;
  });
}

}  // namespace

void add_auth(CLI::App& app, Run& run) {
  CLI::App* auth = app.add_subcommand("auth", "Whether users may only do what their roles grant");
  auth->require_subcommand(1);
  const auto verb = [&](const char* name, const char* text, int (*work)(Session&)) {
    auth->add_subcommand(name, text)->callback([&run, work] { run = work; });
  };
  verb("enable", "From now on; needs a user root with a password and the role root", run_auth_enable);
  verb("disable", "No more: everybody may do everything", run_auth_disable);
  verb("status", "Show it", run_auth_status);
}

void add_quota(CLI::App& app, Run& run) {
  CLI::App* quota = app.add_subcommand("quota", "What may lie under a prefix");
  quota->require_subcommand(1);
  const auto flags = std::make_shared<QuotaFlags>();
  const auto with_prefix = [&](const char* verb, const char* text, int (*work)(Session&, const QuotaFlags&)) {
    CLI::App* added = add_rules_verb(*quota, run, verb, text, flags, work);
    added->add_option("PREFIX", flags->limit.prefix, "of keys, as the store has them")->required();
    return added;
  };
  CLI::App* set = with_prefix("set", "Limit it, in place of what was set; 0: no limit", run_quota_set);
  set->add_option("--bytes", flags->bytes, "of keys and values: 64MiB, 1GiB")->capture_default_str();
  set->add_option("--keys", flags->limit.keys, "how many")->capture_default_str();
  set->add_option("--leases", flags->limit.leases, "of users whose home lies under the prefix")->capture_default_str();
  set->add_option("--watches", flags->limit.watches, "at each member")->capture_default_str();
  with_prefix("remove", "Take the limits away", run_quota_remove);
  add_rules_verb(*quota, run, "list", "List what is used beside the limits", flags, run_quota_list);
}

}  // namespace conclave::ctl
