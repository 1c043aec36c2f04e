#include "conclave/restore/state_rows.hpp"

#include <utility>

#include "conclave/base/assert.hpp"
#include "conclave/base/crc32c.hpp"
#include "conclave/base/prng.hpp"

namespace conclave::restore {

Result<void> StateTotals::add(codec::Table table, ByteView key, ByteView value) {
  if (table == codec::Table::history) return {};
  const std::uint64_t row = (std::uint64_t{crc32c(key, static_cast<std::uint32_t>(table))} << 32) | crc32c(value);
  digest = Prng(digest ^ row).next();
  if (table == codec::Table::keys) ++keys;
  if (table != codec::Table::leases && table != codec::Table::access) return {};
  const auto decoded = codec::decode_row(table, key, value);
  if (!decoded) return fail(decoded.error());
  if (const auto* lease = std::get_if<mvcc::LeaseRow>(&*decoded)) {
    if (!lease->session) ++leases;
    return {};
  }
  const auto& item = std::get<mvcc::AccessRow>(*decoded).item;
  if (const auto* settings = std::get_if<mvcc::AccessSettings>(&item)) access_control = settings->enabled;
  if (std::holds_alternative<mvcc::UserRow>(item)) ++users;
  if (std::holds_alternative<mvcc::RoleRow>(item)) ++roles;
  if (std::holds_alternative<mvcc::QuotaRow>(item)) ++quotas;
  return {};
}

Result<StateTotals> totals_of(const RestoredState& state) {
  if (state.totals) return *state.totals;
  StateTotals totals;
  return state.rows(std::bind_front(&StateTotals::add, &totals)).transform([&] { return totals; });
}

RestoredState without_history(RestoredState state, const mvcc::MetaRow& meta) {
  CONCLAVE_ASSERT(meta.compacted == meta.revision);
  state.meta = meta;
  state.totals.reset();
  state.rows = [row = codec::encode_meta(meta), rows = std::move(state.rows)](const codec::SnapshotReader::OnRow& on_row) {
    return rows([&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
      if (table == codec::Table::history) return {};
      return on_row(table, key, table == codec::Table::meta ? ByteView(row.value) : value);
    });
  };
  return state;
}

}  // namespace conclave::restore
