#include "conclave/connection_file.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <sstream>

#include "conclave/base/address.hpp"
#include "conclave/base/text.hpp"
#include "conclave/posix/read_file.hpp"

namespace conclave {
namespace {

constexpr std::size_t connection_file_bytes_max = 65536;
using ConnectionSettings = std::map<std::string, std::string>;

std::string_view strip_blanks(std::string_view text) { return trimmed(text, " \t"); }

bool is_blank_or_comment(std::string_view text) { return strip_blanks(text).empty() || strip_blanks(text).starts_with('#'); }

/// Takes only TOML's strings without escapes, so that the client library needs no TOML parser. Returns the problem, if any.
std::string add_connection_setting(std::string_view line, ConnectionSettings& settings) {
  constexpr std::array names{"endpoints", "cacert", "cert", "key", "server-name", "user", "password-file"};
  const std::size_t equals = line.find('=');
  const std::string_view quoted = equals == line.npos ? std::string_view() : strip_blanks(line.substr(equals + 1));
  const std::size_t end = quoted.starts_with('"') || quoted.starts_with('\'') ? quoted.find(quoted.front(), 1) : quoted.npos;
  if (end == quoted.npos || !is_blank_or_comment(quoted.substr(end + 1))) return "expected NAME = \"VALUE\"";
  const std::string name(strip_blanks(line.substr(0, equals)));
  const std::string_view value = quoted.substr(1, end - 1);
  if (std::find(names.begin(), names.end(), name) == names.end())
    return "unknown setting '" + name + "'; use endpoints, cacert, cert, key, server-name, user or password-file";
  if (value.empty()) return name + " is empty";
  if (quoted.front() == '"' && value.find('\\') != value.npos) return "escapes are not supported; use single quotes";
  return settings.emplace(name, value).second ? "" : name + " is set twice";
}

Result<ConnectionSettings> read_connection_settings(const std::string& path) {
  const auto file = posix::read_file(path, connection_file_bytes_max + 1);
  if (file.error != 0) return fail(Errc::io_error, "cannot read the connection file " + path + ": " + file.reason());
  if (file.bytes.size() > connection_file_bytes_max)
    return fail(Errc::invalid_argument, path + ": too large for a connection file");
  const auto text = decode_text(file.bytes, path);
  if (!text) return fail(Errc::invalid_argument, text.error().context);
  ConnectionSettings settings;
  std::istringstream lines(*text);
  std::string line;
  for (int number = 1; std::getline(lines, line); ++number) {
    const std::string problem = is_blank_or_comment(line) ? "" : add_connection_setting(line, settings);
    if (!problem.empty()) return fail(Errc::invalid_argument, path + ":" + std::to_string(number) + ": " + problem);
  }
  return settings;
}

}  // namespace

Result<ClientOptions> read_connection_file(const std::string& path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) return read_connection_file(std::filesystem::path(path) / "connection.toml");
  auto read = read_connection_settings(path);
  if (!read) return fail(read.error());
  ConnectionSettings& settings = *read;
  const auto invalid = [&](const std::string& why) { return fail(Errc::invalid_argument, path + ": " + why); };
  if (!settings.contains("endpoints")) return invalid("endpoints is missing");
  if (settings.contains("cert") != settings.contains("key")) return invalid("cert and key must be given together");
  const bool has_tls = settings.contains("cacert") || settings.contains("cert");
  if (settings.contains("server-name") && !has_tls) return invalid("server-name requires cacert");

  ClientOptions options;
  options.endpoints.clear();
  std::istringstream endpoints(settings["endpoints"]);
  for (std::string item; std::getline(endpoints, item, ',');) {
    const std::string& endpoint = options.endpoints.emplace_back(strip_blanks(item));
    if (const auto address = parse_address(endpoint); !address)
      return invalid("invalid endpoint '" + endpoint + "': expected HOST:PORT: " + address.error().context);
  }
  // The client reads the files again later, when the working directory may be another.
  const std::filesystem::path absolute = std::filesystem::absolute(path, error), directory = absolute.parent_path();
  if (error) return fail(Errc::io_error, "cannot find the directory of " + path + ": " + error.message());
  if (std::filesystem::is_regular_file(absolute, error)) options.endpoints_file = absolute.string();  // a pipe would block
  // A unit's file names the others as systemd passes them on, with "tls_" in front. The originals have no such prefix.
  const auto file = [&](const char* name) {
    const std::string& value = settings[name];
    const bool is_original = value.starts_with("tls_") && !std::filesystem::exists(directory / value, error) &&
                             std::filesystem::exists(directory / value.substr(4), error);
    return value.empty() ? "" : (directory / value.substr(is_original ? 4 : 0)).string();
  };
  if (has_tls) options.tls = TlsOptions{file("cacert"), file("cert"), file("key"), settings["server-name"]};
  options.user = settings["user"];
  options.password_file = file("password-file");
  return options;
}

Result<void> complete_from_connection_file(ClientOptions& options, const std::string& path) {
  const auto file = read_connection_file(path);
  if (!file) return fail(file.error());
  if (options.endpoints.empty()) {
    options.endpoints = file->endpoints;
    options.endpoints_file = file->endpoints_file;
  }
  const TlsOptions file_tls = file->tls.value_or(TlsOptions{});
  TlsOptions tls = options.tls.value_or(TlsOptions{});
  if (tls.ca_file.empty()) tls.ca_file = file_tls.ca_file;
  if (tls.server_name.empty()) tls.server_name = file_tls.server_name;
  if ((tls.cert_file + tls.key_file + options.user + options.password + options.password_file).empty()) {
    tls.cert_file = file_tls.cert_file;
    tls.key_file = file_tls.key_file;
    options.user = file->user;
    options.password_file = file->password_file;
  }
  if (options.tls || file->tls) options.tls = std::move(tls);
  return {};
}

}  // namespace conclave
