/// A restore reads its file several times, and a nightly job may write another one to that name meanwhile.
#include <fstream>

#include "conclave/backup/checksummed.hpp"
#include "conclave/gateway_core/bolt_file.hpp"
#include "conclave/restore/etcd_source.hpp"
#include "conclave/restore/sources.hpp"
#include "conclave/test/catch.hpp"
#include "conclave/test/scratch_dir.hpp"
#include "mapped_file.hpp"
#include "written_log.hpp"

namespace conclave::restore {
namespace {

std::string snapshot_bytes_at(Revision revision) {
  mvcc::MetaRow meta;
  meta.revision = revision;
  const codec::RowBytes row = codec::encode_meta(meta);
  std::string stream;
  codec::SnapshotWriter rows;
  rows.start(stream);
  rows.add(row.table, row.key, row.value, stream);
  rows.finish(stream);
  std::string bytes;
  backup::ChecksummedWriter file;
  file.begin({}, bytes);
  file.add(stream, bytes);
  file.finish({{"revision", to_string(revision)}}, bytes);
  return bytes;
}

std::string empty_etcd_bytes() {
  gateway::BoltFile file({{"key", 0, {}, {}}, {"lease", 0, {}, {}}, {"meta", 0, {}, {}}});
  std::string bytes;
  for (std::string pages; file.next(pages); pages.clear()) bytes += pages;
  return bytes;
}

std::string error_of_reading(const RestoredState& state) {
  const auto read = state.rows([](codec::Table, ByteView, ByteView) { return Result<void>(); });
  return read ? "" : read.error().context;
}

}  // namespace

TEST_CASE("a snapshot that is replaced after its check is not restored") {
  const test::ScratchDir scratch;
  const auto path = scratch.path() / "nightly";
  std::ofstream(path) << snapshot_bytes_at(Revision(5));
  const RestoredState state = state_of_snapshot(path).value();
  CHECK(error_of_reading(state).empty());
  std::ofstream(path) << snapshot_bytes_at(Revision(6));
  CHECK(error_of_reading(state).find("nightly changed during the restore") != std::string::npos);
}

TEST_CASE("a file of etcd may be replaced after its check, but not overwritten") {
  const test::ScratchDir scratch;
  const auto path = scratch.path() / "nightly";
  std::ofstream(path) << empty_etcd_bytes();
  std::filesystem::last_write_time(path, std::filesystem::last_write_time(path) - seconds(60));
  const RestoredState state = state_of_etcd(path).value();
  const bool is_replaced = GENERATE(true, false);
  if (is_replaced) std::filesystem::remove(path);
  std::ofstream(path) << "another file" << empty_etcd_bytes();
  if (is_replaced)
    CHECK(error_of_reading(state).empty());
  else
    CHECK(error_of_reading(state).find("nightly changed during the restore") != std::string::npos);
}

TEST_CASE("a file of etcd that shrinks while it is read gives an error") {
  const test::ScratchDir scratch;
  const auto path = scratch.path() / "nightly";
  std::ofstream(path) << empty_etcd_bytes();
  const auto modified = std::filesystem::last_write_time(path);
  const auto other = MappedFile::open(path).value();
  const auto file = MappedFile::open(path).value();
  CHECK(file->check_unchanged().has_value());
  std::filesystem::resize_file(path, 0);
  for (const MappedFile* mapped : {other.get(), file.get()}) {
    CHECK(mapped->bytes().find_first_not_of('\0') == ByteView::npos);
    restore_test::check_mentions(mapped->check_unchanged().error().context, {"nightly changed during the restore"});
  }

  // As after `cp -p` of the same file, or a read error of the disk: only the fault shows that the bytes were wrong.
  std::ofstream(path) << empty_etcd_bytes();
  std::filesystem::last_write_time(path, modified);
  REQUIRE_FALSE(file->check_unchanged().has_value());
  restore_test::check_mentions(file->check_unchanged().error().context, {"cannot read all of"});
}

}  // namespace conclave::restore
