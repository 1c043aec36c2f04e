#pragma once

#include <openssl/ssl.h>

namespace conclave::net {

/// For SSL_CTX_set_verify(): changes no verdict, and keeps with the connection which certificate was refused and why, because it is
/// not to be had afterwards.
int remember_refused_certificate(int accepted, X509_STORE_CTX* store);

}  // namespace conclave::net
