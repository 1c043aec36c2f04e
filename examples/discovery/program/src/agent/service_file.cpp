#include "service_file.hpp"

#include <absl/strings/ascii.h>
#include <toml++/toml.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "conclave/base/address.hpp"
#include "conclave/base/text.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/discovery_core/dns_names.hpp"
#include "conclave/recipes_core/item_record.hpp"
#include "conclave/recipes_core/names.hpp"
#include "http_checker.hpp"
#include "records.hpp"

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
  std::optional<Minimum> minimum(const std::string& key);
  std::vector<std::string> texts(const std::string& key);
  const toml::table* table(const std::string& key);
  const toml::array* array(const std::string& key);
  /// A table of strings.
  std::map<std::string, std::string> text_table(const std::string& key);
  /// The tables [[key]], or the one table [key].
  std::vector<const toml::table*> tables(const std::string& key);

  void reject(const std::string& key, const std::string& what);
  /// Rejects the table for a key that it lacks. wrong() then also names a key that was never read, which is probably a typo.
  void reject_missing(const std::string& key, const std::string& what);
  void ignore(const std::string& key) { read_.insert(key); }
  /// The first error, or else the first key that was never read; empty if there is neither.
  [[nodiscard]] std::string wrong() const;

 private:
  const toml::node* read(const std::string& key);
  const toml::table& table_;
  std::string where_;
  std::set<std::string> read_;
  std::string error_;
  bool lacks_key_ = false;
};

const toml::node* TomlFields::read(const std::string& key) {
  read_.insert(key);
  return table_.get(key);
}

void TomlFields::reject(const std::string& key, const std::string& what) {
  if (error_.empty()) error_ = where_ + key + ": " + what;
}

void TomlFields::reject_missing(const std::string& key, const std::string& what) {
  if (error_.empty()) lacks_key_ = true;
  reject(key, what);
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
  reject(key, "must be an integer from " + std::to_string(least) + " to " + std::to_string(most) +
                  (node->is_string() ? ", without quotes" : ""));
  return otherwise;
}

milliseconds TomlFields::duration(const std::string& key, milliseconds otherwise) {
  const toml::node* const node = read(key);
  if (node == nullptr) return otherwise;
  const std::string text = node->is_number() ? std::to_string(node->value_or(0.0)) : node->value_or(std::string());
  const auto span = command_line::parse_duration_in(text, seconds(1));
  if (span && *span >= milliseconds(10) && *span <= std::chrono::hours(24)) return *span;
  reject(key, "must be a duration from 10ms to 24h, such as 5 (seconds), \"500ms\" or \"1m30s\"");
  return otherwise;
}

bool TomlFields::boolean(const std::string& key, bool otherwise) {
  const toml::node* const node = read(key);
  if (node == nullptr) return otherwise;
  if (const auto value = node->value_exact<bool>()) return *value;
  reject(key, "must be true or false");
  return otherwise;
}

std::optional<Minimum> TomlFields::minimum(const std::string& key) {
  const toml::node* const node = read(key);
  if (node == nullptr) return std::nullopt;
  const auto number = node->value_exact<std::int64_t>();
  const auto parsed = parse_minimum(number ? std::to_string(*number) : node->value_or(std::string()));
  if (!parsed) reject(key, R"(must be a number of instances, such as 2, or a whole percentage up to 100, such as "50%")");
  return parsed;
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
  if (node != nullptr && !node->is_array()) reject(key, R"(must be a list, such as ["a", "b"])");
  return node == nullptr ? nullptr : node->as_array();
}

std::map<std::string, std::string> TomlFields::text_table(const std::string& key) {
  std::map<std::string, std::string> texts;
  const toml::table* const values = table(key);
  if (values == nullptr) return texts;
  for (const auto& [name, node] : *values) {
    if (auto value = node.value_exact<std::string>())
      texts.emplace(name.str(), *value);
    else
      reject(key + "." + std::string(name.str()), "must be a string");
  }
  return texts;
}

std::vector<const toml::table*> TomlFields::tables(const std::string& key) {
  const toml::node* const node = read(key);
  if (node == nullptr) return {};
  if (node->is_table()) return {node->as_table()};
  std::vector<const toml::table*> tables;
  if (const toml::array* const list = node->as_array())
    for (const toml::node& one : *list) tables.push_back(one.as_table());
  if (node->is_array() && std::ranges::find(tables, nullptr) == tables.end()) return tables;
  reject(key, "must be written as [[" + key + "]] tables");
  return {};
}

std::string TomlFields::wrong() const {
  if (!error_.empty() && !lacks_key_) return error_;
  for (const auto& [key, node] : table_) {
    const std::string name(key.str());
    if (!read_.contains(name)) return lacks_key_ ? error_ + "; unknown key: " + name : where_ + name + ": unknown key";
  }
  return error_;
}

constexpr std::uint64_t port_max = 65'535;
constexpr std::uint64_t weight_max = 1'000'000;
constexpr std::uint64_t results_max = 1000;

bool is_header_name(const std::string& name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || std::string_view("!#$%&'*+-.^_`|~").contains(c);
  });
}

void read_headers(TomlFields& fields, HttpCheck& check) {
  check.headers = fields.text_table("headers");
  for (const auto& [name, value] : check.headers) {
    if (!is_header_name(name)) fields.reject("headers", "'" + name + "' is not the name of a header");
    if (std::ranges::any_of(value, [](char c) { return c != '\t' && absl::ascii_iscntrl(static_cast<unsigned char>(c)); }))
      fields.reject("headers." + name, "must not contain line breaks or other control characters");
  }
}

