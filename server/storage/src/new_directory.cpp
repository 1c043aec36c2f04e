#include "new_directory.hpp"

#include <vector>

#include "conclave/base/parse_number.hpp"
#include "conclave/storage/storage.hpp"
#include "durable_mark.hpp"
#include "identity.hpp"

namespace conclave::storage {
namespace {

/// Without IDENTITY beside it, it marks everything in the directory as the remains of an interrupted restore.
constexpr const char* staging_name = "restoring.part";

/// Crash argument: `marker`, which says that the rest may be removed, goes last.
Result<void> clear_directory(const std::filesystem::path& root, const std::filesystem::path& marker) {
  auto names = names_in_directory(root);
  if (!names) return fail(names.error());
  std::erase_if(*names, [&](const auto& name) { return name == marker || outlives_data(name) || name == "INCARNATION"; });
  names->push_back(marker);
  for (const auto& name : *names) {
    std::error_code code;
    std::filesystem::remove_all(root / name, code);
    if (code) return fail(Errc::io_error, "cannot remove " + (root / name).string() + ": " + code.message());
    if (auto synced = sync_directory(root); !synced) return synced;
  }
  return {};
}

Result<void> clear_interrupted_restore(const std::filesystem::path& root) {
  const auto whole = is_there(root / "IDENTITY");
  const auto staged = is_there(root / staging_name);
  if (!whole || !staged) return fail(whole ? staged.error() : whole.error());
  return *whole || !*staged ? Result<void>() : clear_directory(root, staging_name);
}

/// A first start that ended before it had a log has promised nothing. Returns its incarnation, which others may have been told.
Result<Incarnation> interrupted_creation(const std::filesystem::path& root) {
  const auto path = root / "IDENTITY";
  const auto there = is_there(path);
  if (!there) return fail(there.error());
  if (!*there) return Incarnation();
  const auto identity = read_file(path).and_then([&](const std::string& text) { return decode_identity(text, path); });
  if (!identity) return fail(identity.error());
  const auto mark = DurableMark::open(root);
  const auto has_log = is_there(root / "log");
  if (!mark || !has_log) return fail(mark ? has_log.error() : mark.error());
  if (*has_log) return fail(Errc::already_exists, root.string() + " already contains data; use an empty directory");
  if (mark->sequence() == 0) return identity->incarnation;
  return fail(Errc::corruption,
              std::to_string(mark->sequence()) + " log writes were acknowledged, but there is no " + (root / "log").string());
}

Result<Incarnation> reserved_incarnation(const std::filesystem::path& path) {
  const auto there = is_there(path);
  if (!there) return fail(there.error());
  if (!*there) return Incarnation();
  const auto text = read_file(path);
  if (!text) return fail(text.error());
  return Incarnation(leading_number(*text));
}

}  // namespace

Result<std::vector<std::filesystem::path>> names_in_directory(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> names;
  std::error_code code;
  for (std::filesystem::directory_iterator it(directory, code), end; !code && it != end; it.increment(code))
    names.push_back(it->path().filename());
  if (code) return fail(Errc::io_error, "cannot list " + directory.string() + ": " + code.message());
  return names;
}

/// Crash argument: IDENTITY moves last, after the others are durable in their places. Until then the staging directory marks them.
Result<void> move_into_place(const std::filesystem::path& staging, const std::filesystem::path& root) {
  const auto names = names_in_directory(staging);
  if (!names) return fail(names.error());
  for (const auto& name : *names) {
    if (name == "IDENTITY" || name == "LOCK") continue;
    if (auto moved = rename_file(staging / name, root / name); !moved) return moved;
  }
  if (auto synced = sync_directory(root); !synced) return synced;
  if (auto moved = rename_file(staging / "IDENTITY", root / "IDENTITY"); !moved) return moved;
  std::error_code ignored;  // beside IDENTITY the staging directory means nothing
  std::filesystem::remove_all(staging, ignored);
  return sync_directory(root);
}

Result<void> fill_directory(const std::filesystem::path& root,
                            const std::function<Result<void>(const std::filesystem::path&)>& fill) {
  const auto occupied = [&] {
    return fail(Errc::already_exists, root.string() + " is not empty; move it away or choose another directory");
  };
  const auto existed = is_there(root);
  const auto staged = is_there(root / staging_name);
  if (!existed || !staged) return fail(existed ? staged.error() : existed.error());
  if (*existed && !*staged && !counts_as_empty(root).value_or(true)) return occupied();  // without leaving a lock file there
  const auto lock = lock_directory(root);
  if (!lock) return fail(lock.error());
  if (auto cleared = clear_interrupted_restore(root); !cleared) return cleared;
  const auto empty = counts_as_empty(root);
  if (!empty) return fail(empty.error());
  if (!*empty) return occupied();
  auto done = fill(root / staging_name);
  if (done) done = move_into_place(root / staging_name, root);
  if (done) return done;
  static_cast<void>(clear_interrupted_restore(root));
  std::error_code ignored;
  if (!*existed) std::filesystem::remove_all(root, ignored);
  return done;
}

Result<Incarnation> reserve_incarnation(const std::filesystem::path& directory) {
  const auto lock = lock_directory(directory);
  if (!lock) return fail(lock.error());
  // A member reserves an incarnation before a restore of its own, which it then repeats by itself.
  const auto has = [&](const char* name) { return is_there(directory / name).value_or(true); };
  if (has(staging_name) && !has("IDENTITY") && !has("INCARNATION"))
    return fail(Errc::invalid_argument,
                "a restore into " + directory.string() +
                    " was interrupted; run conclave-restore again, or empty the directory to start without that data");
  if (auto cleared = clear_interrupted_restore(directory); !cleared) return fail(cleared.error());
  const auto interrupted = interrupted_creation(directory);
  if (!interrupted) return interrupted;
  if (interrupted->is_zero()) {
    const auto empty = counts_as_empty(directory);
    if (!empty) return fail(empty.error());
    if (!*empty)
      return fail(
          Errc::corruption,
          directory.string() +
              " is not a data directory: it is not empty and has no IDENTITY file; check the path, or use an empty directory");
    const auto reserved = reserved_incarnation(directory / "INCARNATION");
    if (!reserved || !reserved->is_zero()) return reserved;
  }
  const Incarnation incarnation = interrupted->is_zero() ? draw_incarnation() : *interrupted;
  if (auto written = write_file_atomically(directory / "INCARNATION", to_string(incarnation) + "\n"); !written)
    return fail(written.error());
  if (interrupted->is_zero()) return incarnation;
  if (auto cleared = clear_directory(directory, "IDENTITY"); !cleared) return fail(cleared.error());
  return incarnation;
}

}  // namespace conclave::storage
