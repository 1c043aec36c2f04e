#pragma once

#include <algorithm>
#include <array>
#include <span>

#include "conclave/base/ids.hpp"
#include "conclave/protocol/client_generated.h"

/// The machine version that introduced each part of a WriteRequest. The bytes of a request go into the log as they are, and
/// a member of an older version refuses what it does not know. So a member keeps out of the log what is newer than the version in
/// force, and whoever appends a field, a kind or an enumerator to what a WriteRequest holds adds a line here. A part without a line
/// exists since version 1.
namespace conclave::codec {

template <class What>
struct Since {
  What what;
  MachineVersion version;
};

/// Fields of one table, by their VT_ constants: specialize it for the table.
///
///     template <>
///     inline constexpr std::array newer_fields<wire::PutOp>{Since{wire::PutOp::VT_TAG, MachineVersion(3)}};
template <class Table>
inline constexpr std::array<Since<flatbuffers::voffset_t>, 0> newer_fields{};

template <>
inline constexpr std::array newer_fields<wire::WriteRequest>{
    Since<flatbuffers::voffset_t>{wire::WriteRequest::VT_RESERVE, MachineVersion(8)}};

/// Members of a union and enumerators: specialize it for the enumeration.
template <class Enum>
inline constexpr std::array<Since<Enum>, 0> newer_choices{};

template <>
inline constexpr std::array newer_choices<wire::CommandBody>{Since{wire::CommandBody::AccessChange, MachineVersion(3)}};

/// The oldest version that knows every field of `table` that is set, by a list as above.
[[nodiscard]] inline MachineVersion version_of_fields(const flatbuffers::Table& table,
                                                      std::span<const Since<flatbuffers::voffset_t>> newer) {
  MachineVersion needed(1);
  for (const auto& field : newer) {
    if (table.CheckField(field.what)) needed = std::max(needed, field.version);
  }
  return needed;
}

template <class Table>
[[nodiscard]] MachineVersion version_of(const Table* table) {
  return version_of_fields(*reinterpret_cast<const flatbuffers::Table*>(table), newer_fields<Table>);
}

template <class Enum>
[[nodiscard]] MachineVersion version_of_choice(Enum choice, std::span<const Since<Enum>> newer = newer_choices<Enum>) {
  MachineVersion needed(1);
  for (const auto& each : newer) {
    if (each.what == choice) needed = std::max(needed, each.version);
  }
  return needed;
}

}  // namespace conclave::codec
