#include <algorithm>
#include <cstdio>

#include "conclave/command_line/quantity.hpp"
#include "rules.hpp"

namespace conclave::ctl {
namespace {

// --- auth ---

/// Returns why authentication cannot be enabled yet, or an empty string.
std::string missing_for_enable(const AccessList& rules) {
  const auto root =
      std::find_if(rules.users.begin(), rules.users.end(), [](const AccessUser& user) { return user.name == "root"; });
  if (root == rules.users.end()) return "cannot enable authentication: user root does not exist; run: conclavectl user add root";
  if (!root->has_password) return "cannot enable authentication: user root has no password; run: conclavectl user password root";
  if (std::find(root->roles.begin(), root->roles.end(), "root") == root->roles.end())
    return "cannot enable authentication: user root lacks the root role; run: conclavectl user grant root root";
  return {};
}

int run_auth_enable(Session& session) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    if (const std::string missing = missing_for_enable(rules); !missing.empty()) return report({Errc::invalid_argument, missing});
    const std::string outcome =
        "access control is on; requests without a valid user are now rejected, also on existing connections";
    return change_rules(session, {AccessChange::Enable{}}, outcome);
  });
}
int run_auth_disable(Session& session) {
  return change_rules(session, {AccessChange::Disable{}}, "access control is off: every client has full access");
}
int run_auth_status(Session& session) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    if (session.json())
      print_json({{"enabled", rules.enabled}, {"authRevision", rules.revision}});
    else
      std::printf("access control is %s\n", rules.enabled ? "on" : "off: every client has full access");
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
  return change_rules(session, {AccessChange::QuotaRemove{flags.limit.prefix}}, flags.limit.prefix + " no longer has a quota");
}

std::string usage_text(std::uint64_t used, std::uint64_t limit, std::string (*text)(std::uint64_t)) {
  return text(used) + (limit == 0 ? "" : " of " + text(limit));
}
std::string count_text(std::uint64_t count) { return std::to_string(count); }

Json usage_json(std::uint64_t used, std::uint64_t limit) { return {{"used", used}, {"limit", limit}}; }

int run_quota_list(Session& session, const QuotaFlags&) {
  return with_rules(session, [&](const Answer<AccessList>& rules) {
    Json list = Json::array();
    std::vector<std::vector<std::string>> rows = {{"PREFIX", "BYTES", "KEYS", "LEASES", "WATCHES"}};
    for (const auto& [limit, used] : rules.quotas) {
      list.push_back({{"prefix", to_base64(limit.prefix)},
                      {"bytes", usage_json(used.bytes, limit.bytes)},
                      {"keys", usage_json(used.keys, limit.keys)},
                      {"leases", usage_json(used.leases, limit.leases)},
                      {"watches", usage_json(used.watches, limit.watches)}});
      rows.push_back({limit.prefix, usage_text(used.bytes, limit.bytes, command_line::bytes_text),
                      usage_text(used.keys, limit.keys, count_text), usage_text(used.leases, limit.leases, count_text),
                      usage_text(used.watches, limit.watches, count_text)});
    }
    session.json() ? print_json({{"quotas", std::move(list)}}) : print_table(rows);
    return exit_ok;
  });
}

}  // namespace

void add_auth(CLI::App& app, Run& run) {
  CLI::App* auth = app.add_subcommand("auth", "Enable, disable or show authentication");
  auth->require_subcommand(1);
  const auto verb = [&](const char* name, const char* text, int (*work)(Session&)) {
    auth->add_subcommand(name, text)->callback([&run, work] { run = work; });
  };
  verb("enable", "Enable authentication; user root must exist and have a password and the root role", run_auth_enable);
  verb("disable", "Disable authentication, which gives every client full access", run_auth_disable);
  verb("status", "Show whether authentication is enabled", run_auth_status);
}

void add_quota(CLI::App& app, Run& run) {
  CLI::App* quota = app.add_subcommand("quota", "Manage quotas for key prefixes");
  quota->require_subcommand(1);
  const auto flags = std::make_shared<QuotaFlags>();
  const auto with_prefix = [&](const char* verb, const char* text, int (*work)(Session&, const QuotaFlags&)) {
    CLI::App* added = add_verb(*quota, run, verb, text, flags, work);
    added->add_option("PREFIX", flags->limit.prefix, "Key prefix, including the user's namespace prefix if there is one")
        ->required();
    return added;
  };
  CLI::App* set = with_prefix("set", "Set the quota of a prefix, replacing all its previous limits", run_quota_set);
  set->add_option("--bytes", flags->bytes, "Maximum total size of keys and values, such as 64MiB; 0 means no limit")
      ->capture_default_str();
  set->add_option("--keys", flags->limit.keys, "Maximum number of keys; 0 means no limit")->capture_default_str();
  set->add_option("--leases", flags->limit.leases,
                  "Maximum number of leases of the users whose namespace is under PREFIX; 0 means no limit")
      ->capture_default_str();
  set->add_option("--watches", flags->limit.watches, "Maximum number of watches on each member; 0 means no limit")
      ->capture_default_str();
  with_prefix("remove", "Remove the quota of a prefix", run_quota_remove);
  add_verb(*quota, run, "list", "List all quotas and their current usage", flags, run_quota_list);
}

}  // namespace conclave::ctl
