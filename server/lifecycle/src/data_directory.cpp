#include "data_directory.hpp"
#include <algorithm>
#include <fstream>
#include "conclave/raft/membership_change.hpp"
#include "conclave/storage/check.hpp"
#include "conclave/storage/damage.hpp"
#include "conclave/storage/replacement.hpp"
#include "conclave/storage/storage.hpp"

namespace conclave::lifecycle {
namespace {

void note_access_row(const mvcc::Row& row, Administrators& administrators) {
  const auto& item = std::get<mvcc::AccessRow>(row).item;
  if (const auto* settings = std::get_if<mvcc::AccessSettings>(&item)) administrators.access_control = settings->enabled;
  const auto* user = std::get_if<mvcc::UserRow>(&item);
  if (user != nullptr && std::ranges::count(user->roles, mvcc::root_name) != 0)
    administrators.verifiers[user->name] = user->verifier;
}

/// A summary that cannot be written or read is made again.
std::optional<StateCopy> set_aside_copy(const Options& options, LogSink& log) {
  const auto directory = set_aside_path(options);
  std::error_code ignored;
  if (!std::filesystem::exists(directory / "IDENTITY", ignored) ||
      std::filesystem::exists(directory / storage::damaged_mark_name, ignored))
    return std::nullopt;
  std::string line;
  std::getline(std::ifstream(directory / "SUMMARY"), line);
  std::optional<StateCopy> copy = decode_copy(line);
  if (!copy) {
    const auto survivor = read_closed_directory(options, directory, log);
    if (!survivor) return std::nullopt;
    copy = restore::copy_of(*survivor);
    summarize_set_aside(options, *copy);
  }
  copy->kind = StateCopy::Kind::set_aside;
  return copy;
}

}  // namespace

Result<Administrators> administrators_in(const restore::RestoredState& state) {
  Administrators administrators;
  const auto read = state.rows([&](codec::Table table, ByteView key, ByteView value) {
    if (table != codec::Table::access) return Result<void>();
    return codec::decode_row(table, key, value).transform([&](const mvcc::Row& row) { note_access_row(row, administrators); });
  });
  return read.transform([&] { return administrators; });
}

Administrators administrators_in(const engine::Engine& engine) {
  // Nobody is known as root during a long apply, or before the member has the cluster's users. A voter without a leader will get
  // no more than it has.
  const raft::Core& core = engine.core();
  const bool has_all =
      !engine.timeline().id.is_zero() || (!core.leader() && raft::is_voter(core.membership(), engine.status().member));
  const bool is_known = !engine.is_applying_long() && has_all;
  Administrators administrators{.access_control = !is_known, .is_known = is_known};
  if (!engine.is_applying_long())
    engine.machine().for_each_row(mvcc::Table::access, [&](const mvcc::Row& row) { note_access_row(row, administrators); });
  return administrators;
}

std::filesystem::path set_aside_path(const Options& options) {
  return std::filesystem::path(options.data_dir) / storage::set_aside_name;
}

void summarize_set_aside(const Options& options, const StateCopy& copy) {
  std::ofstream(set_aside_path(options) / "SUMMARY") << encode_copy(copy);
}

void add_last_write(const Options& options, PeerReport& report) {
  report.copies.at(0).millis = storage::last_write_millis(options.data_dir).value_or(0);
}

action::Inspect::Outcome inspect(const Options& options, LogSink& log) {
  if (auto finished = options.doctor ? Result<void>() : storage::finish_replacement(options.data_dir); !finished)
    return fail(finished.error());
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner && owner.error().code != Errc::corruption) return fail(owner.error());
  // A note that cannot be read counts as a damaged one, which the data replaces.
  const auto peers = storage::read_peers_note(options.data_dir);
  if (!peers && owner && !*owner) return fail(peers.error());
  action::Inspect::Contents contents{.peers_note = peers.value_or("unreadable")};
  if (!owner) {
    if (options.doctor) return fail(owner.error());
    contents.damage = owner.error();
    return contents;
  }
  contents.set_aside = set_aside_copy(options, log);
  if (!options.force_new_cluster && !options.doctor) {
    if (auto forgotten = storage::forget_recovery(options.data_dir, forced_recovery_id); !forgotten) return fail(forgotten.error());
  }
  if (!*owner) return contents;
  contents.owner = {(*owner)->name, (*owner)->cluster_token, (*owner)->cluster, (*owner)->member};
  const auto note = storage::read_rival_note(options.data_dir);
  if (!note) return fail(note.error());
  contents.rival_note = *note;
  const std::string recovery_id = config_of(options).recovery_id;
  const auto used = recovery_id.empty() ? false : storage::is_recovery_used(options.data_dir, recovery_id);
  if (!used) return fail(used.error());
  contents.is_recovery_id_used = *used;
  return contents;
}

action::GiveUp::Outcome give_up(const Options& options, const action::GiveUp& request) {
  if (!request.copy) return storage::give_up_damaged_data(options.data_dir, request.damage, request.keeps_files);
  if (!request.keeps_files) return storage::discard_data(options.data_dir);
  return storage::set_data_aside(options.data_dir).transform([&] { summarize_set_aside(options, *request.copy); });
}

/// A container may have no other writable place than the data directory.
Result<restore::Survivor> read_closed_directory(const Options& options, const std::filesystem::path& directory, LogSink& log) {
  if (options.doctor) return restore::open_survivor(directory, log);  // it changes nothing
  const auto scratch = storage::make_scratch_directory(options.data_dir);
  if (!scratch) return fail(scratch.error());
  auto survivor = restore::open_survivor(directory, log, *scratch);
  if (auto cleaned = storage::finish_replacement(options.data_dir); !cleaned) return fail(cleaned.error());
  return survivor;
}

OwnView view_of(const Identity& self, const restore::Survivor& survivor) {
  OwnView view{self, restore::report_of(survivor), survivor.membership,
               administrators_in(survivor.state).value_or(Administrators{true})};
  view.self.incarnation = survivor.incarnation;
  return view;
}

}  // namespace conclave::lifecycle
