// Preloaded into a program: name servers never answer for names that end in .silent. The name three.test has the addresses
// 127.0.0.2, 127.0.0.3 and 127.0.0.1, in that order.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

typedef int lookup(const char*, const char*, const struct addrinfo*, struct addrinfo**);

int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints, struct addrinfo** found) {
  const char* end = name == NULL ? NULL : strrchr(name, '.');
  while (end != NULL && strcmp(end, ".silent") == 0) pause();
  lookup* const real = (lookup*)dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strcmp(name, "three.test") != 0) return real(name, service, hints, found);
  const char* const addresses[] = {"127.0.0.2", "127.0.0.3", "127.0.0.1"};
  for (int i = 0; i < 3; ++i, found = &(*found)->ai_next)
    if (real(addresses[i], service, hints, found) != 0) return EAI_FAIL;
  return 0;
}
