#include "settings.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>

#include "certificates.hpp"

namespace conclave::setup {
namespace {

std::string toml_line(const std::string& name, const std::string& value) {
  return name + " = \"" + absl::StrReplaceAll(value, {{"\\", "\\\\"}, {"\"", "\\\""}}) + "\"\n";
}

/// Debian resolves a machine's own name to 127.0.1.1, where no other machine could connect.
std::string listen_host(const Machine& machine) { return is_ip_address(machine.host) ? bracketed(machine.host) : "0.0.0.0"; }

/// In the spelling that the programs compare. Empty for a line that sets nothing.
std::string setting_in(const std::string& line) {
  const std::size_t equals = line.find_first_of("=#");
  if (equals == line.npos || line[equals] == '#') return {};
  const std::string name = absl::AsciiStrToLower(line.substr(0, equals));
  return absl::StrReplaceAll(absl::StripPrefix(absl::StripAsciiWhitespace(name), "export "), {{"_", "-"}, {"\"", ""}});
}

/// The lines of a file, where an array of TOML counts as one.
std::vector<std::string> logical_lines(const std::string& text) {
  std::vector<std::string> lines;
  if (text.empty()) return lines;
  bool in_array = false;
  for (const absl::string_view line : absl::StrSplit(absl::StripSuffix(text, "\n"), '\n')) {
    if (in_array)
      lines.back() += "\n" + std::string(line);
    else
      lines.emplace_back(line);
    const std::string& last = lines.back();
    const std::size_t value = last.find_first_not_of("= \t", last.find('='));
    in_array = !setting_in(last).empty() && value != last.npos && last[value] == '[' &&
               std::ranges::count(last, '[') > std::ranges::count(last, ']');
  }
  return lines;
}

}  // namespace

std::string bracketed(const std::string& host) { return host.find(':') == host.npos ? host : "[" + host + "]"; }

std::string value_in(const std::string& settings, const std::string& name) {
  std::string value;
  for (const std::string& line : logical_lines(settings)) {
    const std::size_t quote = line.find_first_of("\"'", line.find('='));
    if (setting_in(line) == name && quote != line.npos)
      value = line.substr(quote + 1, line.find(line[quote], quote + 1) - quote - 1);
  }
  return value;
}

std::string with_setting(const std::string& settings, const std::string& name, const std::string& value) {
  return absl::StrReplaceAll(settings, {{toml_line(name, value_in(settings, name)), toml_line(name, value)}});
}

std::string with_listen_host(const std::string& settings, const std::string& host, const std::string& listen) {
  std::vector<std::pair<std::string, std::string>> changes;
  for (const std::string before :
       {"listen-client = \"", "listen-peer = \"", "listen-http = \"", "listen-metrics = \"", "--metrics ", "_METRICS="})
    changes.emplace_back(before + listen_host({host, {}}) + ":", before + listen + ":");
  return absl::StrReplaceAll(settings, changes);
}

std::string client_address(const Machine& machine) { return bracketed(machine.host) + ":7400"; }

std::string member_settings(const Inventory& inventory, const std::string& name) {
  const Machine& self = inventory.machines.at(name);
  std::vector<std::string> members;
  for (const auto& [other, machine] : inventory.machines)
    if (machine.is_member()) members.push_back(other + "=" + bracketed(machine.host) + ":7401");
  std::string text =
      "# Written by `conclavectl setup`. Installing a later bundle updates `members`, and keeps your other values.\n";
  const auto set = [&](const std::string& setting, const std::string& value) { text += toml_line(setting, value); };
  set("name", name);
  set("data-dir", "/var/lib/conclave/data");
  set("members", absl::StrJoin(members, ","));
  set("listen-client", listen_host(self) + ":7400");
  set("listen-peer", listen_host(self) + ":7401");
  set("listen-http", listen_host(self) + ":7402");
  set("listen-metrics", listen_host(self) + ":2381");
  set("advertise-client", client_address(self));
  set("advertise-http", bracketed(self.host) + ":7402");
  const std::string credential = "/run/credentials/conclaved.service/tls_";
  for (const std::string side : {"", "peer-"}) {
    set(side + "cert-file", credential + "member.pem");
    set(side + "key-file", credential + "member.key");
    set(side + "trusted-ca-file", credential + "ca.pem");
  }
  // A reload applies no settings, so the list is named while it is still empty.
  set("client-crl-file", credential + "crl.pem");
  set("peer-crl-file", credential + "crl.pem");
  set("peer-cert-allowed-cn", member_common_name);
  set("root-password-file", credential + "root.password");
  set("backup-to", inventory.backup_to);
  if (!inventory.backup_endpoint.empty()) set("backup-endpoint", inventory.backup_endpoint);
  set("backup-key-file", "/etc/conclave/backup.key");
  return text;
}

std::string program_settings(const Program& program, const Machine& machine) {
  return absl::StrReplaceAll(program.settings, {{"{host}", machine.host}, {"{listen}", listen_host(machine)}});
}

std::string connection_settings(const Inventory& inventory, const std::string& user, const std::string& prefix) {
  std::vector<std::string> endpoints;
  for (const auto& [name, machine] : inventory.machines)
    if (machine.is_member()) endpoints.push_back(client_address(machine));
  return toml_line("endpoints", absl::StrJoin(endpoints, ",")) + toml_line("cacert", prefix + "ca.pem") + toml_line("user", user) +
         (user == "root" ? toml_line("password-file", prefix + "root.password")
                         : toml_line("cert", prefix + "client.pem") + toml_line("key", prefix + "client.key"));
}

Merged merge_settings(const std::string& existing, const std::string& wanted, bool replace) {
  if (existing.empty()) return {wanted, {}};
  Merged merged;
  std::vector<std::string> lines = logical_lines(existing);
  for (const std::string& line : logical_lines(wanted)) {
    const std::string name = setting_in(line);
    if (name.empty()) continue;
    const auto found = std::ranges::find(lines.rbegin(), lines.rend(), name, setting_in);  // the last one counts
    if (found == lines.rend()) {
      lines.push_back(line);
      continue;
    }
    if (replace && name == "data-dir") continue;  // the member would start without its data
    if (*found != line && name != "members") merged.differing.push_back(line.substr(0, line.find_first_of(" =")));
    if (replace || name == "members") *found = line;
  }
  merged.text = absl::StrJoin(lines, "\n") + "\n";
  return merged;
}

}  // namespace conclave::setup
