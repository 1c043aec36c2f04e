#include "conclave/options/kubernetes_names.hpp"

#include <absl/strings/ascii.h>

#include "conclave/base/member_list.hpp"

namespace conclave::options {
namespace {

bool has_alphanumeric_ends(std::string_view text) {
  return !text.empty() && absl::ascii_isalnum(static_cast<unsigned char>(text.front())) &&
         absl::ascii_isalnum(static_cast<unsigned char>(text.back()));
}

}  // namespace

bool is_zone_name(std::string_view text) { return text.size() <= 63 && is_name(text) && has_alphanumeric_ends(text); }

bool is_node_name(std::string_view text) {
  return text.size() <= 253 && has_alphanumeric_ends(text) &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") == std::string_view::npos;
}

}  // namespace conclave::options
