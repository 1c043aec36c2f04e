#include "conclave/program/connection.hpp"

#include <algorithm>
#include <cstdio>
#include <vector>

#include "conclave/base/address.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/command_line/parse.hpp"
#include "conclave/connection_file.hpp"

namespace conclave::program {
namespace {

using Names = std::vector<std::string>;

/// The names that are still free, in CLI11's form. `preferred` comes first, because the help lists the first name.
std::string free_names(const CLI::App& app, Names names, const std::string& preferred = {}) {
  std::erase(names, preferred);
  if (!preferred.empty()) names.insert(names.begin(), preferred);
  for (std::string& name : names) name.insert(0, "--");
  std::erase_if(names, [&](const std::string& name) { return app.get_option_no_throw(name) != nullptr; });
  return CLI::detail::join(names, ",");
}

Result<std::string> address_of(const std::string& endpoint) {
  const auto invalid = [&](const std::string& why) {
    return fail(Errc::invalid_argument, "--endpoints: invalid endpoint '" + endpoint + "': " + why);
  };
  if (endpoint.starts_with("unix://") || endpoint.starts_with("unixs://")) return "unix" + endpoint.substr(endpoint.find(':'));
  std::string address = endpoint;
  if (const std::size_t scheme = address.find("://"); scheme != std::string::npos) {
    if (!address.starts_with("http://") && !address.starts_with("https://")) return invalid("expected HOST:PORT or an http(s) URL");
    address.erase(0, scheme + 3);
    address.erase(address.find_last_not_of('/') + 1);
  }
  if (address.find('/') != std::string::npos) return invalid("expected HOST:PORT without a path");
  if (address.find('@') != std::string::npos) return invalid("pass the user with --user");
  if (const auto parsed = parse_address(address); !parsed) return invalid("expected HOST:PORT: " + parsed.error().context);
  return address;
}

/// Fills in what no flag or variable has set. A login is taken whole or not at all, so that one user's password is never sent under
/// another's name.
void apply_connection_file(const std::string& path, bool has_endpoints, ConnectionFlags& flags) {
  const auto file = read_connection_file(path);
  if (!file) throw CLI::ValidationError("--connection", file.error().context);
  const TlsOptions tls = file->tls.value_or(TlsOptions{});
  if (!has_endpoints) {
    flags.endpoints = CLI::detail::join(file->endpoints, ",");
    flags.endpoints_file = file->endpoints_file;
  }
  if (flags.ca_file.empty()) flags.ca_file = tls.ca_file;
  if (flags.server_name.empty()) flags.server_name = tls.server_name;
  if (!(flags.cert_file + flags.key_file + flags.user + flags.password_file).empty()) return;
  flags.cert_file = tls.cert_file;
  flags.key_file = tls.key_file;
  flags.user = file->user;
  flags.password_file = file->password_file;
}

}  // namespace

void add_connection_flags(CLI::App& app, ConnectionFlags& flags, const ConnectionStyle& style) {
  const auto finish = [&](CLI::Option* option, const std::string& shared_name) {
    Names variables;
    if (!style.variable_prefix.empty())
      for (const std::string& name : option->get_lnames())
        variables.push_back(command_line::variable_name(style.variable_prefix, name));
    variables.push_back(command_line::variable_name("CONCLAVE_", shared_name));
    command_line::hide_aliases(command_line::set_variables(option, variables))->group("Connection");
  };
  const auto add_text = [&](const Names& names, std::string& value, const char* type, const char* help) {
    const std::string preferred = style.file_names && names.size() > 1 ? names[1] : "";
    finish(app.add_option(free_names(app, names, preferred), value, help)->type_name(type)->take_last(), names.front());
  };
  const auto join = [&flags](const Names& values) { flags.endpoints = CLI::detail::join(values, ","); };
  CLI::Option* const endpoints =
      app.add_option_function<Names>(free_names(app, {"endpoints", "endpoint"}), join, "Client addresses of cluster members");
  endpoints->type_name("HOST:PORT,...")->default_str(flags.endpoints)->expected(1)->take_all()->allow_extra_args(false);
  finish(endpoints, "endpoints");
  const std::string timeout_names = free_names(app, {"timeout"}, style.timeout_name);
  finish(command_line::add_duration(app, timeout_names, flags.timeout, "Request timeout, such as 500ms, 5s or 1m")->take_last(),
         "timeout");
  add_text({"cacert", "ca-file", "etcd-cafile"}, flags.ca_file, "FILE", "CA certificate (PEM) to verify the members; enables TLS");
  add_text({"cert", "cert-file", "etcd-certfile"}, flags.cert_file, "FILE", "Client certificate (PEM) for TLS authentication");
  add_text({"key", "key-file", "etcd-keyfile"}, flags.key_file, "FILE", "Private key (PEM) of the client certificate");
  add_text({"server-name"}, flags.server_name, "NAME",
           "Name to verify in the members' certificates instead of the endpoint's host");
  add_text({"user"}, flags.user, "NAME", "User name for authentication");
  add_text({"password-file"}, flags.password_file, "FILE", "File that contains the user's password");
  if (style.with_zone && app.get_option_no_throw("--zone") == nullptr)
    add_text({"zone"}, flags.zone, "NAME", "Prefer the members of this zone for reads and watches");
  // CLI11 runs the options' callbacks in this order, so the others have their values by now.
  const auto apply = [&flags, endpoints](const std::string& path) { apply_connection_file(path, endpoints->count() > 0, flags); };
  const char* const help = "Connection file from `conclavectl setup`, for the addresses, CA and login that no other option sets";
  finish(app.add_option_function<std::string>("--connection", apply, help)->type_name("FILE")->take_last(), "connection");
}

Result<ClientOptions> client_options(const ConnectionFlags& flags, std::string name) {
  ClientOptions options;
  options.endpoints.clear();
  bool has_http = false, has_https = false;
  for (const std::string& endpoint : CLI::detail::split(flags.endpoints, ',')) {
    if (endpoint.empty()) continue;
    auto address = address_of(endpoint);
    if (!address) return fail(address.error());
    options.endpoints.push_back(std::move(*address));
    has_http = has_http || endpoint.starts_with("http://");
    has_https = has_https || endpoint.starts_with("https://") || endpoint.starts_with("unixs://");
  }
  if (options.endpoints.empty()) return fail(Errc::invalid_argument, "--endpoints: no endpoint given; expected HOST:PORT,...");
  if (has_http && has_https) return fail(Errc::invalid_argument, "--endpoints: cannot mix http and https endpoints");
  if (flags.cert_file.empty() != flags.key_file.empty())
    return fail(Errc::invalid_argument, "the client certificate (--cert) and its private key (--key) must be given together");
  if (has_https || !flags.ca_file.empty() || !flags.cert_file.empty())
    options.tls = TlsOptions{flags.ca_file, flags.cert_file, flags.key_file, flags.server_name};
  if (!flags.zone.empty() && !is_name(flags.zone))
    return fail(Errc::invalid_argument, "--zone: invalid zone '" + flags.zone + "': use 1 to 64 letters, digits, '-', '_' or '.'");
  options.endpoints_file = flags.endpoints_file;
  options.zone = flags.zone;
  options.request_timeout = flags.timeout;
  options.connect_timeout = std::min(options.connect_timeout, flags.timeout);
  options.name = std::move(name);
  options.user = flags.user;
  options.password_file = flags.password_file;
  return options;
}

Result<Client> open_client(const ConnectionFlags& flags, std::string name) {
  auto options = client_options(flags, std::move(name));
  if (!options) return fail(options.error());
  return Client::open(std::move(*options));
}

void print_error(std::string_view program, std::string_view text) {
  std::string line = std::string(program) + ": " + std::string(text);
  std::ranges::replace_if(line, [](unsigned char c) { return c < 0x20 || c == 0x7f; }, '?');
  std::fprintf(stderr, "%s\n", line.c_str());
}

void report(std::string_view program, const Error& error, std::string_view unknown) {
  const bool is_anonymous = error.code == Errc::unauthenticated && error.context.ends_with("user name is empty");
  // A member with TLS closes a connection that begins in the clear.
  const bool is_reset = error.code == Errc::not_sent && error.context.ends_with("Connection reset by peer");
  const char* const remedy = is_anonymous ? "; pass --user to authenticate "
                             : is_reset   ? "; if the members use TLS, pass --cacert "
                                          : " ";
  print_error(program, error.message() + remedy + std::string(error.certainty() == Certainty::definite ? "(definite)" : unknown));
}

}  // namespace conclave::program
