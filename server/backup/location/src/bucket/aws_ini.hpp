#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/base/result.hpp"

/// The syntax of ~/.aws/config and ~/.aws/credentials, which botocore defines as that of Python's configparser.
namespace conclave::location {

/// Settings by lower-case name. A nested setting is named "outer.inner", as in "s3.endpoint_url".
using IniSection = std::map<std::string, std::string>;
using IniFile = std::map<std::string, IniSection>;

/// Of a repeated setting the first counts. Errors name `path` and the line but never quote it, because it may hold a secret.
[[nodiscard]] Result<IniFile> parse_ini(std::string_view bytes, const std::string& path);

/// Splits as a POSIX shell does, without any expansion. Nothing: a quote is not closed or the text ends with a backslash.
[[nodiscard]] std::optional<std::vector<std::string>> split_words(std::string_view text);

[[nodiscard]] std::string_view without_blanks(std::string_view text);

}  // namespace conclave::location
