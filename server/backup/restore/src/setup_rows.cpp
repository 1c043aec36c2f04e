#include "setup_rows.hpp"

#include <algorithm>

#include "conclave/base/setup_records.hpp"

namespace conclave::restore {
namespace {

bool is_inventory_row(codec::Table table, ByteView key) {
  return table == codec::Table::keys && key.starts_with(setup_records::inventory_prefix);
}

/// A snapshot file or a survivor may have revocations that the backup lacks.
Result<std::string> united_roles(ByteView key, ByteView one, ByteView other) {
  mvcc::RoleRow united;
  for (const ByteView value : {one, other}) {
    const auto row = codec::decode_row(codec::Table::access, key, value);
    if (!row) return fail(row.error());
    const auto& role = std::get<mvcc::RoleRow>(std::get<mvcc::AccessRow>(*row).item);
    united.name = role.name;
    united.grants.insert(united.grants.end(), role.grants.begin(), role.grants.end());
  }
  const auto keys_of = [](const mvcc::Grant& grant) { return std::tie(grant.begin, grant.end); };
  std::ranges::stable_sort(united.grants, {}, keys_of);
  united.grants.erase(std::ranges::unique(united.grants, {}, keys_of).begin(), united.grants.end());
  return codec::encode_row(mvcc::AccessRow{std::move(united)}).value;
}

}  // namespace

Result<SetupRows> setup_rows_of(const RestoredState& state) {
  const std::string roles = mvcc::name_of({mvcc::RoleRow{std::string(setup_records::revoked_role), {}}});
  SetupRows rows;
  const auto read = state.rows([&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
    if (table == codec::Table::access && key.starts_with(roles)) rows[{table, std::string(key)}] = value;
    if (!is_inventory_row(table, key)) return {};
    // With a revision that every restored state has reached, and without a lease.
    return codec::view_key_row(value).transform([&](const codec::KeyRowView& row) {
      rows[{table, std::string(key)}] = codec::encode_key_value(codec::KeyRowView{{Revision(1), Revision(1), 1, {}}, row.value});
    });
  });
  return read.transform([&] { return std::move(rows); });
}

RestoredState with_setup_rows(RestoredState state, SetupRows newest) {
  if (newest.empty()) return state;
  state.totals.reset();
  state.rows = [newest = std::move(newest), rows = std::move(state.rows)](const codec::SnapshotReader::OnRow& on_row) {
    const bool has_inventory = newest.begin()->first.first == codec::Table::keys;
    auto next = newest.begin();
    const auto name_of_next = [&] { return std::pair<codec::Table, ByteView>(next->first); };
    const auto give_next = [&] {
      const auto& [name, value] = *next++;
      return on_row(name.first, name.second, value);
    };
    Result<void> done = rows([&](codec::Table table, ByteView key, ByteView value) -> Result<void> {
      while (next != newest.end() && name_of_next() < std::pair(table, key))
        if (auto given = give_next(); !given) return given;
      if (has_inventory && is_inventory_row(table, key)) return {};
      if (next == newest.end() || name_of_next() != std::pair(table, key)) return on_row(table, key, value);
      return united_roles(key, value, (next++)->second).and_then([&](const std::string& role) { return on_row(table, key, role); });
    });
    while (done && next != newest.end()) done = give_next();
    return done;
  };
  return state;
}

}  // namespace conclave::restore
