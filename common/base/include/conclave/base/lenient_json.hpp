#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

/// JSON records that other programs and other releases may have written: a field that is missing or has another type keeps its
/// default. A record lists its plain fields once, in a tuple of always() and unless_empty(), for both writing and reading.
namespace conclave::lenient {

using Json = nlohmann::json;

/// Replaces bytes that are not UTF-8.
inline std::string text_of(const Json& json, bool pretty = false) {
  return json.dump(pretty ? 2 : -1, ' ', false, Json::error_handler_t::replace);
}

/// Nothing unless the text is a JSON object. This is a template so that its symbol names the JSON type: the client library renames
/// the namespace nlohmann, and programs link it with code that does not.
template <class Object = Json>
std::optional<Object> object_from(std::string_view text) {
  Object json = Object::parse(text, nullptr, false);
  if (!json.is_object()) return std::nullopt;
  return json;
}

inline void read(const Json& json, const char* name, std::string& into) {
  if (const auto found = json.find(name); found != json.end() && found->is_string()) into = found->get<std::string>();
}
inline void read(const Json& json, const char* name, bool& into) {
  if (const auto found = json.find(name); found != json.end() && found->is_boolean()) into = found->get<bool>();
}
inline void read(const Json& json, const char* name, std::uint64_t& into) {
  if (const auto found = json.find(name); found != json.end() && found->is_number_unsigned()) into = found->get<std::uint64_t>();
}
inline void read(const Json& json, const char* name, std::int64_t& into) {
  if (const auto found = json.find(name); found != json.end() && found->is_number_integer()) into = found->get<std::int64_t>();
}
inline void read(const Json& json, const char* name, std::optional<int>& into) {
  const auto found = json.find(name);
  if (found == json.end() || !found->is_number_integer()) return;
  if (const auto number = found->get<std::int64_t>(); std::in_range<int>(number)) into = static_cast<int>(number);
}
inline void read(const Json& json, const char* name, std::vector<std::string>& into) {
  const auto found = json.find(name);
  if (found == json.end() || !found->is_array()) return;
  for (const Json& element : *found)
    if (element.is_string()) into.push_back(element.get<std::string>());
}
/// An object of strings.
template <class Map>
  requires std::is_same_v<typename Map::mapped_type, std::string>
void read(const Json& json, const char* name, Map& into) {
  const auto found = json.find(name);
  if (found == json.end() || !found->is_object()) return;
  for (const auto& [key, value] : found->items())
    if (value.is_string()) into[key] = value.template get<std::string>();
}

/// The value of one field; empty, zero or false by default.
template <class Value>
Value get(const Json& json, const char* name) {
  Value value{};
  read(json, name, value);
  return value;
}

template <class Record, class Value>
struct Field {
  const char* name;
  Value Record::* member;
  bool omit_empty;
};
template <class Record, class... Values>
using FieldList = std::tuple<Field<Record, Values>...>;

template <class Record, class Value>
constexpr Field<Record, Value> always(const char* name, Value Record::* member) {
  return {name, member, false};
}
/// A field that is not written while it is empty, zero or false.
template <class Record, class Value>
constexpr Field<Record, Value> unless_empty(const char* name, Value Record::* member) {
  return {name, member, true};
}

template <class Record, class... Values>
Json object_of(const Record& record, const FieldList<Record, Values...>& fields) {
  Json json = Json::object();
  const auto write = [&]<class Value>(const Field<Record, Value>& field) {
    const Value& value = record.*field.member;
    if constexpr (std::is_same_v<Value, std::optional<int>>) {
      if (value) json[field.name] = *value;
    } else if (!field.omit_empty || value != Value{}) {
      json[field.name] = value;
    }
  };
  std::apply([&](const auto&... field) { (write(field), ...); }, fields);
  return json;
}

/// Returns `record` with the fields that `json` has. A value that is not an object has none.
template <class Record, class... Values>
Record record_in(const Json& json, const FieldList<Record, Values...>& fields, Record record = {}) {
  std::apply([&](const auto&... field) { (read(json, field.name, record.*field.member), ...); }, fields);
  return record;
}

/// Nothing unless the text is a JSON object.
template <class Record, class... Values>
std::optional<Record> record_from(std::string_view text, const FieldList<Record, Values...>& fields) {
  const auto json = object_from(text);
  return json ? std::optional(record_in(*json, fields)) : std::nullopt;
}

}  // namespace conclave::lenient
