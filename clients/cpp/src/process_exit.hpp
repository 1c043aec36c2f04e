#pragma once

#include <memory>

#include "io_thread_state.hpp"

namespace conclave::client {

/// Call before a client first uses OpenSSL. Its thread may still use TLS while the program exits, so this asks OpenSSL not to clean
/// up then. That comes too late if the program has used OpenSSL before. In that case the thread is frozen before the cleanup, and
/// the clients count as closed.
void guard_tls_at_exit(const std::shared_ptr<IoThread::State>& thread);

}  // namespace conclave::client
