#include "service_file.hpp"

#include <toml++/toml.h>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "conclave/base/address.hpp"
#include "conclave/base/text.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/recipes_core/item_record.hpp"
#include "conclave/recipes_core/names.hpp"

namespace conclave::discovery {
namespace {

/// Reads a TOML table key by key. After an error it returns defaults and keeps the first error with the name of its key.
class TomlFields {
 public:
  TomlFields(const toml::table& table, std::string where) : table_(table), where_(std::move(where)) {}

  [[nodiscard]] bool has(const std::string& key) const { return table_.contains(key); }
  std::string text(const std::string& key, std::string otherwise = {});
  std::uint64_t whole(const std::string& key, std::uint64_t otherwise, std::uint64_t least, std::uint64_t most);
  milliseconds duration(const std::string& key, milliseconds otherwise);
  bool boolean(const std::string& key, bool otherwise);
  std::vector<std::string> texts(const std::string& key);
  const toml::table* table(const std::string& key);
  const toml::array* array(const std::string& key);

  void reject(const std::string& key, const std::string& what);
  /// The first error, or else the first key that was never read; empty if there is neither.
  [[nodiscard]] std::string wrong() const;

 private:
  const toml::node* read(const std::string& key);
  const toml::table& table_;
  std::string where_;
  std::set<std::string> read_;
  std::string error_;
};

const toml::node* TomlFields::read(const std::string& key) {
  read_.insert(key);
  return table_.get(key);
}

void TomlFields::reject(const std::string& key, const std::string& what) {
  if (error_.empty()) error_ = where_ + key + ": " + what;
}

std::string TomlFields::text(const std::string& key, std::string otherwise) {
  const toml::node* const node = read(key);
  if (node == nullptr) return otherwise;
  if (auto value = node->value_exact<std::string>()) return *value;
  reject(key, "must be a string");
  return otherwise;
}

std::uint64_t TomlFields::whole(const std::string& key, std::uint64_t otherwise, std::uint64_t least, std::uint64_t most) {
  const toml::node* const node = read(key);
  if (node == nullptr) return otherwise;
  const auto value = node->value_exact<std::int64_t>();
  if (value && *value >= 0 && static_cast<std::uint64_t>(*value) >= least && static_cast<std::uint64_t>(*value) <= most)
    return static_cast<std::uint64_t>(*value);
  reject(key, "must be an integer from " + std::to_string(least) + " to " + std::to_string(most));
  return otherwise;
}

milliseconds TomlFields::duration(const std::string& key, milliseconds otherwise) {
  const toml::node* const node = read(key);
  if (node == nullptr) return otherwise;
  const std::string text = node->is_number() ? std::to_string(node->value_or(0.0)) : node->value_or(std::string());
  const auto span = command_line::parse_duration_in(text, seconds(1));
  if (span && *span >= milliseconds(10) && *span <= std::chrono::hours(24)) return *span;
  reject(key, "must be a duration from 10ms to 24h, such as 5 (seconds) or \"500ms\"");
  return otherwise;
}

bool TomlFields::boolean(const std::string& key, bool otherwise) {
  const toml::node* const node = read(key);
  if (node == nullptr) return otherwise;
  if (const auto value = node->value_exact<bool>()) return *value;
  reject(key, "must be true or false");
  return otherwise;
}

std::vector<std::string> TomlFields::texts(const std::string& key) {
  std::vector<std::string> texts;
  const toml::array* const list = array(key);
  if (list == nullptr) return texts;
  for (const toml::node& node : *list) {
    if (auto value = node.value_exact<std::string>())
      texts.push_back(*value);
    else
      reject(key, "must be a list of strings");
  }
  return texts;
}

const toml::table* TomlFields::table(const std::string& key) {
  const toml::node* const node = read(key);
  if (node != nullptr && !node->is_table()) reject(key, "must be a table");
  return node == nullptr ? nullptr : node->as_table();
}

const toml::array* TomlFields::array(const std::string& key) {
  const toml::node* const node = read(key);
  if (node != nullptr && !node->is_array()) reject(key, "must be a list");
  return node == nullptr ? nullptr : node->as_array();
}

std::string TomlFields::wrong() const {
  if (!error_.empty()) return error_;
  for (const auto& [key, node] : table_)
    if (!read_.contains(std::string(key.str()))) return where_ + std::string(key.str()) + ": unknown key";
  return {};
}

constexpr std::uint64_t port_max = 65'535;
constexpr std::uint64_t weight_max = 1'000'000;
constexpr std::uint64_t results_max = 1000;

/// Parses HOST:PORT, or HOST alone if there is a default port. Returns port 0 if the text is invalid.
TcpCheck server_from(std::string text, std::uint16_t default_port) {
  const auto colon = text.rfind(':');
  const bool has_port = colon != std::string::npos && text.find(']', colon) == std::string::npos;
  if (!has_port && default_port != 0) text += ":" + std::to_string(default_port);
  const auto server = parse_address(text);
  return server ? TcpCheck{server->host, server->port} : TcpCheck{};
}

HttpCheck http_check(TomlFields& fields) {
  HttpCheck check;
  const std::string url = fields.text("http");
  const std::string scheme = "http://";
  const std::size_t slash = std::min(url.find('/', scheme.size()), url.size());
  if (url.starts_with(scheme)) {
    check.authority = url.substr(scheme.size(), slash - scheme.size());
    check.server = server_from(check.authority, 80);
  }
  check.path = slash == url.size() ? "/" : url.substr(slash);
  const bool is_clean = url.find_first_of(" \r\n\t#") == std::string::npos;
  if (check.server.port == 0 || !is_clean) fields.reject("http", "must be http://HOST:PORT/PATH; for https use a command check");
  check.status = fields.whole("status", 0, 100, 599);
  check.body = fields.text("body");
  return check;
}

std::string read_check(const toml::table& table, std::size_t number, Check& check) {
  TomlFields fields(table, "check " + std::to_string(number) + ", ");
  const int kinds = int{fields.has("tcp")} + int{fields.has("http")} + int{fields.has("command")} + int{fields.has("heartbeat")};
  if (kinds != 1) fields.reject("tcp, http, command, heartbeat", "a check needs exactly one of these keys");
  if (fields.has("tcp")) {
    const TcpCheck server = server_from(fields.text("tcp"), 0);
    if (server.port == 0) fields.reject("tcp", "must be HOST:PORT");
    check.what = server;
  } else if (fields.has("http")) {
    check.what = http_check(fields);
  } else if (fields.has("command")) {
    check.what = CommandCheck{fields.texts("command")};
    if (std::get<CommandCheck>(check.what).words.empty()) fields.reject("command", "must not be empty");
  } else if (fields.has("heartbeat")) {
    const std::string file = fields.text("heartbeat");
    check.what = HeartbeatCheck{file, fields.duration("within", seconds(30))};
    if (!file.starts_with('/')) fields.reject("heartbeat", "must be an absolute path");
  }
  check.interval = fields.duration("interval", check.interval);
  check.timeout = fields.duration("timeout", check.timeout);
  check.thresholds.failures = fields.whole("failures", 2, 1, results_max);
  check.thresholds.successes = fields.whole("successes", 1, 1, results_max);
  return fields.wrong();
}

Result<ServiceFile> read(const toml::table& table, const FileDefaults& defaults) {
  TomlFields fields(table, "");
  ServiceFile file;
  file.service = fields.text("name");
  if (!fields.has("name")) fields.reject("name", "is required");
  if (const auto good = recipes::core::check_name(file.service); !good) fields.reject("name", good.error().context);
  auto& instance = file.instance;
  instance.id = fields.text("id", defaults.id);
  if (const auto good = recipes::core::check_item_id(instance.id); !good) fields.reject("id", good.error().context);
  instance.address = fields.text("address", defaults.address);
  if (instance.address.empty()) fields.reject("address", "is required unless the agent runs with --address");
  instance.port = static_cast<std::uint16_t>(fields.whole("port", 0, 1, port_max));
  if (!fields.has("port")) fields.reject("port", "is required");
  instance.weight = fields.whole("weight", 1, 0, weight_max);
  instance.version = fields.text("version");
  instance.tags = fields.texts("tags");
  file.drain = fields.boolean("drain", false);
  if (const toml::table* const meta = fields.table("meta")) {
    TomlFields values(*meta, "meta.");
    for (const auto& [key, node] : *meta) instance.meta.emplace(key.str(), values.text(std::string(key.str())));
    if (!values.wrong().empty()) return fail(Errc::invalid_argument, values.wrong());
  }
  if (const toml::array* const checks = fields.array("check")) {
    for (const toml::node& node : *checks) {
      const toml::table* const one = node.as_table();
      if (one == nullptr) return fail(Errc::invalid_argument, "check: must be written as [[check]] tables");
      Check& check = file.checks.emplace_back();
      const std::string wrong = read_check(*one, file.checks.size(), check);
      if (!wrong.empty()) return fail(Errc::invalid_argument, wrong);
    }
  }
  if (const std::string wrong = fields.wrong(); !wrong.empty()) return fail(Errc::invalid_argument, wrong);
  return file;
}

struct Describe {
  std::string operator()(const TcpCheck& check) const { return "tcp " + check.host + ":" + std::to_string(check.port); }
  std::string operator()(const HttpCheck& check) const { return "http://" + check.authority + check.path; }
  std::string operator()(const CommandCheck& check) const { return "command " + check.words.front(); }
  std::string operator()(const HeartbeatCheck& check) const { return "heartbeat " + check.file; }
};

}  // namespace

Result<ServiceFile> service_file_from(std::string_view text, const FileDefaults& defaults) {
  const auto decoded = decode_text(text, "line");
  if (!decoded) return fail(decoded.error());
  try {
    return read(toml::parse(*decoded), defaults);
  } catch (const toml::parse_error& error) {
    std::ostringstream what;
    what << "line " << error.source().begin.line << ": " << error.description();
    return fail(Errc::invalid_argument, what.str());
  }
}

std::string describe(const Check& check) { return std::visit(Describe(), check.what); }

}  // namespace conclave::discovery
