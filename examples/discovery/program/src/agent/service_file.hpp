#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "conclave/base/result.hpp"
#include "conclave/discovery_core/check_state.hpp"
#include "conclave/recipes/service.hpp"

/// What an administrator says of a service on this machine, in a file of TOML.
namespace conclave::discovery {

/// The port can be connected to.
struct TcpCheck {
  std::string host;
  std::uint16_t port = 0;
  bool operator==(const TcpCheck&) const = default;
};
/// A GET is answered as it should be.
struct HttpCheck {
  TcpCheck server;
  std::string authority;  ///< as in the URL
  std::string path;
  std::uint64_t status = 0;  ///< 0: any from 200 to 299
  std::string body;          ///< a text that must occur in it
  bool operator==(const HttpCheck&) const = default;
};
/// It ends with 0.
struct CommandCheck {
  std::vector<std::string> words;
  bool operator==(const CommandCheck&) const = default;
};
/// The service touches a file at least so often.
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
  std::vector<Check> checks;
  bool operator==(const ServiceFile&) const = default;
};

/// What a file need not say.
struct FileDefaults {
  std::string id;       ///< the same again after a restart
  std::string address;  ///< may be empty: then it must say it
};

/// Errors name the key. Keys that are not known are errors, for they are misspelt ones.
[[nodiscard]] Result<ServiceFile> service_file_from(std::string_view text, const FileDefaults& defaults);

/// In few words, for people: "tcp 127.0.0.1:80".
[[nodiscard]] std::string describe(const Check& check);

}  // namespace conclave::discovery
