#pragma once

#include <asio/io_context.hpp>
#include <asio/local/stream_protocol.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/base/result.hpp"

/// The Unix socket at which a daemon serves `reload` and the reboot step, which thus need no access to the cluster. A connection
/// carries one request, which is one line. The response is '+' and a result, or '-' and an error, and ends with a zero byte.
namespace conclave::discovery {

inline constexpr const char* reload_request = "reload";
inline constexpr const char* status_request = "status";
/// The result of these two says whether the services can spare the machine, as refusal_json(). For a drain of one service,
/// a space and its name follow.
inline constexpr std::string_view gate_request = "gate json";
inline constexpr std::string_view claim_request = "claim json";
/// Followed by a machine's name. The result says what was done.
inline constexpr std::string_view forget_request = "forget ";

/// The value of CONCLAVE_DISCOVERY_STATE_DIR; empty if it is not set. A daemon without this directory has no socket.
[[nodiscard]] std::filesystem::path state_directory();
/// `role` is "agent" or "render".
[[nodiscard]] std::filesystem::path control_socket_path(const std::filesystem::path& directory, const std::string& role);

/// Lives on the io_context's thread, and must not be destroyed while that runs. Only the daemon's user and root can connect.
class ControlServer {
 public:
  using Respond = std::function<void(const Result<std::string>&)>;
  /// Calls `respond` once, now or later.
  using Handler = std::function<void(const std::string& request, const Respond& respond)>;

  /// Listens in state_directory(); null if there is none. Fails if another process listens there.
  [[nodiscard]] static Result<std::unique_ptr<ControlServer>> open(asio::io_context& io, const std::string& role, Handler handler);

 private:
  ControlServer(asio::io_context& io, Handler handler) : acceptor_(io), retry_timer_(io), handler_(std::move(handler)) {}
  void accept();

  asio::local::stream_protocol::acceptor acceptor_;
  asio::steady_timer retry_timer_;
  Handler handler_;
};

/// Sends a request and waits for its result. Nothing if no process listens at `path`.
[[nodiscard]] Result<std::optional<std::string>> control_call(const std::filesystem::path& path, const std::string& request,
                                                              std::chrono::milliseconds timeout);

}  // namespace conclave::discovery
