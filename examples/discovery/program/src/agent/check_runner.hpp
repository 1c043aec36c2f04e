#pragma once

#include <asio/awaitable.hpp>
#include <string>

#include "conclave/net/lookups.hpp"
#include "service_file.hpp"

namespace conclave::discovery {

/// Carries out a check once; gives what was wrong, for people, or an empty text. Never takes much longer than its time-out.
/// `lookups` outlives it; both belong to the thread of the coroutine.
[[nodiscard]] asio::awaitable<std::string> run_check(net::Lookups& lookups, Check check);

}  // namespace conclave::discovery
