// A static program cannot load the machine's name services (start.cpp). For a user or group that the files lack, such as one of
// LDAP or of systemd's DynamicUser, it runs the machine's getent, which can. The linker's --wrap sends the calls here.
#include <grp.h>
#include <netdb.h>
#include <pwd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <string>
#include <string_view>

namespace {

constexpr std::size_t name_entry_bytes_max = std::size_t{64} << 10U;  // a group's entry lists its members

/// Passes the output of getent to `read`, unless the machine cannot run commands.
template <class Read>
void ask_getent(const std::string& database, const std::string& key, Read read) {
  if (key.find('\'') != std::string::npos) return;
  const std::string command = "PATH=/usr/bin:/bin${PATH:+:$PATH}; exec getent " + database + " -- '" + key + "' 2>&-";
  std::FILE* const output = ::popen(command.c_str(), "re");
  if (output == nullptr) return;
  read(output);
  ::pclose(output);
}

}  // namespace

extern "C" {

decltype(::getpwuid_r) __real_getpwuid_r;
decltype(::getgrnam) __real_getgrnam;
decltype(::getaddrinfo) __real_getaddrinfo;

int __wrap_getpwuid_r(::uid_t id, ::passwd* entry, char* buffer, std::size_t size, ::passwd** found) {
  const int error = __real_getpwuid_r(id, entry, buffer, size, found);
  if (*found != nullptr || error == ERANGE) return error;
  ask_getent("passwd", std::to_string(id), [&](std::FILE* output) { ::fgetpwent_r(output, entry, buffer, size, found); });
  return *found != nullptr ? 0 : error;
}

::passwd* __wrap_getpwuid(::uid_t id) {
  static ::passwd entry;
  static std::array<char, name_entry_bytes_max> buffer;
  ::passwd* found = nullptr;
  __wrap_getpwuid_r(id, &entry, buffer.data(), buffer.size(), &found);
  return found;
}

::group* __wrap_getgrnam(const char* name) {
  static ::group entry;
  static std::array<char, name_entry_bytes_max> buffer;
  ::group* found = __real_getgrnam(name);
  if (found != nullptr) return found;
  ask_getent("group", name, [&](std::FILE* output) { ::fgetgrent_r(output, &entry, buffer.data(), buffer.size(), &found); });
  return found;
}

/// Some machines leave "localhost" to the module myhostname.
int __wrap_getaddrinfo(const char* host, const char* service, const ::addrinfo* hints, ::addrinfo** found) {
  const int error = __real_getaddrinfo(host, service, hints, found);
  const bool only_numbers = hints != nullptr && (hints->ai_flags & AI_NUMERICHOST) != 0;
  if (error == 0 || only_numbers || host == nullptr || std::string_view(host) != "localhost") return error;
  return __real_getaddrinfo(hints != nullptr && hints->ai_family == AF_INET6 ? "::1" : "127.0.0.1", service, hints, found);
}

}  // extern "C"
