#include "conclave/gateway_core/kv_hash.hpp"

#include "conclave/base/crc32c.hpp"
#include "conclave/gateway_core/kv_answer.hpp"
#include "conclave/test/catch.hpp"

namespace conclave::gateway {

TEST_CASE("the hash of rows is the checksum of their protobuf messages, wherever the pages end") {
  std::vector<mvcc::KeyValuePtr> rows;
  std::uint32_t expected = 1;
  for (std::uint64_t i = 0; i < 400; ++i) {
    const mvcc::KeyValue::Versions versions{Revision(i + 1), Revision((i + 1) << (i % 50)), i + 1, LeaseId(i % 2 == 0 ? 0 : ~i)};
    const std::string key = std::to_string(i) + std::string(i % 97 == 1 ? 8000 : i % 150, 'k');
    rows.push_back(mvcc::make_key_value(key, std::string(i % 7 == 0 ? i * i / 4 : i, static_cast<char>(i)), versions));
    mvccpb::KeyValue message;
    write(*rows.back(), message);
    expected = crc32c(message.SerializeAsString(), expected);
  }
  const std::span<const mvcc::KeyValuePtr> all(rows);
  const std::size_t cut = GENERATE(0U, 1U, 13U, 399U);
  CHECK(hash_rows(all.subspan(cut), hash_rows(all.first(cut), 1)) == expected);
}

}  // namespace conclave::gateway
