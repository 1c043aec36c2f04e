/* Returns 7 without freeing its client: at once, or with an argument after one call.
 * With LOAD_LATE it initialises OpenSSL first, which registers OpenSSL's cleanup at exit, and only then loads the library. */
#include <conclave/conclave.h>

#ifdef LOAD_LATE
#include <dlfcn.h>
#include <openssl/ssl.h>
#define FUNCTION(name) (__extension__(__typeof__(&(name))) dlsym(library, #name))
#else
#define FUNCTION(name) name
#endif

static conclave_client* client;

int main(int count, char** words) {
  (void)words;
#ifdef LOAD_LATE
  if (!OPENSSL_init_ssl(0, NULL)) return 3;
  void* const library = dlopen("libconclave.so.0", RTLD_NOW);
  if (!library) return 4;
#endif
  if (FUNCTION(conclave_client_open)(NULL, &client, NULL)) return 1;
  if (count > 1 && FUNCTION(conclave_put)(client, conclave_text("mailer/exit"), conclave_text(""), NULL, 20000, NULL, NULL))
    return 2;
  return 7;
}
