#include "member.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <string_view>

#include "conclave/posix/signals.hpp"

namespace conclave::testing {

ReservedPort::ReservedPort() : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  const int yes = 1;
  if (::bind(socket_, generic, size) == 0 && ::getsockname(socket_, generic, &size) == 0 &&
      ::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0)
    address_ = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
}

ReservedPort::~ReservedPort() {
  if (socket_ >= 0) ::close(socket_);
}

Result<void> MemberProcess::spawn() {
  std::vector<char*> words;
  for (std::string& word : command) words.push_back(word.data());
  words.push_back(nullptr);
  // The variables of a developer's own member must not configure this one.
  std::vector<char*> variables;
  for (char** variable = environ; *variable != nullptr; ++variable)
    if (!std::string_view(*variable).starts_with("CONCLAVE") && !std::string_view(*variable).starts_with("NOTIFY_SOCKET="))
      variables.push_back(*variable);
  variables.push_back(nullptr);
  const std::string cannot_run = "cannot run '" + command.front() + "'; install conclave-server, or set CONCLAVED to its path\n";
  const int output = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (output < 0) return fail(Errc::io_error, "cannot create " + log.string() + ": " + std::strerror(errno));
  const ::pid_t parent = ::getpid();
  const ::pid_t child = ::fork();
  if (child == 0) {  // the parent has threads, so nothing here may allocate or lock
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent) ::_exit(1);
    posix::unblock_all_signals();
    ::dup2(output, STDOUT_FILENO);
    ::dup2(output, STDERR_FILENO);
    ::closefrom(STDERR_FILENO + 1);
    ::execvpe(words.front(), words.data(), variables.data());
    [[maybe_unused]] const auto written = ::write(STDERR_FILENO, cannot_run.data(), cannot_run.size());
    ::_exit(127);
  }
  const int error = errno;
  ::close(output);
  if (child < 0) return fail(Errc::io_error, std::string("cannot start a process: ") + std::strerror(error));
  pid = child;
  paused = false;
  return {};
}

void MemberProcess::kill() {
  if (!runs()) return;
  ::kill(pid, SIGKILL);
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
  }
  pid = 0;
}

bool MemberProcess::runs() {
  if (pid != 0 && ::waitpid(pid, nullptr, WNOHANG) != 0) pid = 0;
  return pid != 0;
}

}  // namespace conclave::testing
