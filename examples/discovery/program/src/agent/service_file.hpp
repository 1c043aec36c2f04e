#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/discovery_core/check_state.hpp"
#include "conclave/discovery_core/minimum.hpp"
#include "conclave/recipes/service.hpp"

/// The TOML file that describes a service on this machine.
namespace conclave::discovery {

/// Passes if the port accepts a connection.
struct TcpCheck {
  std::string host;
  std::uint16_t port = 0;
  bool operator==(const TcpCheck&) const = default;
};
/// Passes if a GET request gets the expected response.
struct HttpCheck {
  std::string url;
  std::uint64_t status = 0;  ///< 0: any from 200 to 299
  std::string body;          ///< text that the response body must contain
  std::map<std::string, std::string> headers;
  bool follow_redirects = true;
  std::string ca_file;  ///< empty: the system's trust store
  std::string cert_file;
  std::string key_file;
  std::string server_name;  ///< replaces the URL's host in the request and in TLS, but not for the connection
  bool verify = true;       ///< false: any certificate is accepted
  bool operator==(const HttpCheck&) const = default;
};
/// Passes if the command exits with 0.
struct CommandCheck {
  std::vector<std::string> words;
  bool operator==(const CommandCheck&) const = default;
};
/// Passes if the file was modified recently.
struct HeartbeatCheck {
  std::string file;
  std::chrono::milliseconds within{};
  bool operator==(const HeartbeatCheck&) const = default;
};

struct Check {
  std::variant<TcpCheck, HttpCheck, CommandCheck, HeartbeatCheck> what;
  std::chrono::milliseconds interval{5000};
  std::chrono::milliseconds timeout{2000};
  Thresholds thresholds{};
  bool operator==(const Check&) const = default;
};

struct ServiceFile {
  std::string service;
  recipes::ServiceInstance instance;
  bool drain = false;
  std::optional<Minimum> min_available;
  std::vector<Check> checks;
  std::vector<std::string> warnings;  ///< what is registered but will not work everywhere
  bool operator==(const ServiceFile&) const = default;
};

/// Values for keys that a file omits.
struct FileDefaults {
  std::string id;       ///< stable across restarts
  std::string address;  ///< if empty, the file must set an address
};

/// Errors name the key. An unknown key is an error, because it is probably misspelt.
[[nodiscard]] Result<ServiceFile> service_file_from(std::string_view text, const FileDefaults& defaults);

/// The IP address or host name at which clients reach a service, without the brackets of "[::1]". The error says why the text is
/// neither.
[[nodiscard]] Result<std::string> service_address(std::string text);

/// A short description, such as "tcp 127.0.0.1:80".
[[nodiscard]] std::string describe(const Check& check);

}  // namespace conclave::discovery
