#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/result.hpp"

/// Names and lists of members as operators write them, checked alike by every program.
namespace conclave {

struct ListedMember {
  std::string name;
  std::string peer_address;  ///< HOST:PORT
  MemberId id{};             ///< zero: the one that follows from the name
  bool operator==(const ListedMember&) const = default;
};

/// Whether `text` may name a zone or be a cluster token: 1 to 64 letters, digits, '-', '_' or '.'.
[[nodiscard]] bool is_name(std::string_view text);

/// Long enough for a DNS name, which kubeadm uses.
inline constexpr const char* member_name_rule = "1 to 253 letters, digits, '-', '_', '.' or ':'";
[[nodiscard]] bool is_member_name(std::string_view text);

/// Parses "NAME=HOST:PORT,..." and sorts it by name. As in etcd's lists, an address may begin with http:// or https://.
/// invalid_argument, naming the item: a malformed item, a name or address that occurs twice, no member, or more than nine.
[[nodiscard]] Result<std::vector<ListedMember>> parse_member_list(std::string_view text);

}  // namespace conclave
