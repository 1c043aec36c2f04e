// Preloaded into a program: name servers never answer for names that end in .silent.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

typedef int lookup(const char*, const char*, const struct addrinfo*, struct addrinfo**);

int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints, struct addrinfo** found) {
  const char* end = name == NULL ? NULL : strrchr(name, '.');
  while (end != NULL && strcmp(end, ".silent") == 0) pause();
  return ((lookup*)dlsym(RTLD_NEXT, "getaddrinfo"))(name, service, hints, found);
}
