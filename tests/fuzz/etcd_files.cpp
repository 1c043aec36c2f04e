// The files of etcd that an import reads: its database, its write-ahead log, and the snapshot of its v2 store.
#include <string>
#include <utility>

#include "conclave/mvcc/machine.hpp"
#include "conclave/restore_core/etcd_log.hpp"
#include "fuzz.hpp"

using namespace conclave;
using namespace conclave::restore;

namespace {

/// In the input a marker stands for the zeros up to the end of a page. Mutations then hit bytes that matter, and move no other
/// page.
std::string with_whole_pages(ByteView input) {
  constexpr ByteView marker = "<PAGE>";
  constexpr std::size_t page_bytes = 4096;
  std::string file;
  for (std::size_t end = input.find(marker); end != ByteView::npos; end = input.find(marker)) {
    file.append(input.substr(0, end));
    file.resize((file.size() / page_bytes + 1) * page_bytes);
    input.remove_prefix(end + marker.size());
  }
  return file.append(input);
}

void demand_a_state(const EtcdDatabaseView& database) {
  mvcc::Machine machine;
  std::pair<codec::Table, std::string> last;
  const auto given = give_rows(database, WithHistory::yes, [&](codec::Table table, ByteView key, ByteView value) {
    fuzz::demand(std::exchange(last, {table, std::string(key)}) < std::pair(table, std::string(key)), "rows ascend");
    return codec::decode_row(table, key, value).and_then([&](mvcc::Row row) { return machine.restore(std::move(row)); });
  });
  fuzz::demand(given && machine.finish_restore(), "a database that was accepted gives a state that a member loads");
  fuzz::demand(machine.data_bytes() == database.data_bytes, "the import counts bytes as the quota does");
  machine.check_invariants();
}

}  // namespace

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView input = fuzz::text_of(data, size);
  (void)read_log_tail({{"only.wal", input}}, 2);
  (void)check_no_v2_data(input);

  // A request may follow the database. In a real log, checksums would keep mutations from reaching it.
  constexpr ByteView marker = "<REQUEST>";
  const std::size_t end = input.find(marker);
  const std::string file = with_whole_pages(input.substr(0, end));
  const mvcc::Limits limits;
  const auto index = etcd_first_index(file);
  auto database = read_etcd_database(file, limits);
  if (!database) return 0;
  fuzz::demand(index && *index <= database->meta.applied, "the last page has no revision beyond the database's");
  if (end != ByteView::npos && !settle_log_tail({1, {input.substr(end + marker.size())}}, limits, *database)) return 0;
  demand_a_state(*database);
  return 0;
}
