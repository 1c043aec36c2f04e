#include "proto_view.hpp"

namespace conclave::restore {
namespace {

struct ProtoField {
  std::uint64_t id = 0;
  std::uint64_t number = 0;
  ByteView bytes;
};

bool take_varint(ByteView& rest, std::uint64_t& number) {
  number = 0;
  for (unsigned shift = 0; shift < 64 && !rest.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(rest.front());
    rest.remove_prefix(1);
    number |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

/// False at the first byte that begins no field.
template <class Visit>
bool each_field(ByteView rest, const Visit& visit) {
  enum WireType : std::uint8_t { varint = 0, fixed64 = 1, delimited = 2, fixed32 = 5 };
  while (!rest.empty()) {
    std::uint64_t tag = 0;
    if (!take_varint(rest, tag) || tag >> 3 == 0) return false;
    ProtoField field{tag >> 3, 0, {}};
    std::uint64_t size = 0;
    switch (tag & 7) {
      case varint:
        if (!take_varint(rest, field.number)) return false;
        break;
      case delimited:
        if (!take_varint(rest, size)) return false;
        break;
      case fixed64: size = 8; break;
      case fixed32: size = 4; break;
      default: return false;
    }
    if (size > rest.size()) return false;
    field.bytes = rest.substr(0, size);
    rest.remove_prefix(size);
    visit(field);
  }
  return true;
}

/// Of several, the last one counts.
ProtoField find_field(ByteView bytes, std::uint32_t id) {
  ProtoField found;
  each_field(bytes, [&](const ProtoField& field) {
    if (field.id == id) found = field;
  });
  return found;
}

}  // namespace

std::optional<ProtoView> ProtoView::parse(ByteView bytes) {
  if (!each_field(bytes, [](const ProtoField&) {})) return std::nullopt;
  return ProtoView(bytes);
}

bool ProtoView::has(std::uint32_t field) const { return find_field(bytes_, field).id != 0; }
std::uint64_t ProtoView::number(std::uint32_t field) const { return find_field(bytes_, field).number; }
ByteView ProtoView::bytes(std::uint32_t field) const { return find_field(bytes_, field).bytes; }

std::vector<ByteView> ProtoView::repeated(std::uint32_t field) const {
  std::vector<ByteView> all;
  each_field(bytes_, [&](const ProtoField& found) {
    if (found.id == field) all.push_back(found.bytes);
  });
  return all;
}

}  // namespace conclave::restore
