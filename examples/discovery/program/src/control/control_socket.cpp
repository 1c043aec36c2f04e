#include "control_socket.hpp"

#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <asio/read_until.hpp>
#include <asio/write.hpp>
#include <cerrno>

#include "conclave/command_line/parse.hpp"
#include "socket_deadline.hpp"

namespace conclave::discovery {
namespace {

using LocalProtocol = asio::local::stream_protocol;

constexpr std::size_t control_request_bytes_max = 4096;
constexpr std::size_t control_response_bytes_max = std::size_t{64} << 20U;
/// Longer than the --check and --reload commands that a request may run.
constexpr std::chrono::minutes control_connection_timeout{2};
constexpr std::chrono::milliseconds control_accept_retry{100};

Result<LocalProtocol::endpoint> control_endpoint(const std::filesystem::path& path) {
  if (path.native().size() >= sizeof(sockaddr_un::sun_path))
    return fail(Errc::invalid_argument, "CONCLAVE_DISCOVERY_STATE_DIR: " + path.string() + " is too long for a socket's path");
  return LocalProtocol::endpoint(path.native());
}

bool has_listener(asio::io_context& io, const LocalProtocol::endpoint& endpoint) {
  std::error_code error;
  LocalProtocol::socket(io).connect(endpoint, error);
  return !error;
}

struct ControlConnection {
  explicit ControlConnection(LocalProtocol::socket accepted)
      : socket(std::make_shared<LocalProtocol::socket>(std::move(accepted))), deadline(socket, control_connection_timeout) {}

  std::shared_ptr<LocalProtocol::socket> socket;
  SocketDeadline<LocalProtocol::socket> deadline;
  std::string buffer;
};

void serve_control_request(const std::shared_ptr<ControlConnection>& connection, const ControlServer::Handler& handler) {
  const auto respond = [connection, &handler](std::error_code error, std::size_t size) {
    if (error) return;
    handler(connection->buffer.substr(0, size - 1), [connection](const Result<std::string>& result) {
      connection->buffer = result ? "+" + *result : "-" + result.error().context;
      connection->buffer += '\0';
      asio::async_write(*connection->socket, asio::buffer(connection->buffer), [connection](std::error_code, std::size_t) {});
    });
  };
  asio::async_read_until(*connection->socket, asio::dynamic_buffer(connection->buffer, control_request_bytes_max), '\n', respond);
}

}  // namespace

std::filesystem::path state_directory() { return command_line::process_environment("CONCLAVE_DISCOVERY_STATE_DIR").value_or(""); }

std::filesystem::path control_socket_path(const std::filesystem::path& directory, const std::string& role) {
  return directory / (role + ".sock");
}

Result<std::unique_ptr<ControlServer>> ControlServer::open(asio::io_context& io, const std::string& role, Handler handler) {
  const std::filesystem::path directory = state_directory();
  if (directory.empty()) return std::unique_ptr<ControlServer>();
  const std::filesystem::path path = control_socket_path(directory, role);
  const auto endpoint = control_endpoint(path);
  if (!endpoint) return fail(endpoint.error());
  if (has_listener(io, *endpoint))
    return fail(Errc::already_exists,
                "another " + role + " listens at " + path.string() + "; give each its own CONCLAVE_DISCOVERY_STATE_DIR");
  std::unique_ptr<ControlServer> server(new ControlServer(io, std::move(handler)));
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  ::unlink(path.c_str());  // left by an earlier process
  if (!error) server->acceptor_.open(LocalProtocol(), error);
  if (!error) server->acceptor_.bind(*endpoint, error);
  if (!error && ::chmod(path.c_str(), S_IRUSR | S_IWUSR) != 0) error.assign(errno, std::generic_category());
  if (!error) server->acceptor_.listen(asio::socket_base::max_listen_connections, error);
  if (error) return fail(Errc::io_error, "cannot listen at " + path.string() + ": " + error.message());
  server->accept();
  return server;
}

void ControlServer::accept() {
  acceptor_.async_accept([this](std::error_code error, LocalProtocol::socket socket) {
    if (error == asio::error::operation_aborted) return;
    if (!error) serve_control_request(std::make_shared<ControlConnection>(std::move(socket)), handler_);
    // An error such as a lack of file descriptors would repeat at once.
    retry_timer_.expires_after(error ? control_accept_retry : std::chrono::milliseconds(0));
    retry_timer_.async_wait([this](std::error_code cancelled) {
      if (!cancelled) accept();
    });
  });
}

Result<std::optional<std::string>> control_call(const std::filesystem::path& path, const std::string& request,
                                                std::chrono::milliseconds timeout) {
  const auto endpoint = control_endpoint(path);
  if (!endpoint) return fail(endpoint.error());
  asio::io_context io(1);
  LocalProtocol::socket socket(io);
  std::error_code error;
  // A blocking connect would wait without limit while the backlog of a daemon that hangs is full.
  socket.open(LocalProtocol(), error);
  if (!error) socket.non_blocking(true, error);
  if (!error && ::connect(socket.native_handle(), endpoint->data(), static_cast<socklen_t>(endpoint->size())) != 0) {
    if (errno == ENOENT || errno == ECONNREFUSED) return std::optional<std::string>();
    error.assign(errno, std::generic_category());
  }
  if (!error) asio::write(socket, asio::buffer(request + "\n"), error);
  std::string response;
  if (!error) {
    error = asio::error::timed_out;
    asio::async_read_until(socket, asio::dynamic_buffer(response, control_response_bytes_max), '\0',
                           [&error](std::error_code read, std::size_t) { error = read; });
    io.run_for(timeout);
  }
  if (error) return fail(Errc::io_error, "no response from the daemon at " + path.string() + ": " + error.message());
  response.pop_back();
  const std::string text = response.empty() ? response : response.substr(1);
  if (!response.starts_with('+')) return fail(Errc::io_error, text);
  return std::optional(text);
}

}  // namespace conclave::discovery
