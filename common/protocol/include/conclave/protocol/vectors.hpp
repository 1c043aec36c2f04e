#pragma once

#include <flatbuffers/flatbuffers.h>

#include <cstdint>
#include <cstring>
#include <string>
#include <type_traits>
#include <vector>

#include "conclave/base/bytes.hpp"

/// Reading and writing vectors. Elements are read by copying: verification makes sure that a vector lies within the buffer, not that
/// its elements stand where the processor wants them, and damaged bytes need not.
namespace conclave::protocol {

[[nodiscard]] inline std::uint64_t number_at(const flatbuffers::Vector<std::uint64_t>& vector, flatbuffers::uoffset_t i) {
  std::uint64_t number = 0;
  std::memcpy(&number, vector.Data() + std::size_t{i} * sizeof number, sizeof number);
  return flatbuffers::EndianScalar(number);
}

template <class Struct>
[[nodiscard]] Struct struct_at(const flatbuffers::Vector<const Struct*>& vector, flatbuffers::uoffset_t i) {
  static_assert(std::is_trivially_copyable_v<Struct>);
  Struct copy;
  std::memcpy(&copy, vector.Data() + std::size_t{i} * sizeof copy, sizeof copy);
  return copy;
}

/// Copies `bytes` into the builder. Empty ones are left out, which every reader takes to mean the same.
inline flatbuffers::Offset<flatbuffers::Vector<std::uint8_t>> bytes_of(flatbuffers::FlatBufferBuilder& to, ByteView bytes) {
  if (bytes.empty()) return 0;
  return to.CreateVector(reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
}

using WireStrings = flatbuffers::Vector<flatbuffers::Offset<flatbuffers::String>>;

/// An empty list is left out, so that a program which does not know the field has no reason to refuse the table.
inline flatbuffers::Offset<WireStrings> write_strings(flatbuffers::FlatBufferBuilder& to, const std::vector<std::string>& strings) {
  if (strings.empty()) return 0;
  return to.CreateVectorOfStrings(strings);
}

[[nodiscard]] inline std::vector<std::string> read_strings(const WireStrings* from) {
  std::vector<std::string> strings;
  for (flatbuffers::uoffset_t i = 0; from != nullptr && i < from->size(); ++i) strings.push_back(from->Get(i)->str());
  return strings;
}

}  // namespace conclave::protocol
