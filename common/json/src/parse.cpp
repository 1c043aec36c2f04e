#include "conclave/json/parse.hpp"

namespace conclave {

template <class Json>
Json parse_json(std::string_view text, const typename Json::parser_callback_t& callback, bool allow_exceptions) {
  return Json::parse(text, callback, allow_exceptions);
}

template nlohmann::json parse_json<nlohmann::json>(std::string_view, const nlohmann::json::parser_callback_t&, bool);
template nlohmann::ordered_json parse_json<nlohmann::ordered_json>(std::string_view,
                                                                   const nlohmann::ordered_json::parser_callback_t&, bool);

}  // namespace conclave
