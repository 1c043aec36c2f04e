#include "member_config.hpp"

#include <toml++/toml.h>

#include <algorithm>
#include <filesystem>

#include "conclave/backup/read_file.hpp"
#include "conclave/base/text.hpp"

namespace conclave::restore {
namespace {

constexpr std::size_t config_bytes_max = std::size_t{1} << 20;

class MemberConfig {
 public:
  static Result<MemberConfig> read(const std::string& path) {
    const auto bytes = backup::read_start(path, config_bytes_max + 1);
    if (!bytes) return fail(bytes.error());
    if (bytes->size() > config_bytes_max) return fail(Errc::too_large, path + " is larger than 1 MiB");
    command_line::KnownSettings known{
        .flags = {"name", "data-dir", "members", "initial-cluster", "cluster-token", "listen-peer", "advertise-peer", "join",
                  "discovery", "discovery-srv", "backup-to", "backup-endpoint", "backup-key-file"},
        .prefix = "CONCLAVED_"};
    ignore_other_keys(decode_text(*bytes, path).value_or(""), known);
    auto settings = command_line::parse_settings(*bytes, path, command_line::FileKind::toml, known);
    if (!settings) return fail(settings.error());
    MemberConfig config;
    config.settings_ = std::move(*settings);
    return config;
  }

  [[nodiscard]] bool has(const std::string& key) const { return settings_.contains(key); }
  [[nodiscard]] std::string get(const std::string& key, const std::string& otherwise = {}) const {
    const auto found = settings_.find(key);
    return found == settings_.end() || found->second.values.empty() ? otherwise : found->second.values.back();
  }

 private:
  /// Only conclaved knows all its keys.
  static void ignore_other_keys(const std::string& text, command_line::KnownSettings& known) {
    toml::table table;
    try {
      table = toml::parse(text);
    } catch (const toml::parse_error&) {
      return;  // parse_settings() reports it
    }
    for (const auto& [key, value] : table) {
      const std::string name = command_line::variable_name("", std::string(key.str()));
      const auto is_it = [&](const std::string& flag) { return command_line::variable_name("", flag) == name; };
      if (std::ranges::none_of(known.flags, is_it)) known.also.emplace_back(name, "");
    }
  }

  command_line::Settings settings_;
};

/// The list that conclaved would start with; empty: the member joins a cluster that the file does not describe.
std::string members_in(const MemberConfig& config, const std::string& name) {
  if (config.has("members") || config.has("initial-cluster")) return config.get("members", config.get("initial-cluster"));
  if (config.has("join") || config.has("discovery") || config.has("discovery-srv")) return {};
  const std::string listen = config.get("listen-peer", "127.0.0.1:7401");
  return name + "=" + config.get("advertise-peer", listen.substr(0, listen.find(',')));
}

Result<void> check_not_above(const std::string& data_dir, const MemberConfig& config, const std::string& path) {
  const std::string configured = config.get("data-dir");
  if (data_dir.empty() || !configured.starts_with('/')) return {};
  std::error_code failed;
  const std::string down = std::filesystem::relative(configured, std::filesystem::absolute(data_dir, failed), failed).string();
  if (failed || down.empty() || down == "." || down == ".." || down.starts_with("../")) return {};
  return fail(Errc::invalid_argument, "--data-dir: " + data_dir + " lies above " + configured + ", the data-dir in " + path +
                                          ", so that member would start empty beside the restored files; use --data-dir " +
                                          configured + ", or correct that file");
}

void fill_flag(std::string& flag, const std::string& value) {
  if (flag.empty()) flag = value;
}

Result<void> fill_new_cluster(Flags& flags, const MemberConfig& config) {
  flags.starts_with_config =
      flags.to.empty() && flags.data_dir.empty() && flags.name.empty() && flags.members.empty() && flags.token.empty();
  const std::string name = flags.name.empty() ? config.get("name", "default") : flags.name;
  fill_flag(flags.token, config.get("cluster-token", "conclave"));
  fill_flag(flags.members, members_in(config, name));
  if (flags.members.empty()) return fail(Errc::invalid_argument, flags.config + " does not list the members; add --members");
  if (!flags.to.empty()) return {};
  if (!flags.only.empty()) return fail(Errc::invalid_argument, "--only needs --to");
  flags.name = name;
  fill_flag(flags.data_dir, config.get("data-dir"));
  if (flags.data_dir.empty()) return fail(Errc::invalid_argument, flags.config + " has no data-dir; add --data-dir");
  return check_not_above(flags.data_dir, config, flags.config);
}

}  // namespace

Result<void> apply_member_config(Flags& flags, const std::string& installed) {
  if (flags.config.empty()) {
    if (flags.data_dir.empty()) return {};
    const auto config = MemberConfig::read(installed);
    return config ? check_not_above(flags.data_dir, *config, installed) : Result<void>();
  }
  const auto config = MemberConfig::read(flags.config);
  if (!config) return fail(Errc::invalid_argument, "--config: " + config.error().context);
  flags.configured_backup = config->get("backup-to");
  fill_flag(flags.from, flags.configured_backup);
  if (flags.from.empty()) return fail(Errc::invalid_argument, flags.config + " has no backup-to; add --from");
  fill_flag(flags.endpoint, config->get("backup-endpoint"));
  fill_flag(flags.key_file, config->get("backup-key-file"));
  return flags.prefix ? Result<void>() : fill_new_cluster(flags, *config);
}

}  // namespace conclave::restore
