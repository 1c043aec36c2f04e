#include "state_scrub.hpp"

#include <algorithm>

#include "conclave/base/crc32c.hpp"
#include "own_rows.hpp"

namespace conclave::storage {
namespace {

constexpr std::size_t scrubbed_places_max = 1024;

/// The row as this member would store it. Empty: it refers to a value that is not stored here.
Result<std::string> encode_for_here(ValueStore& values, mvcc::HistoryRow row) {
  bool refers = false;
  for (mvcc::EventBatchPtr& shared : row.batches) {
    const auto batch = std::make_shared<mvcc::EventBatch>(*shared);
    shared = batch;
    for (mvcc::Event& event : batch->events) {
      for (mvcc::KeyValuePtr* const kv : {&event.kv, &event.prev}) {
        const auto usable = *kv && is_reference(**kv) ? values.has(**kv) : Result<bool>(true);
        auto stored = usable ? values.refer_to(*kv) : fail(usable.error());
        if (!stored) return fail(stored.error());
        if (!*usable) return std::string();
        *kv = std::move(*stored);
        refers = refers || (*kv && is_reference(**kv));
      }
    }
  }
  std::string bytes = codec::encode_history(row).value;
  if (refers) codec::mark_references(bytes);
  return bytes;
}

Result<bool> mend_row(StateTable& table, const PieceName& name, const HistoryPlace& place, ByteView copy, Revision compacted) {
  const std::string key = codec::history_key(name.last, name.part);
  const auto decoded = codec::decode_stored_row(codec::Table::history, key, copy);
  if (!decoded) return false;
  const auto& row = std::get<mvcc::HistoryRow>(*decoded);
  const auto bytes = encode_for_here(table.values(), row);
  if (!bytes) return fail(bytes.error());
  const auto mended = [] { return true; };
  if (bytes->size() == place.bytes && crc32c(*bytes) == place.checksum)
    return table.history_files().patch(place, *bytes).transform(mended);
  // The oldest row may begin with revisions that are compacted, and that nobody has any more.
  const bool is_rest_of_oldest = name.part == 0 && name.first == compacted && row.batches.size() == name.last.minus(compacted) + 1;
  if (!is_rest_of_oldest || bytes->empty() || bytes->size() >= place.bytes) return false;
  return table.shorten_history_row(key, place, *bytes).transform(mended);
}

}  // namespace

StateScrub::StateScrub(const StateTable& table, Revision newest)
    : newest_(newest), runs_(table.runs().all().begin(), table.runs().all().end()) {}

Result<std::uint64_t> StateScrub::step(StateTable& table, Revision compacted, std::size_t bytes, std::vector<Damage>& found) {
  if (stage_ != Stage::runs) return read_places(table, compacted, bytes, found);
  auto read = read_run(bytes);
  if (read || read.error().code != Errc::corruption) return read;
  run_problem_ = read.error().context;
  runs_.clear();
  return 0;
}

Result<std::uint64_t> StateScrub::read_places(StateTable& table, Revision compacted, std::size_t bytes,
                                              std::vector<Damage>& found) {
  const bool of_values = stage_ == Stage::values;
  std::vector<PieceName> names;
  std::vector<HistoryPlace> places;
  std::uint64_t taken = 0;
  const std::string from = std::max(std::exchange(next_, {}), of_values ? std::string() : codec::history_key(compacted));
  const auto listed = table.scan_places(of_values ? own_rows::value_place : state_key(codec::Table::history, {}), from,
                                        [&](ByteView key, Revision revision, const HistoryPlace& place) {
                                          if (revision > newest_) return false;
                                          if (taken >= bytes || places.size() == scrubbed_places_max) {
                                            next_ = key;
                                            return false;
                                          }
                                          PieceName& name = names.emplace_back(PieceName{revision, revision});
                                          if (of_values) {
                                            name.key = key.substr(8);
                                          } else {
                                            name.first =
                                                std::clamp(std::exchange(row_ended_, revision).next(), compacted, revision);
                                            for (const char byte : key.substr(8))
                                              name.part = (name.part << 8U) | static_cast<unsigned char>(byte);
                                          }
                                          taken += places.emplace_back(place).bytes;
                                          return true;
                                        });
  if (!listed) return fail(listed.error());
  if (next_.empty()) stage_ = of_values ? Stage::history : Stage::runs;
  HistoryFiles& files = of_values ? table.values().files() : table.history_files();
  const auto verified =
      files.verify(places, [&](std::size_t index, const Error& why) { found.push_back({names[index], why.context}); });
  return verified.transform([&] { return taken; });
}

/// The open file would hide that its name is gone, and its index is in memory. A run that was merged meanwhile has been read by
/// that.
Result<std::uint64_t> StateScrub::read_run(std::size_t bytes) {
  const std::shared_ptr<const Run> run = runs_.back().lock();
  if (run && !reopened_) {
    auto reopened = Run::open(run->path(), run->info());
    if (!reopened) return fail(reopened.error());
    reopened_ = std::move(*reopened);
  }
  std::uint64_t taken = 0;
  for (DirectBuffer buffer; run && block_ < run->blocks().size(); ++block_) {
    if (taken >= bytes) return taken;
    const RunBlock& block = run->blocks()[block_];
    const auto read = reopened_->read(block, block, buffer).and_then([&] { return run->verify(block, buffer.view()); });
    if (!read) return fail(read.error());
    taken += block.bytes;
  }
  runs_.pop_back();
  reopened_.reset();
  block_ = 0;
  return taken;
}

Result<bool> mend_piece(StateTable& table, const PieceName& name, ByteView copy, Revision compacted) {
  const bool is_value = !name.key.empty();
  const std::string key = codec::history_key(name.last, name.part) + name.key;
  std::optional<HistoryPlace> place;
  const auto found = table.scan_places(is_value ? own_rows::value_place : state_key(codec::Table::history, {}), key,
                                       [&](ByteView first, Revision, const HistoryPlace& at) {
                                         if (first == key) place = at;
                                         return false;
                                       });
  if (!found) return fail(found.error());
  if (!place || copy.empty()) return !place;
  if (!is_value) return mend_row(table, name, *place, copy, compacted);
  if (copy.size() != place->bytes || crc32c(copy) != place->checksum) return false;
  return table.values().files().patch(*place, copy).transform([] { return true; });
}

}  // namespace conclave::storage
