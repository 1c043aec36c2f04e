#pragma once

#include <string_view>

namespace conclave::net {

/// True for the IANA names of the cipher suites that Go, and so etcd, knows. Suites without encryption or authentication are not
/// among them.
[[nodiscard]] bool is_cipher_suite(std::string_view name);

}  // namespace conclave::net
