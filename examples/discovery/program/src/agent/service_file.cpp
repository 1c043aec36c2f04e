#include "service_file.hpp"

#include <sstream>

#include "conclave/base/address.hpp"
#include "conclave/base/text.hpp"
#include "conclave/recipes_core/item_record.hpp"
#include "conclave/recipes_core/names.hpp"
#include "connection.hpp"
#include "toml_fields.hpp"

namespace conclave::discovery {
namespace {

constexpr std::uint64_t port_max = 65'535;
constexpr std::uint64_t weight_max = 1'000'000;
constexpr std::uint64_t results_max = 1000;
constexpr double seconds_min = 0.01, seconds_max = 86'400;

/// HOST:PORT, or HOST alone if there is a usual port. Port 0: it is neither.
TcpCheck server_from(std::string text, std::uint16_t usual_port) {
  const auto colon = text.rfind(':');
  const bool has_port = colon != std::string::npos && text.find(']', colon) == std::string::npos;
  if (!has_port && usual_port != 0) text += ":" + std::to_string(usual_port);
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
  if (check.server.port == 0 || !is_clean) fields.complain("http", "it is no http://HOST:PORT/PATH; for https use a command");
  check.status = fields.whole("status", 0, 100, 599);
  check.body = fields.text("body");
  return check;
}

std::string read_check(const toml::table& table, std::size_t number, Check& check) {
  TomlFields fields(table, "check " + std::to_string(number) + ", ");
  const int kinds = int{fields.has("tcp")} + int{fields.has("http")} + int{fields.has("command")} + int{fields.has("heartbeat")};
  if (kinds != 1) fields.complain("tcp, http, command, heartbeat", "a check has exactly one of these");
  if (fields.has("tcp")) {
    const TcpCheck server = server_from(fields.text("tcp"), 0);
    if (server.port == 0) fields.complain("tcp", "it is no HOST:PORT");
    check.what = server;
  } else if (fields.has("http")) {
    check.what = http_check(fields);
  } else if (fields.has("command")) {
    check.what = CommandCheck{fields.texts("command")};
    if (std::get<CommandCheck>(check.what).words.empty()) fields.complain("command", "it is empty");
  } else if (fields.has("heartbeat")) {
    const std::string file = fields.text("heartbeat");
    check.what = HeartbeatCheck{file, milliseconds_of(fields.number("within", 30, seconds_min, seconds_max))};
    if (!file.starts_with('/')) fields.complain("heartbeat", "it is no whole path of a file");
  }
  check.interval = milliseconds_of(fields.number("interval", 5, seconds_min, seconds_max));
  check.timeout = milliseconds_of(fields.number("timeout", 2, seconds_min, seconds_max));
  check.thresholds.failures = fields.whole("failures", 2, 1, results_max);
  check.thresholds.successes = fields.whole("successes", 1, 1, results_max);
  return fields.wrong();
}

Result<ServiceFile> read(const toml::table& table, const FileDefaults& defaults) {
  TomlFields fields(table, "");
  ServiceFile file;
  file.service = fields.text("name");
  if (!fields.has("name")) fields.complain("name", "it is missing");
  if (const auto good = recipes::core::check_name(file.service); !good) fields.complain("name", good.error().context);
  auto& instance = file.instance;
  instance.id = fields.text("id", defaults.id);
  if (const auto good = recipes::core::check_item_id(instance.id); !good) fields.complain("id", good.error().context);
  instance.address = fields.text("address", defaults.address);
  if (instance.address.empty()) fields.complain("address", "it is missing, and the agent has no --address");
  instance.port = static_cast<std::uint16_t>(fields.whole("port", 0, 1, port_max));
  if (!fields.has("port")) fields.complain("port", "it is missing");
  instance.weight = fields.whole("weight", 1, 0, weight_max);
  instance.version = fields.text("version");
  instance.tags = fields.texts("tags");
  file.drain = fields.truth("drain", false);
  if (const toml::table* const meta = fields.table("meta")) {
    TomlFields values(*meta, "meta.");
    for (const auto& [key, node] : *meta) instance.meta.emplace(key.str(), values.text(std::string(key.str())));
    if (!values.wrong().empty()) return fail(Errc::invalid_argument, values.wrong());
  }
  if (const toml::array* const checks = fields.array("check")) {
    for (const toml::node& node : *checks) {
      const toml::table* const one = node.as_table();
      if (one == nullptr) return fail(Errc::invalid_argument, "check: each is a table, [[check]]");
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
