// Preloaded into a program: the DNS has the SRV records that CONCLAVE_TEST_SRV lists as "HOST:PORT HOST:PORT", whatever is asked
// for.
#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static unsigned char* put16(unsigned char* at, unsigned value) {
  at[0] = (unsigned char)(value >> 8);
  at[1] = (unsigned char)value;
  return at + 2;
}

// As labels, each with its length before it.
static unsigned char* put_name(unsigned char* at, const char* name) {
  while (*name != '\0') {
    const size_t length = strcspn(name, ".");
    *at++ = (unsigned char)length;
    memcpy(at, name, length);
    at += length;
    name += length + (name[length] == '.');
  }
  *at++ = 0;
  return at;
}

int res_query(const char* name, int class, int type, unsigned char* answer, int size) {
  const char* records = getenv("CONCLAVE_TEST_SRV");
  if (type != ns_t_srv || class != ns_c_in || records == NULL || size < 4096) {
    h_errno = HOST_NOT_FOUND;
    return -1;
  }
  memset(answer, 0, NS_HFIXEDSZ);
  put16(answer + 2, 0x8180);  // an answer without an error
  put16(answer + 4, 1);       // one question
  unsigned char* at = put_name(answer + NS_HFIXEDSZ, name);
  at = put16(put16(at, ns_t_srv), ns_c_in);
  unsigned count = 0;
  char host[256];
  unsigned port = 0;
  for (int used = 0; sscanf(records, " %255[^:]:%u%n", host, &port, &used) == 2; records += used, ++count) {
    at = put16(at, 0xC000 | NS_HFIXEDSZ);  // the name that was asked for
    at = put16(put16(at, ns_t_srv), ns_c_in);
    at = put16(put16(at, 0), 60);  // seconds to live
    unsigned char* const length = at;
    at = put16(put16(put16(at + 2, 10), 5), port);  // priority, weight
    at = put_name(at, host);
    put16(length, (unsigned)(at - length - 2));
  }
  put16(answer + 6, count);
  return (int)(at - answer);
}
