#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <asio/ip/tcp.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/read.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/write.hpp>
#include <charconv>
#include <cstring>
#include <memory>

#include "agent.hpp"
#include "conclave/program/process.hpp"
#include "socket_deadline.hpp"

namespace conclave::discovery {
namespace {

using Tcp = asio::ip::tcp;
using SocketPtr = std::shared_ptr<Tcp::socket>;
using Deadline = SocketDeadline<Tcp::socket>;

constexpr std::size_t page_bytes_max = 256 * 1024;

asio::awaitable<Result<net::Lookups::Endpoints>> look_up(net::Lookups& lookups, TcpCheck server,
                                                         std::chrono::milliseconds timeout) {
  const auto executor = co_await asio::this_coro::executor;
  asio::steady_timer found(executor, timeout);
  auto endpoints =
      std::make_shared<Result<net::Lookups::Endpoints>>(fail(Errc::deadline_exceeded, "the host name lookup timed out"));
  const auto ticket = lookups.find(server.host, server.port, [endpoints, &found](Result<net::Lookups::Endpoints> result) {
    *endpoints = std::move(result);
    found.cancel();
  });
  std::error_code ignored;
  co_await found.async_wait(asio::redirect_error(asio::use_awaitable, ignored));
  lookups.forget(ticket);
  co_return std::move(*endpoints);
}

/// Connects to one of the server's addresses. Returns the error, or an empty string.
asio::awaitable<std::string> connect_to(net::Lookups& lookups, TcpCheck server, SocketPtr socket, const Deadline& deadline,
                                        std::chrono::milliseconds timeout) {
  auto looking = look_up(lookups, std::move(server), timeout);
  const auto endpoints = co_await std::move(looking);
  if (!endpoints) co_return endpoints.error().message();
  std::string failure = "the host has no address";
  for (const Tcp::endpoint& endpoint : *endpoints) {
    std::error_code error;
    if (socket->is_open()) socket->close(error);
    co_await socket->async_connect(endpoint, asio::redirect_error(asio::use_awaitable, error));
    if (!error) co_return std::string();
    failure = deadline.explain(error);
    if (deadline.is_over()) break;
  }
  co_return failure;
}

asio::awaitable<std::string> check_tcp(net::Lookups& lookups, TcpCheck check, std::chrono::milliseconds timeout) {
  const auto executor = co_await asio::this_coro::executor;
  const auto socket = std::make_shared<Tcp::socket>(executor);
  const Deadline deadline(socket, timeout);
  auto connecting = connect_to(lookups, std::move(check), socket, deadline, timeout);
  std::string failure = co_await std::move(connecting);
  co_return failure;
}

/// Checks an HTTP response. Returns the error, or an empty string.
std::string check_reply(const std::string& page, const HttpCheck& check) {
  std::uint64_t status = 0;
  const bool is_http = page.starts_with("HTTP/1.") && page.size() >= 12 &&
                       std::from_chars(page.data() + 9, page.data() + 12, status).ptr == page.data() + 12;
  if (!is_http) return "the response is not HTTP";
  const bool is_right = check.status == 0 ? status >= 200 && status < 300 : status == check.status;
  if (!is_right) return "status " + std::to_string(status);
  const std::size_t body = page.find("\r\n\r\n");
  if (check.body.empty() || (body != std::string::npos && page.find(check.body, body + 4) != std::string::npos)) return {};
  return "the response body lacks the expected text";
}

asio::awaitable<std::string> check_http(net::Lookups& lookups, HttpCheck check, std::chrono::milliseconds timeout) {
  const auto executor = co_await asio::this_coro::executor;
  const auto socket = std::make_shared<Tcp::socket>(executor);
  const Deadline deadline(socket, timeout);
  auto connecting = connect_to(lookups, check.server, socket, deadline, timeout);
  std::string failure = co_await std::move(connecting);
  if (!failure.empty()) co_return failure;
  const std::string request = "GET " + check.path + " HTTP/1.0\r\nHost: " + check.authority +
                              "\r\nUser-Agent: conclave-discovery\r\nAccept: */*\r\nConnection: close\r\n\r\n";
  std::error_code error;
  co_await asio::async_write(*socket, asio::buffer(request), asio::redirect_error(asio::use_awaitable, error));
  if (error) co_return deadline.explain(error);
  std::string page;
  co_await asio::async_read(*socket, asio::dynamic_buffer(page, page_bytes_max), asio::redirect_error(asio::use_awaitable, error));
  // A server may reset the connection after its response, so check whatever has arrived.
  if (deadline.is_over() || (page.empty() && error != asio::error::eof)) co_return deadline.explain(error);
  failure = check_reply(page, check);
  co_return failure;
}

/// Kills a check command and its process group unless the command's exit was collected.
struct CheckProcess {
  explicit CheckProcess(pid_t started) : pid(started) {}
  CheckProcess(const CheckProcess&) = delete;
  CheckProcess& operator=(const CheckProcess&) = delete;
  ~CheckProcess() {
    if (pid < 0) return;
    ::kill(-pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
  }
  pid_t pid;
};

asio::awaitable<std::string> check_command(CommandCheck check, std::chrono::milliseconds timeout) {
  program::SpawnOptions options;
  options.command = std::move(check.words);
  options.input = options.output = options.errors = program::null_device;
  const auto started = program::spawn(options);
  if (!started) co_return started.error().context;
  CheckProcess process(*started);
  // The header of glibc 2.36 declares pidfd_open() only for C.
  const int descriptor = static_cast<int>(syscall(SYS_pidfd_open, process.pid, 0));
  if (descriptor < 0) co_return std::string("pidfd_open: ") + std::strerror(errno);
  const auto executor = co_await asio::this_coro::executor;
  const auto exited = std::make_shared<asio::posix::stream_descriptor>(executor, descriptor);
  const SocketDeadline<asio::posix::stream_descriptor> deadline(exited, timeout);
  std::error_code error;
  co_await exited->async_wait(asio::posix::stream_descriptor::wait_read, asio::redirect_error(asio::use_awaitable, error));
  if (error) co_return deadline.explain(error);
  int status = 0;
  if (::waitpid(std::exchange(process.pid, -1), &status, 0) < 0) co_return std::strerror(errno);
  co_return status == 0 ? std::string() : program::describe_exit(status);
}

std::string check_heartbeat(const HeartbeatCheck& check) {
  struct stat file {};
  if (stat(check.file.c_str(), &file) != 0) return std::strerror(errno);
  const auto touched = std::chrono::seconds(file.st_mtim.tv_sec) + std::chrono::nanoseconds(file.st_mtim.tv_nsec);
  const auto silent = std::chrono::system_clock::now().time_since_epoch() - touched;
  if (silent <= check.within) return {};
  return "not touched for " + std::to_string(std::chrono::duration_cast<std::chrono::seconds>(silent).count()) + " s";
}

}  // namespace

asio::awaitable<std::string> run_check(net::Lookups& lookups, Check check) {
  if (const auto* const heartbeat = std::get_if<HeartbeatCheck>(&check.what)) co_return check_heartbeat(*heartbeat);
  if (const auto* const tcp_check = std::get_if<TcpCheck>(&check.what)) {
    auto checking = check_tcp(lookups, *tcp_check, check.timeout);
    std::string failure = co_await std::move(checking);
    co_return failure;
  }
  if (const auto* const http_check = std::get_if<HttpCheck>(&check.what)) {
    auto checking = check_http(lookups, *http_check, check.timeout);
    std::string failure = co_await std::move(checking);
    co_return failure;
  }
  auto checking = check_command(std::get<CommandCheck>(check.what), check.timeout);
  std::string failure = co_await std::move(checking);
  co_return failure;
}

}  // namespace conclave::discovery
