#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <string>
#include <string_view>

#include "conclave/client.hpp"

/// The flags, the client and the error messages of every program that connects to a cluster.
///
///     program::ConnectionFlags connection{.timeout = 10s};  // the program's own defaults
///     program::add_connection_flags(app, connection, {.variable_prefix = "CONCLAVECTL_"});
///     command_line::parse(app, argc, argv);
///     auto client = program::open_client(connection, "conclavectl");
///     if (!client) return program::report("conclavectl", client.error()), exit_code_of(client.error());
namespace conclave::program {

struct ConnectionFlags {
  std::string endpoints = "127.0.0.1:7400";  ///< comma-separated, as given
  std::chrono::milliseconds timeout{5000};   ///< of a request
  std::string ca_file{};
  std::string cert_file{};
  std::string key_file{};
  std::string server_name{};
  std::string user{};
  std::string password_file{};
  std::string zone{};
  std::string endpoints_file{};  ///< the connection file, if `endpoints` are its own
};

struct ConnectionStyle {
  std::string variable_prefix{};  ///< such as "CONCLAVECTL_": these variables win over the CONCLAVE_* ones
  bool file_names = false;        ///< the help lists --ca-file, --cert-file and --key-file, and not --cacert, --cert and --key
  std::string timeout_name{};     ///< such as "store-timeout": the program's own name for --timeout, which stays valid
  bool with_zone = true;          ///< false: the program has a --zone of its own, and prefers no zone
};

/// Adds these options to the help group "Connection". Each reads CONCLAVE_ and its first name in capitals, and `variable_prefix`
/// and any of its names. The last value wins, except that --endpoints accumulates. A name that `app` already has keeps its meaning.
///
///     --endpoints, --endpoint                --timeout (a bare number is seconds)
///     --cacert, --ca-file, --etcd-cafile     --server-name
///     --cert, --cert-file, --etcd-certfile   --user
///     --key, --key-file, --etcd-keyfile      --password-file
///     --zone
void add_connection_flags(CLI::App& app, ConnectionFlags& flags, const ConnectionStyle& style = {});

/// Checks the flags without connecting. An endpoint is HOST:PORT, http(s)://HOST:PORT or unix(s)://PATH. An https endpoint, a CA
/// file or a client certificate turns TLS on. `name` appears beside the session. Errors: invalid_argument, naming the flag.
[[nodiscard]] Result<ClientOptions> client_options(const ConnectionFlags& flags, std::string name);
[[nodiscard]] Result<Client> open_client(const ConnectionFlags& flags, std::string name);

/// Prints "PROGRAM: TEXT" as one line on standard error, with '?' for control characters. Any thread may call it.
void print_error(std::string_view program, std::string_view text);
/// Prints the error in the same way, followed by "(definite)" if the request had no effect and by `unknown` if it may have had one.
void report(std::string_view program, const Error& error, std::string_view unknown = "(unknown outcome)");

}  // namespace conclave::program
