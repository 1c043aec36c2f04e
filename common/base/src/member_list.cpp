#include "conclave/base/member_list.hpp"

#include <algorithm>

#include "conclave/base/address.hpp"
#include "conclave/base/text.hpp"

namespace conclave {

bool is_name(std::string_view text) { return !text.empty() && text.size() <= 64 && is_alphanumeric_or(text, "-_."); }

bool is_member_name(std::string_view text) { return !text.empty() && text.size() <= 253 && is_alphanumeric_or(text, "-_.:"); }

Result<std::vector<ListedMember>> parse_member_list(std::string_view text) {
  constexpr std::size_t listed_max = 9;
  std::vector<ListedMember> members;
  while (!text.empty()) {
    const std::string_view item = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    const auto invalid = [&](const std::string& why) { return fail(Errc::invalid_argument, "'" + std::string(item) + "' " + why); };
    const auto equals = item.find('=');
    std::string_view address = item.substr(equals + 1);
    if (address.starts_with("http://") || address.starts_with("https://")) address.remove_prefix(address.find("//") + 2);
    if (equals == std::string_view::npos || !parse_address(address)) return invalid("is not NAME=HOST:PORT");
    ListedMember member{std::string(item.substr(0, equals)), std::string(address)};
    if (!is_member_name(member.name)) return invalid(std::string("has an invalid name: use ") + member_name_rule);
    if (member.name == member.peer_address) return invalid("has its address for a name, like a member that has not started yet");
    if (std::ranges::count(members, member.name, &ListedMember::name) != 0) return invalid("has the same name as another member");
    if (std::ranges::count(members, member.peer_address, &ListedMember::peer_address) != 0)
      return invalid("has the same address as another member");
    if (members.size() == listed_max) return fail(Errc::invalid_argument, "the member list has more than 9 members");
    members.push_back(std::move(member));
  }
  if (members.empty()) return fail(Errc::invalid_argument, "the list of members is empty");
  std::ranges::sort(members, {}, &ListedMember::name);
  return members;
}

}  // namespace conclave
