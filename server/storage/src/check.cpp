#include "conclave/storage/check.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "catch_up.hpp"
#include "durable_mark.hpp"
#include "identity.hpp"
#include "log_reader.hpp"
#include "log_recovery.hpp"
#include "machine_loader.hpp"
#include "revision_times.hpp"
#include "scratch_copy.hpp"

namespace conclave::storage {
namespace {

using SayLine = std::function<void(const std::string&)>;

/// Verifies every row, including the history that a start does not read.
Result<std::uint64_t> count_rows(StateTable& table) {
  std::uint64_t rows = 0;
  const auto verify = [&](codec::Table kind, ByteView key, ByteView value) -> Result<bool> {
    if (auto row = codec::decode_row(kind, key, value); !row.has_value()) return fail(row.error());
    ++rows;
    return true;
  };
  if (auto scanned = table.scan({}, verify); !scanned.has_value()) return fail(scanned.error());
  return rows;
}

/// Checks that the state's last applied entry matches the log, if the log still has that index.
Result<void> check_meeting(const LogIndex& index, const mvcc::MetaRow& meta) {
  if (meta.applied.is_zero() || !index.find(meta.applied)) return {};
  const auto rows = read_entries(index, meta.applied, 1);
  if (!rows.has_value()) return fail(rows.error());
  if (rows->empty() || rows->front().entry->id.term == meta.applied_term) return {};
  return fail(Errc::corruption, "the state is at index " + to_string(meta.applied) + " of term " + to_string(meta.applied_term) +
                                    ", but the log entry at that index has term " + to_string(rows->front().entry->id.term));
}

/// With `say` every row is verified; without it only those that the machine needs are read.
Result<std::unique_ptr<mvcc::Machine>> machine_in(WtConnection& connection, std::uint64_t generation, const SayLine& say) {
  auto table = StateTable::open(connection, generation);
  if (!table.has_value()) return fail(table.error());
  const auto rows = say ? count_rows(*table) : Result<std::uint64_t>(0);
  if (!rows.has_value()) return fail(rows.error());
  auto machine = load_machine(*table, {});
  if (machine.has_value() && say) say("state: " + std::to_string(*rows) + " rows, as of index " + to_string((*machine)->applied()));
  return machine;
}

Result<std::unique_ptr<mvcc::Machine>> read_checkpoint(const std::filesystem::path& root, std::uint64_t generation, LogSink& log,
                                                       const SayLine& say) {
  auto connection = WtConnection::open(root / "db", "config_base=false,use_environment=false,mmap=false,log=(enabled=false)", log);
  if (!connection.has_value()) return fail(connection.error());
  auto machine = machine_in(**connection, generation, say);
  static_cast<void>((*connection)->close());  // the copy is discarded, so it does not matter what a close fails to write
  return machine;
}

/// How far the log is applied.
enum class ReplayTo : std::uint8_t { committed, end };

Result<StoppedMember> read_log_and_state(const std::filesystem::path& root, ReplayTo extent, const engine::BatchCodec& batches,
                                         LogSink& log, const SayLine& say) {
  const auto mark = DurableMark::open(root);
  if (!mark.has_value()) return fail(mark.error());
  SegmentDirectory segments(root / "log", 0);
  const auto head = read_head(segments);
  if (!head.has_value()) return fail(head.error());
  if (auto whole = check_mark(*mark, *head); !whole.has_value()) return fail(whole.error());
  auto machine = read_checkpoint(root, head->generation, log, say);
  if (!machine.has_value()) return fail(machine.error());
  const mvcc::MetaRow meta = (*machine)->meta();

  LogIndex index;
  const Index last =
      std::max(meta.applied, extent == ReplayTo::end ? head->last.index : std::min(mark->settled(), head->last.index));
  const auto recovered = recover_log(segments, index, last, 0);
  if (!recovered.has_value()) return fail(recovered.error());
  if (say)
    say("log: " + std::to_string(head->sequence) + " writes, the last one with index " + to_string(head->last.index) + " of term " +
        to_string(head->last.term));
  if (head->last.index < meta.applied)
    return fail(Errc::corruption,
                "the log ends at index " + to_string(head->last.index) + ", but the state is at " + to_string(meta.applied));
  if (auto meets = check_meeting(index, meta); !meets.has_value()) return fail(meets.error());
  const auto replayed =
      replay(index, last, batches, **machine, [](const std::vector<mvcc::StateDelta>&) { return Result<void>(); });
  if (!replayed.has_value()) return fail(replayed.error());

  StoppedMember member;
  member.fresh = head->sequence == 0;
  member.membership = recovered->memberships.at(head->last.index);
  member.machine = std::move(*machine);
  return member;
}

Result<Identity> identity_in(const std::filesystem::path& directory) {
  const auto path = directory / "IDENTITY";
  const auto there = is_there(path);
  if (!there.has_value()) return fail(there.error());
  if (!*there)
    return fail(Errc::wrong_member, directory.string() + " is not a data directory: it has no IDENTITY file; check the path");
  return read_file(path).and_then([&](const std::string& text) { return decode_identity(text, path); });
}

}  // namespace

Result<void> check_directory(const std::filesystem::path& directory, const engine::BatchCodec& batches, LogSink& log,
                             const std::function<void(const std::string&)>& say) {
  const auto owner = identity_in(directory).transform([](const Identity& identity) { return identity.owner; });
  if (!owner.has_value()) return fail(owner.error());
  const auto copy = ScratchCopy::of(directory);
  if (!copy.has_value()) return fail(copy.error());
  say("member: " + owner->name + " of cluster " + to_string(owner->cluster) + " (token \"" + owner->cluster_token + "\")");
  const auto has_mark = is_there(copy->path() / "MARK");
  if (!has_mark.has_value()) return fail(has_mark.error());
  if (!*has_mark) return fail(Errc::corruption, (directory / "MARK").string() + " is missing");
  const auto member = read_log_and_state(copy->path(), ReplayTo::committed, batches, log, say);
  if (!member.has_value()) return fail(copy->in_terms_of_original(member.error()));
  const mvcc::Machine& machine = *member->machine;
  say("together: revision " + to_string(machine.revision()) + ", hash " + std::to_string(machine.state_hash()) + " at index " +
      to_string(machine.applied()));
  return {};
}

Result<StoppedMember> read_stopped_member(const std::filesystem::path& directory, const engine::BatchCodec& batches, LogSink& log,
                                          const std::filesystem::path& scratch) {
  auto identity = identity_in(directory);
  if (!identity.has_value()) return fail(identity.error());
  const auto copy = ScratchCopy::of(directory, scratch);
  if (!copy.has_value()) return fail(copy.error());
  auto member = read_log_and_state(copy->path(), ReplayTo::end, batches, log, {});
  if (!member.has_value()) return fail(copy->in_terms_of_original(member.error()));
  member->owner = std::move(identity->owner);
  member->incarnation = identity->incarnation;
  member->last_write_millis = last_write_millis(directory);
  return member;
}

}  // namespace conclave::storage
