#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

namespace conclave {

/// Json::parse(), compiled once for nlohmann::json and nlohmann::ordered_json. A direct call compiles the whole parser again in
/// each batch of sources, and for each type of input. The client library cannot use this, because it renames the namespace
/// nlohmann.
template <class Json>
[[nodiscard]] Json parse_json(std::string_view text, const typename Json::parser_callback_t& callback = nullptr,
                              bool allow_exceptions = true);

}  // namespace conclave
