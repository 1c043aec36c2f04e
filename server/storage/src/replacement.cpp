#include "conclave/storage/replacement.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <system_error>

#include "identity.hpp"
#include "new_directory.hpp"

namespace conclave::storage {
namespace {

// The old data moves into one of these, whose name says what becomes of it.
constexpr const char* discarding_name = "discarding.part";
constexpr const char* setting_aside_name = "setting-aside.part";

constexpr const char* replacement_name = "replacement.part";
constexpr const char* scratch_name = "scratch.part";
constexpr const char* rival_note_name = "RIVAL";

bool is_members_file(const std::filesystem::path& name) {
  constexpr std::array<std::string_view, 9> stems = {"IDENTITY", rival_note_name, "INCARNATION", "MARK",     "TIMES",
                                                     "BALLAST",  "log",           "db",          "snapshots"};
  const bool is_whole_or_new = !name.has_extension() || name.extension() == ".new";
  return outlives_data(name) || (is_whole_or_new && std::ranges::count(stems, name.stem().string()) != 0);
}

Result<void> remove_tree(const std::filesystem::path& path) {
  std::error_code code;
  std::filesystem::remove_all(path, code);
  if (code) return fail(Errc::io_error, "cannot remove " + path.string() + ": " + code.message());
  return sync_directory(path.parent_path());
}

/// Requires that IDENTITY has moved to `target`. Crash argument: `target` keeps its name until the rest has followed.
Result<void> move_out_rest(const std::filesystem::path& root, const char* target) {
  const auto names = names_in_directory(root);
  if (!names) return fail(names.error());
  for (const auto& name : *names) {
    if (outlives_data(name) || name == target || name == replacement_name) continue;
    if (auto moved = rename_file(root / name, root / target / name); !moved) return moved;
  }
  if (auto freed = remove_file(root / target / "BALLAST"); !freed) return freed;
  if (auto synced = sync_directory(root / target); !synced) return synced;
  if (auto synced = sync_directory(root); !synced) return synced;
  if (std::string_view(target) == discarding_name) return remove_tree(root / target);
  // What was set aside before may be the only copy of acknowledged writes.
  const auto has_earlier = is_there(root / set_aside_name);
  if (!has_earlier) return fail(has_earlier.error());
  if (*has_earlier) {
    if (auto kept = rename_file(root / set_aside_name, root / target / set_aside_name); !kept) return kept;
    if (auto synced = sync_directory(root / target); !synced) return synced;
  }
  if (auto moved = rename_file(root / target, root / set_aside_name); !moved) return moved;
  return sync_directory(root);
}

/// Crash argument: IDENTITY moves first. Before that nothing has changed, and afterwards no member opens what is left.
Result<void> move_out(const std::filesystem::path& root, const char* target) {
  if (auto made = make_directory(root / target); !made) return made;
  if (auto synced = sync_directory(root); !synced) return synced;
  if (auto moved = rename_file(root / "IDENTITY", root / target / "IDENTITY"); !moved) return moved;
  if (auto synced = sync_directory(root / target); !synced) return synced;
  if (auto synced = sync_directory(root); !synced) return synced;
  return move_out_rest(root, target);
}

/// A replacement is complete before the old IDENTITY moves, so it is used if that has moved and dropped otherwise.
Result<void> finish_part(const std::filesystem::path& root, const char* part) {
  const auto has_data = is_there(root / "IDENTITY");
  if (!has_data) return fail(has_data.error());
  if (*has_data || std::string_view(part) == scratch_name) return remove_tree(root / part);
  return std::string_view(part) == replacement_name ? move_into_place(root / part, root) : move_out_rest(root, part);
}

/// A missing file stands for the empty text.
Result<std::string> read_note(const std::filesystem::path& path) {
  return is_there(path).and_then([&](bool there) { return there ? read_file(path) : Result<std::string>(); });
}

Result<void> write_note(const std::filesystem::path& path, const std::string& note) {
  if (!note.empty()) return write_file_atomically(path, note);
  return remove_file(path).and_then([&] { return sync_directory(path.parent_path()); });
}

/// One on each line.
Result<std::string> used_recoveries(const std::filesystem::path& root) { return read_note(root / recoveries_name); }

Result<void> write_recoveries(const std::filesystem::path& root, const std::string& added, const std::filesystem::path& target) {
  const auto used = used_recoveries(root);
  if (!used) return fail(used.error());
  return write_file_atomically(target / recoveries_name, *used + added + "\n");
}

}  // namespace

Result<void> finish_replacement(const std::filesystem::path& directory) {
  for (const char* part : {scratch_name, discarding_name, setting_aside_name, replacement_name}) {
    // Whoever opens the directory next reports why it cannot be read.
    if (!is_there(directory / part).value_or(false)) continue;
    const auto lock = lock_directory(directory);
    if (!lock) return fail(lock.error());
    if (auto finished = finish_part(directory, part); !finished) return finished;
  }
  return {};
}

Result<void> discard_data(const std::filesystem::path& directory) {
  const auto lock = lock_directory(directory);
  if (!lock) return fail(lock.error());
  auto names = names_in_directory(directory);
  if (!names) return fail(names.error());
  // A directory of that name has etcd's data.
  if (std::error_code ignored; std::filesystem::is_regular_file(directory / etcd_guard_name, ignored))
    std::erase(*names, std::filesystem::path(etcd_guard_name));
  return move_out(directory, std::ranges::all_of(*names, is_members_file) ? discarding_name : setting_aside_name);
}

Result<void> set_data_aside(const std::filesystem::path& directory) {
  const auto lock = lock_directory(directory);
  if (!lock) return fail(lock.error());
  return move_out(directory, setting_aside_name);
}

Result<void> replace_data(const std::filesystem::path& directory, const std::string& recovery_id,
                          const std::function<Result<void>(const std::filesystem::path&)>& fill) {
  const auto lock = lock_directory(directory);
  if (!lock) return fail(lock.error());
  const auto replacement = directory / replacement_name;
  auto filled = fill(replacement);
  if (filled && !recovery_id.empty()) filled = write_recoveries(directory, recovery_id, replacement);
  if (!filled) {
    static_cast<void>(remove_tree(replacement));
    return filled;
  }
  if (auto moved = move_out(directory, setting_aside_name); !moved) return moved;
  return move_into_place(replacement, directory);
}

Result<bool> is_recovery_used(const std::filesystem::path& directory, const std::string& recovery_id) {
  return used_recoveries(directory).transform(
      [&](const std::string& used) { return ("\n" + used).find("\n" + recovery_id + "\n") != std::string::npos; });
}

Result<void> mark_recovery_used(const std::filesystem::path& directory, const std::string& recovery_id) {
  const auto used = is_recovery_used(directory, recovery_id);
  if (!used) return fail(used.error());
  if (*used) return {};
  const auto lock = lock_directory(directory);  // which also creates it
  return lock ? write_recoveries(directory, recovery_id, directory) : fail(lock.error());
}

Result<void> forget_recovery(const std::filesystem::path& directory, const std::string& recovery_id) {
  auto used = used_recoveries(directory);
  if (!used) return fail(used.error());
  const std::size_t at = ("\n" + *used).find("\n" + recovery_id + "\n");
  if (at == std::string::npos) return {};
  const auto lock = lock_directory(directory);
  return lock ? write_note(directory / recoveries_name, used->erase(at, recovery_id.size() + 1)) : fail(lock.error());
}

Result<std::string> read_rival_note(const std::filesystem::path& directory) { return read_note(directory / rival_note_name); }

Result<void> write_rival_note(const std::filesystem::path& directory, const std::string& note) {
  return write_note(directory / rival_note_name, note);
}

Result<std::string> read_peers_note(const std::filesystem::path& directory) { return read_note(directory / peers_note_name); }

Result<void> write_peers_note(const std::filesystem::path& directory, const std::string& note) {
  return write_note(directory / peers_note_name, note);
}

Result<std::filesystem::path> make_scratch_directory(const std::filesystem::path& directory) {
  if (auto made = make_directory(directory / scratch_name); !made) return fail(made.error());
  return directory / scratch_name;
}

}  // namespace conclave::storage
