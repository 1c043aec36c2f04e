#include "check_runner.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <asio/ip/tcp.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>
#include <asio/this_coro.hpp>
#include <asio/use_awaitable.hpp>
#include <cstring>
#include <memory>

#include "conclave/command_line/text.hpp"
#include "conclave/program/process.hpp"
#include "sandbox.hpp"
#include "socket_deadline.hpp"

namespace conclave::discovery {
namespace {

using Tcp = asio::ip::tcp;
using SocketPtr = std::shared_ptr<Tcp::socket>;
using Deadline = SocketDeadline<Tcp::socket>;

constexpr std::size_t output_bytes_max = 4096;
constexpr std::size_t output_columns_max = 200;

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
  const auto endpoints = co_await look_up(lookups, std::move(server), timeout);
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
  std::string failure = co_await connect_to(lookups, std::move(check), socket, deadline, timeout);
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

/// Reads a command's output while it runs, so that a full pipe never blocks it, and keeps the end.
class OutputTail : public std::enable_shared_from_this<OutputTail> {
 public:
  OutputTail(const asio::any_io_executor& executor, int pipe) : pipe_(executor, pipe) {
    std::error_code ignored;
    pipe_.non_blocking(true, ignored);
  }

  void follow() {
    pipe_.async_wait(asio::posix::stream_descriptor::wait_read, [self = shared_from_this()](std::error_code closed) {
      if (!closed && self->read_available()) self->follow();
    });
  }

  /// Closes the pipe, which the command's children may still hold, and returns the last line that is not blank.
  [[nodiscard]] std::string last_line() {
    read_available();
    std::error_code ignored;
    pipe_.close(ignored);
    text_.erase(text_.find_last_not_of(" \t\r\n") + 1);
    return text_.substr(text_.find_last_of("\r\n") + 1);
  }

 private:
  /// Reads as much as a pipe holds. Returns false at its end.
  bool read_available() {
    std::array<char, std::size_t{64} * 1024> buffer{};
    std::error_code error;
    text_.append(buffer.data(), pipe_.read_some(asio::buffer(buffer), error));
    if (text_.size() > output_bytes_max) text_.erase(0, text_.size() - output_bytes_max);
    return !error || error == asio::error::would_block;
  }

  asio::posix::stream_descriptor pipe_;
  std::string text_;
};

/// Returns the error, or an empty string if the process exits with 0 in time.
asio::awaitable<std::string> await_exit(pid_t pid, std::chrono::milliseconds timeout) {
  CheckProcess process(pid);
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

asio::awaitable<CheckResult> check_command(CommandCheck check, std::chrono::milliseconds timeout) {
  const auto executor = co_await asio::this_coro::executor;
  std::array<int, 2> ends{};
  CheckResult result;
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
    result.error = std::string("pipe: ") + std::strerror(errno);
    co_return result;
  }
  const auto output = std::make_shared<OutputTail>(executor, ends[0]);
  program::SpawnOptions options;
  options.command = std::move(check.words);
  options.input = program::null_device;
  options.output = options.errors = ends[1];
  options.die_with_parent = true;
  const auto started = program::spawn(options);
  ::close(ends[1]);
  if (!started) {
    result.error = started.error().context;
    co_return result;
  }
  output->follow();
  result.error = co_await await_exit(*started, timeout);
  result.output = output->last_line();
  co_return result;
}

/// The start of the text as one printable line.
std::string output_summary(const std::string& output) {
  std::string line;
  for (const char c : output.substr(0, output_bytes_max)) {
    const bool is_blank = c == ' ' || c == '\t' || c == '\r' || c == '\n';
    if (!is_blank || (!line.empty() && line.back() != ' ')) line += is_blank ? ' ' : c;
  }
  if (line.ends_with(' ')) line.pop_back();
  return terminal::shorten(terminal::clean(line), output_columns_max);
}

}  // namespace

/// The time of day only dates a touch when it is first seen. Otherwise a clock that is set back would keep a dead service healthy.
std::string CheckRunner::check_heartbeat(const HeartbeatCheck& check) {
  struct stat file{};
  if (stat(host_path(check.file).c_str(), &file) != 0) return std::strerror(errno);
  const auto modified = std::chrono::seconds(file.st_mtim.tv_sec) + std::chrono::nanoseconds(file.st_mtim.tv_nsec);
  const auto now = std::chrono::steady_clock::now();
  const auto [known, is_new] = touches_.try_emplace(check.file);
  if (is_new || known->second.modified != modified) {
    const std::chrono::nanoseconds age = std::chrono::system_clock::now().time_since_epoch() - modified;
    known->second = {modified, age.count() > 0 ? now - age : now};
  }
  const auto silent = now - known->second.at;
  if (silent <= check.within) return {};
  return "not touched for " + std::to_string(std::chrono::duration_cast<std::chrono::seconds>(silent).count()) + " s";
}

asio::awaitable<std::string> CheckRunner::run(Check check) {
  const CheckResult result = co_await result_of(check);
  if (result.error.empty()) co_return std::string();
  const std::string output = output_summary(result.output);
  co_return terminal::clean(describe(check) + ": " + result.error) + (output.empty() ? "" : ": ") + output;
}

asio::awaitable<CheckResult> CheckRunner::result_of(Check check) {
  CheckResult result;
  if (const auto* const heartbeat = std::get_if<HeartbeatCheck>(&check.what)) {
    result.error = check_heartbeat(*heartbeat);
  } else if (const auto* const tcp_check = std::get_if<TcpCheck>(&check.what)) {
    result.error = co_await check_tcp(lookups_, *tcp_check, check.timeout);
  } else if (const auto* const http_check = std::get_if<HttpCheck>(&check.what)) {
    result = co_await http_.run(*http_check, check.timeout);
  } else {
    result = co_await check_command(std::get<CommandCheck>(check.what), check.timeout);
  }
  co_return result;
}

}  // namespace conclave::discovery