void read_tls(TomlFields& fields, HttpCheck& check) {
  check.ca_file = fields.text("cacert");
  check.cert_file = fields.text("cert");
  check.key_file = fields.text("key");
  check.verify = fields.boolean("verify", true);
  check.server_name = fields.text("server_name");
  if (fields.has("key") && !fields.has("cert")) fields.reject("key", "needs cert");
  if (fields.has("cacert") && !check.verify) fields.reject("cacert", "has no effect with verify = false");
  if (fields.has("server_name") && (dns_address_problem(check.server_name) || check.server_name.contains(':')))
    fields.reject("server_name", "must be a host name");
}

HttpCheck http_check(TomlFields& fields) {
  HttpCheck check;
  check.url = fields.text("http");
  if (const auto url = public_url(check.url); !url)
    fields.reject("http", "must be http://HOST:PORT/PATH or https://HOST:PORT/PATH: " + url.error().context);
  check.status = fields.whole("status", 0, 100, 599);
  check.body = fields.text("body");
  check.follow_redirects = fields.boolean("follow_redirects", check.status / 100 != 3);
  read_headers(fields, check);
  read_tls(fields, check);
  return check;
}

std::string read_check(const toml::table& table, std::size_t number, Check& check) {
  TomlFields fields(table, "check " + std::to_string(number) + ", ");
  const int kinds = int{fields.has("tcp")} + int{fields.has("http")} + int{fields.has("command")} + int{fields.has("heartbeat")};
  if (kinds != 1) {
    fields.reject_missing("tcp, http, command, heartbeat", "a check needs exactly one of these keys");
    for (const char* const key : {"tcp", "http", "command", "heartbeat", "status", "body", "headers", "follow_redirects", "cacert",
                                  "cert", "key", "verify", "server_name", "within"})
      fields.ignore(key);
  }
  if (fields.has("tcp")) {
    if (const auto server = parse_address(fields.text("tcp")))
      check.what = TcpCheck{server->host, server->port};
    else
      fields.reject("tcp", "must be HOST:PORT");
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

void drop_reserved_fields(ServiceFile& file) {
  for (const char* const field : {checks_field, failing_field, failed_field, never_passed_field})
    if (file.instance.meta.erase(field) > 0)
      file.warnings.push_back(std::string("meta.") + field + ": ignored, because the agent writes this field itself");
}

/// Such a service is registered all the same: templates and programs can use it.
void warn_of_dns_names(ServiceFile& file) {
  const auto warn = [&file](const char* key, const std::string& name, const std::optional<std::string>& problem) {
    if (problem) file.warnings.push_back(std::string(key) + ": DNS cannot serve '" + name + "': " + *problem);
  };
  warn("name", file.service, dns_name_problem(file.service));
  if (dns_name_problem(file.service)) return;
  const std::string rest = file.service + ".service.conclave";
  for (const std::string& tag : file.instance.tags) warn("tags", tag, dns_name_problem(tag, rest));
  if (const auto dc = file.instance.meta.find("dc"); dc != file.instance.meta.end())
    warn("meta.dc", dc->second, dns_name_problem(dc->second, rest));
}

Result<ServiceFile> read(const toml::table& table, const FileDefaults& defaults) {
  TomlFields fields(table, "");
  ServiceFile file;
  file.service = fields.text("name");
  if (!fields.has("name")) fields.reject_missing("name", "is required");
  if (const auto good = recipes::core::check_name(file.service); !good) fields.reject("name", good.error().context);
  auto& instance = file.instance;
  instance.id = fields.text("id", defaults.id);
  if (const auto good = recipes::core::check_item_id(instance.id); !good) fields.reject("id", good.error().context);
  instance.address = fields.text("address", defaults.address);
  if (instance.address.empty()) fields.reject_missing("address", "is required unless the agent runs with --address");
  if (auto address = service_address(instance.address))
    instance.address = std::move(*address);
  else
    fields.reject("address", address.error().context);
  instance.port = static_cast<std::uint16_t>(fields.whole("port", 0, 1, port_max));
  if (!fields.has("port")) fields.reject_missing("port", "is required");
  instance.weight = fields.whole("weight", 1, 0, weight_max);
  instance.version = fields.text("version");
  instance.tags = fields.texts("tags");
  file.drain = fields.boolean("drain", false);
  file.min_available = fields.minimum("min_available");
  instance.meta = fields.text_table("meta");
  drop_reserved_fields(file);
  warn_of_dns_names(file);
  for (const toml::table* const one : fields.tables("check")) {
    Check& check = file.checks.emplace_back();
    const std::string wrong = read_check(*one, file.checks.size(), check);
    if (!wrong.empty()) return fail(Errc::invalid_argument, wrong);
  }
  if (const std::string wrong = fields.wrong(); !wrong.empty()) return fail(Errc::invalid_argument, wrong);
  return file;
}

struct Describe {
  std::string operator()(const TcpCheck& check) const { return "tcp " + check.host + ":" + std::to_string(check.port); }
  std::string operator()(const HttpCheck& check) const { return public_url(check.url).value_or("http"); }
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

Result<std::string> service_address(std::string text) {
  if (text.starts_with('[') && text.ends_with(']') && text.contains(':')) text = text.substr(1, text.size() - 2);
  if (const auto problem = dns_address_problem(text))
    return fail(Errc::invalid_argument, "'" + text + "' must be the IP address or host name that clients connect to: " + *problem);
  return text;
}

std::string describe(const Check& check) { return std::visit(Describe(), check.what); }

}  // namespace conclave::discovery
