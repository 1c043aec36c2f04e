#include "conclave/http_core/target.hpp"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include "conclave/base/hex.hpp"

namespace conclave::http {

Result<std::string> decode_percent(std::string_view text, bool plus_is_space) {
  std::string decoded;
  decoded.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '+' && plus_is_space) {
      decoded += ' ';
    } else if (text[i] != '%') {
      decoded += text[i];
    } else {
      const auto byte = from_hex(absl::AsciiStrToLower(std::string(text.substr(i + 1, 2))));
      if (!byte || byte->empty()) {
        return fail(Errc::malformed, "the '%' at byte " + std::to_string(i) + " is not followed by two hexadecimal digits");
      }
      decoded += *byte;
      i += 2;
    }
  }
  return decoded;
}

Result<Parameters> parse_parameters(std::string_view text, std::size_t parameters_max) {
  Parameters parameters;
  for (const absl::string_view part : absl::StrSplit(absl::string_view(text.data(), text.size()), '&', absl::SkipEmpty())) {
    const std::string_view one(part.data(), part.size());
    if (parameters.all().size() == parameters_max) {
      return fail(Errc::too_large, "the request has more than " + std::to_string(parameters_max) + " parameters");
    }
    const auto equals = one.find('=');
    auto name = decode_percent(one.substr(0, equals), true);
    if (!name.has_value()) return fail(name.error());
    auto value = decode_percent(equals == std::string_view::npos ? std::string_view() : one.substr(equals + 1), true);
    if (!value.has_value()) return fail(value.error().code, "parameter " + *name + ": " + value.error().context);
    parameters.add(std::move(*name), std::move(*value));
  }
  return parameters;
}

bool is_form(std::string_view content_type) {
  std::string_view type = content_type.substr(0, content_type.find(';'));
  while (!type.empty() && type.back() == ' ') type.remove_suffix(1);
  return same_text(type, "application/x-www-form-urlencoded");
}

}  // namespace conclave::http
