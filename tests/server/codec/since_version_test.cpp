#include "since_version.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::codec;

namespace {

/// As if these fields of a put had come later.
constexpr std::array newer_put{Since<flatbuffers::voffset_t>{wire::PutOp::VT_SEQUENCE, MachineVersion(3)},
                               Since<flatbuffers::voffset_t>{wire::PutOp::VT_LEASE, MachineVersion(2)}};

MachineVersion version_of_put(std::uint64_t lease, bool sequence) {
  flatbuffers::FlatBufferBuilder builder;
  builder.Finish(wire::CreatePutOp(builder, 0, 0, lease, false, true, false, sequence));
  const auto* put = flatbuffers::GetRoot<wire::PutOp>(builder.GetBufferPointer());
  return version_of_fields(*reinterpret_cast<const flatbuffers::Table*>(put), newer_put);
}

/// The fields that a table has beyond those with a line in since_version.hpp. Its function Create... has a parameter for each
/// field.
template <class Table, class... Fields>
std::size_t fields_of_version_1(flatbuffers::Offset<Table> (*)(flatbuffers::FlatBufferBuilder&, Fields...)) {
  return sizeof...(Fields) - newer_fields<Table>.size();
}

}  // namespace

// The numbers are those of the first release, and never change.
TEST_CASE("every field that an operation has gained names its machine version in since_version.hpp") {
  CHECK(fields_of_version_1(wire::CreateKeys) == 3);
  CHECK(fields_of_version_1(wire::CreateRangeOp) == 12);
  CHECK(fields_of_version_1(wire::CreatePutOp) == 7);
  CHECK(fields_of_version_1(wire::CreateDeleteOp) == 2);
  CHECK(fields_of_version_1(wire::CreateCompare) == 5);
  CHECK(fields_of_version_1(wire::CreateTxnOp) == 3);
  CHECK(fields_of_version_1(wire::CreateLeaseGrant) == 4);
  CHECK(fields_of_version_1(wire::CreateLeaseRevoke) == 1);
  CHECK(fields_of_version_1(wire::CreateLeaseRenew) == 1);
  CHECK(fields_of_version_1(wire::CreateCompact) == 1);
}

TEST_CASE("a request needs the version that brought the newest of the fields it sets") {
  CHECK(version_of_put(0, false) == MachineVersion(1));
  CHECK(version_of_put(7, false) == MachineVersion(2));
  CHECK(version_of_put(0, true) == MachineVersion(3));
  CHECK(version_of_put(7, true) == MachineVersion(3));
}

TEST_CASE("a request needs the version that brought its kind") {
  constexpr std::array newer{Since<wire::OpBody>{wire::OpBody::DeleteOp, MachineVersion(4)}};
  CHECK(version_of_choice(wire::OpBody::DeleteOp, std::span<const Since<wire::OpBody>>(newer)) == MachineVersion(4));
  CHECK(version_of_choice(wire::OpBody::PutOp, std::span<const Since<wire::OpBody>>(newer)) == MachineVersion(1));
}
