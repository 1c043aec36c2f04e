#include "conclave/restore/state_rows.hpp"

#include <utility>

#include "conclave/base/crc32c.hpp"
#include "conclave/base/prng.hpp"

namespace conclave::restore {

void StateDigest::add(codec::Table table, ByteView key, ByteView value) {
  if (table == codec::Table::history) return;
  const std::uint64_t row = (std::uint64_t{crc32c(key, static_cast<std::uint32_t>(table))} << 32) | crc32c(value);
  value_ = Prng(value_ ^ row).next();
}

RestoredState renewed(RestoredState state, std::uint64_t margin) {
  state.meta.revision = Revision(state.meta.revision.value() + margin);
  state.digest.reset();
  state.meta.compacted = state.meta.revision;
  const auto meta = codec::encode_meta(state.meta);
  state.rows = [meta, rows = std::move(state.rows)](const codec::SnapshotReader::OnRow& on_row) {
    return rows([&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
      if (table == codec::Table::history) return {};
      return on_row(table, key, table == codec::Table::meta ? ByteView(meta.value) : value);
    });
  };
  return state;
}

}  // namespace conclave::restore
