#include "conclave/gateway_core/message_json.hpp"

#include <google/protobuf/message.h>
#include <google/protobuf/stubs/common.h>
#include <google/protobuf/util/json_util.h>

#include <limits>
#include <vector>

#include "conclave/gateway_core/request_guards.hpp"

namespace conclave::gateway {
namespace {

using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

/// The value names of an enum. In etcd's enums the numbers count from zero without gaps.
std::vector<std::string_view> names_of(const EnumDescriptor& description) {
  std::vector<std::string_view> names;
  for (int i = 0; i < description.value_count(); ++i) names.emplace_back(description.value(i)->name());
  return names;
}

std::uint32_t number32(const JsonObject& json, std::string_view name) {
  const std::uint64_t value = json.uint64(name);
  if (value > std::numeric_limits<std::uint32_t>::max())
    json.refuse(Code::invalid_argument, "invalid value for field " + json.path_to(name) + ": expected an integer from 0 to 2^32-1");
  return static_cast<std::uint32_t>(value);
}

void read_single(const JsonObject& json, const FieldDescriptor& field, Message& message) {
  const google::protobuf::Reflection& set = *message.GetReflection();
  const std::string_view name = field.name();
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT64: return set.SetInt64(&message, &field, json.int64(name));
    case FieldDescriptor::CPPTYPE_UINT64: return set.SetUInt64(&message, &field, json.uint64(name));
    case FieldDescriptor::CPPTYPE_UINT32: return set.SetUInt32(&message, &field, number32(json, name));
    case FieldDescriptor::CPPTYPE_BOOL: return set.SetBool(&message, &field, json.boolean(name));
    case FieldDescriptor::CPPTYPE_ENUM:
      return set.SetEnumValue(&message, &field, static_cast<int>(json.enumeration(name, names_of(*field.enum_type()))));
    case FieldDescriptor::CPPTYPE_STRING:
      return set.SetString(&message, &field, field.type() == FieldDescriptor::TYPE_BYTES ? json.bytes(name) : json.text(name));
    case FieldDescriptor::CPPTYPE_MESSAGE: return read_message(json.object(name), *set.MutableMessage(&message, &field));
    default: return;  // etcd's messages use no other types
  }
}

/// Keys and values are text.
void read_map(const JsonObject& json, const FieldDescriptor& field, Message& message) {
  for (const std::string& name : json.field_names()) {
    Message& entry = *message.GetReflection()->AddMessage(&message, &field);
    entry.GetReflection()->SetString(&entry, field.message_type()->map_key(), name);
    entry.GetReflection()->SetString(&entry, field.message_type()->map_value(), json.text(name));
  }
}

/// etcd ignores unknown fields and omits empty ones. conclave's own messages do neither: a misspelt timeout would wait for ever.
bool is_strict(const Message& message) { return message.GetDescriptor()->file()->package().starts_with("conclave."); }

void check_unknown_fields(const JsonObject& json, const Message& message) {
  const google::protobuf::Descriptor& description = *message.GetDescriptor();
  for (const std::string& name : json.field_names()) {
    if (description.FindFieldByName(name) != nullptr || description.FindFieldByCamelcaseName(name) != nullptr) continue;
    if (!is_strict(message)) {
      if (!json.any_within(name, is_meant_as_guard)) continue;
      return json.refuse(Code::invalid_argument, misplaced_guard_text("the field " + json.path_to(name)));
    }
    std::string known;
    for (int i = 0; i < description.field_count(); ++i) known.append(i == 0 ? "" : ", ").append(description.field(i)->name());
    return json.refuse(Code::invalid_argument, "unknown field " + json.path_to(name) + "; the fields are " + known);
  }
}

void read_repeated(const JsonObject& json, const FieldDescriptor& field, Message& message) {
  const google::protobuf::Reflection& set = *message.GetReflection();
  if (field.is_map()) return read_map(json.object(field.name()), field, message);
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE)
    return json.for_each_object(field.name(),
                                [&](const JsonObject& item) { read_message(item, *set.AddMessage(&message, &field)); });
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_ENUM)
    return json.for_each_enumeration(field.name(), names_of(*field.enum_type()),
                                     [&](std::size_t value) { set.AddEnumValue(&message, &field, static_cast<int>(value)); });
  if (field.type() != FieldDescriptor::TYPE_STRING)  // no request has such a list, and it must not pass for text
    return json.refuse(Code::unimplemented, "the field " + json.path_to(field.name()) + " cannot be given in JSON");
  json.for_each_text(field.name(), [&](std::string text) { set.AddString(&message, &field, std::move(text)); });
}

/// Inserts "revision":"0" before the term, because clients read that field without checking that it exists.
void write_zero_revision(std::string& json) {
  constexpr std::string_view header = R"({"header":{"cluster_id":)";
  if (!json.starts_with(header)) return;
  const std::size_t end = json.find('}');
  const std::size_t term = json.find(R"("raft_term")");
  if (term < end && json.find(R"("revision")") > end) json.insert(term, R"("revision":"0",)");
}

}  // namespace

void read_message(const JsonObject& json, Message& message) {
  const google::protobuf::Descriptor& description = *message.GetDescriptor();
  check_unknown_fields(json, message);
  for (int i = 0; i < description.field_count() && !json.refused(); ++i) {
    const FieldDescriptor& field = *description.field(i);
    if (!json.has(field.name())) continue;
    if (field.is_repeated()) {
      read_repeated(json, field, message);
    } else {
      read_single(json, field, message);
    }
  }
}

std::string to_json(const Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = is_strict(message);
#else
  options.always_print_primitive_fields = is_strict(message);
#endif
  std::string out;
  const auto written = google::protobuf::util::MessageToJsonString(message, &out, options);
  if (!written.ok()) return "{}";  // cannot happen for a generated message
  write_zero_revision(out);
  return out;
}

}  // namespace conclave::gateway
