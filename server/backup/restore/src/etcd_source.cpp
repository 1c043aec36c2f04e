#include "conclave/restore/etcd_source.hpp"

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include "conclave/backup/etcd_file.hpp"
#include "conclave/command_line/quantity.hpp"
#include "conclave/restore_core/etcd_log.hpp"
#include "mapped_file.hpp"

namespace conclave::restore {
namespace {

namespace fs = std::filesystem;

struct EtcdPaths {
  fs::path database;
  std::optional<fs::path> member{};  // the directory with snap/ and wal/
};

/// A database that still lies in its data directory counts as that directory, because it may lag behind the log there.
std::optional<EtcdPaths> etcd_paths(const fs::path& path) {
  std::error_code ignored;
  for (const fs::path& member : {path / "member", path})
    if (fs::exists(member / "snap" / "db", ignored)) return EtcdPaths{member / "snap" / "db", member};
  if (!backup::is_etcd_file(path)) return std::nullopt;
  const fs::path member = fs::canonical(path, ignored).parent_path().parent_path();
  const bool is_in_place = fs::equivalent(member / "snap" / "db", path, ignored) &&
                           (member.filename() == "member" || fs::exists(member / "wal", ignored));
  return EtcdPaths{path, is_in_place ? std::optional(member) : std::nullopt};
}

Unexpected in_etcd_source(const fs::path& path, const Error& why) { return fail(why.code, path.string() + ": " + why.context); }

/// Sorted, which for etcd's names is by age.
Result<std::vector<fs::path>> files_with_extension(const fs::path& directory, std::string_view extension) {
  std::vector<fs::path> paths;
  std::error_code code;
  for (fs::directory_iterator it(directory, code), end; !code && it != end; it.increment(code))
    if (it->path().extension() == extension) paths.push_back(it->path());
  if (code && code != std::errc::no_such_file_or_directory)
    return fail(Errc::io_error, "cannot list " + directory.string() + ": " + code.message());
  std::ranges::sort(paths);
  return paths;
}

Result<void> check_v2_snapshot(const fs::path& member) {
  const auto paths = files_with_extension(member / "snap", ".snap");
  if (!paths) return fail(paths.error());
  if (paths->empty()) return {};
  const auto file = MappedFile::open(paths->back());
  if (!file) return fail(file.error());
  const auto checked = check_no_v2_data((*file)->bytes());
  if (auto same = (*file)->check_unchanged(); !same) return same;
  return checked ? checked : in_etcd_source(paths->back(), checked.error());
}

Result<void> settle_with_log(const fs::path& member, const mvcc::Limits& limits, EtcdDatabaseView& database) {
  const auto paths = files_with_extension(member / "wal", ".wal");
  if (!paths) return fail(paths.error());
  if (paths->empty())
    return fail(Errc::unsupported, (member / "wal").string() + " has no log, so writes that the database lacks cannot be found; " +
                                       "if etcd ran with --wal-dir, make this path a symbolic link to that directory");
  std::vector<std::unique_ptr<MappedFile>> mapped;
  std::vector<WalFileView> files;
  for (const fs::path& path : *paths) {
    auto file = MappedFile::open(path);
    if (!file) return fail(file.error());
    files.push_back({path.filename().string(), mapped.emplace_back(std::move(*file))->bytes()});
  }
  const auto settled = read_log_tail(files, database.consistent_index).and_then([&](const LogTailView& tail) {
    return settle_log_tail(tail, limits, database);
  });
  for (const auto& file : mapped)
    if (auto same = file->check_unchanged(); !same) return same;
  return settled ? settled : in_etcd_source(member / "wal", settled.error());
}

/// The database points into the file.
struct OpenEtcd {
  std::shared_ptr<const MappedFile> file;
  EtcdDatabaseView database;
  StateTotals totals;
};

Result<OpenEtcd> read_etcd(const EtcdPaths& paths, const std::shared_ptr<const MappedFile>& file) {
  const mvcc::Limits limits;
  const ByteView pages = backup::etcd_pages(file->bytes());
  auto database = read_etcd_database(pages, limits);
  if (!database) return in_etcd_source(paths.database, database.error());
  if (paths.member) {
    if (auto checked = check_v2_snapshot(*paths.member); !checked) return fail(checked.error());
    if (auto settled = settle_with_log(*paths.member, limits, *database); !settled) return fail(settled.error());
    database->warnings.emplace_back("a member that was stopped before the others lacks their later writes");
  } else if (pages.size() == file->bytes().size()) {
    database->warnings.emplace_back(
        "the file has no checksum; if it is a copy of member/snap/db, it lacks the writes that were only in that member's log");
  }
  StateTotals totals;
  const auto read = give_rows(*database, WithHistory::no, std::bind_front(&StateTotals::add, &totals));
  if (!read) return in_etcd_source(paths.database, read.error());
  return OpenEtcd{file, std::move(*database), totals};
}

/// The checksum takes as long as the reading, so it runs beside it. Its error wins, since it would be the cause of any other.
Result<OpenEtcd> open_etcd(const EtcdPaths& paths) {
  auto mapped = MappedFile::open(paths.database);
  if (!mapped) return fail(mapped.error());
  const std::shared_ptr<const MappedFile> file = std::move(*mapped);
  Result<ByteView> verified;
  std::jthread checksum([&] { verified = backup::without_etcd_checksum(file->bytes()); });
  auto opened = read_etcd(paths, file);
  checksum.join();
  if (const auto same = file->check_unchanged(); !same) return fail(same.error());
  if (!verified) return in_etcd_source(paths.database, verified.error());
  return opened;
}

}  // namespace

bool is_etcd_source(const fs::path& path) { return etcd_paths(path).has_value(); }

Result<RestoredState> state_of_etcd(const fs::path& path, const backup::Key* key, bool allow_unencrypted) {
  if (key != nullptr && !allow_unencrypted)
    return fail(Errc::unauthenticated, path.string() + " has etcd's format, which is not encrypted, but a key was given; " +
                                           "if you trust it, use conclave-restore --allow-unencrypted");
  auto opened = open_etcd(etcd_paths(path).value_or(EtcdPaths{path}));
  if (!opened) return fail(opened.error());
  const auto source = std::make_shared<const OpenEtcd>(std::move(*opened));
  RestoredState state;
  state.meta = source->database.meta;
  state.warnings = source->database.warnings;
  state.imported_bytes = source->database.data_bytes;
  state.rows = [source](const OnEtcdRow& on_row) -> Result<void> {
    if (auto same = source->file->check_unchanged(); !same) return same;
    const auto given = give_rows(source->database, WithHistory::yes, on_row);
    const auto same = source->file->check_unchanged();
    return same ? given : same;
  };
  state.totals = source->totals;
  return state;
}

Result<Index> index_of_etcd(const fs::path& path) {
  const auto file = MappedFile::open(etcd_paths(path).value_or(EtcdPaths{path}).database);
  if (!file) return fail(file.error());
  auto index = etcd_first_index((*file)->bytes());
  if (const auto same = (*file)->check_unchanged(); !same) return fail(same.error());
  return index;
}

Result<void> check_quota(const RestoredState& state, std::uint64_t quota_bytes) {
  if (state.imported_bytes.value_or(0) <= quota_bytes) return {};
  return fail(Errc::no_space, "the keys and values take " + std::to_string(*state.imported_bytes) +
                                  " bytes, more than the quota of " + command_line::bytes_text(quota_bytes) +
                                  "; raise it with --quota-bytes");
}

}  // namespace conclave::restore
