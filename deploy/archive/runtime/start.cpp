// Runs before everything else in a static program. Such a program must never load a module of the machine: the module would bring
// the machine's C library into a process that has another version of it, and crash.
#include <nss.h>
#include <openssl/crypto.h>
#include <unistd.h>

#include <cstdlib>
#include <initializer_list>

namespace {

/// Overrides nsswitch.conf with the two services that are built into glibc. names.cpp makes up for some of the others.
void use_built_in_name_services() {
  __nss_configure_lookup("hosts", "files dns");
  for (const char* const database : {"passwd", "group", "initgroups", "shadow", "services", "protocols", "networks"}) {
    __nss_configure_lookup(database, "files");
  }
}

/// glibc, Abseil and conclave all read TZDIR, and have the same default.
void find_time_zones() {
  if (::access("/usr/share/zoneinfo", F_OK) == 0) return;
  for (const char* const directory : {"/usr/lib/zoneinfo", "/usr/share/lib/zoneinfo", "/etc/zoneinfo"}) {
    if (::access(directory, F_OK) == 0) ::setenv("TZDIR", directory, /*replace=*/0);
  }
}

__attribute__((constructor(101))) void start_static_program() {
  use_built_in_name_services();
  // The machine's openssl.cnf is written for another version of OpenSSL, and may name providers and engines, which are modules.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  find_time_zones();
}

}  // namespace
