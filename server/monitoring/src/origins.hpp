#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/http_core/message.hpp"
#include "conclave/raft/types.hpp"

namespace conclave::monitoring {

/// The address as browsers write an origin: in small letters, an IPv6 address in its short form, without the scheme's own port.
[[nodiscard]] std::string origin_of(std::string_view address, bool tls);

/// The origin of each member that serves HTTP. An address that could be more than that in a header is left out.
[[nodiscard]] std::vector<std::string> origins_of(const raft::Membership& membership, bool tls);

/// The headers under which a page and its files are given: nothing but these files runs in it, and it talks to its own member and
/// the members named here alone. For a member with an IPv6 address it is any host at that port: policies cannot name such
/// addresses, and browsers ignore a source that tries.
[[nodiscard]] http::Fields page_fields(const std::vector<std::string>& members);

/// What lets the page of `origin` read an answer; empty if it may not.
[[nodiscard]] http::Fields reader_fields(std::string_view origin, const std::vector<std::string>& members,
                                         const std::vector<std::string>& cors);

}  // namespace conclave::monitoring
