#include "unix_listener.hpp"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace conclave::http {

Result<int> listen_on_unix_socket(const std::string& path) {
  const auto failure = [&](int code) {
    return fail(Errc::io_error, "cannot listen on the Unix socket " + path + ": " + std::generic_category().message(code));
  };
  ::sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof(address.sun_path)) return failure(ENAMETOOLONG);
  path.copy(address.sun_path, path.size());
  const auto* const name = reinterpret_cast<const ::sockaddr*>(&address);
  const int descriptor = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0) return failure(errno);
  struct ::stat status{};
  const bool exists = ::lstat(path.c_str(), &status) == 0 && S_ISSOCK(status.st_mode);
  if (exists && ::connect(descriptor, name, sizeof(address)) != 0 && errno == ECONNREFUSED) ::unlink(path.c_str());
  if (::bind(descriptor, name, sizeof(address)) == 0 && ::listen(descriptor, SOMAXCONN) == 0) return descriptor;
  const int code = errno;
  ::close(descriptor);
  return failure(code);
}

bool is_unix_socket(int descriptor) {
  int domain = 0;
  ::socklen_t size = sizeof(domain);
  return ::getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_UNIX;
}

}  // namespace conclave::http
