#include "copy_download.hpp"

#include <chrono>
#include <random>
#include <thread>

#include "conclave/backup/origin.hpp"
#include "conclave/backup/times.hpp"
#include "conclave/backup/whole_file.hpp"

namespace conclave::ctl {
namespace {

using std::chrono::steady_clock;

constexpr auto unreachable_max = std::chrono::seconds(30);  // then another member has its turn
constexpr auto making_max = std::chrono::minutes(10);       // a member makes the copy on its disk before it gives it
constexpr auto try_again_after = std::chrono::milliseconds(200);
constexpr int begins_max = 3;  // at one member, which forgets its copies when it is restarted

std::uint64_t random_number() {
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32) | device() | 1U;
}

/// One copy of one member.
class CopyDownload {
 public:
  CopyDownload(Client& link, std::chrono::milliseconds timeout, Revision revision, const backup::Key* key, backup::WholeFile& file)
      : link_(link), timeout_(timeout), revision_(revision), key_(key), file_(file) {}

  Result<backup::CopyTotals> run() {
    while (!piece_.total || offset_ < piece_.total) {
      auto piece = next_piece();
      if (!piece) return fail(piece.error());
      if (auto taken = take(std::move(*piece)); !taken) return fail(taken.error());
    }
    static_cast<void>(request_chunk());  // the member may forget it
    return finish();
  }

 private:
  Result<Response<SnapshotChunk>> request_chunk() {
    return response_as<SnapshotChunk>(
        link_.submit(AdminRequest{AdminRequest::Snapshot{number_, offset_, revision_}}, timeout_).get());
  }

  Result<Response<SnapshotChunk>> next_piece() {
    const auto began = steady_clock::now();
    for (;;) {
      auto piece = request_chunk();
      if (piece) return piece;
      const Errc code = piece.error().code;
      const bool making = code == Errc::timeout;
      const bool broken = making || code == Errc::connection_lost || code == Errc::unknown_outcome || code == Errc::not_sent;
      if (!broken || steady_clock::now() - began > (making ? steady_clock::duration(making_max) : unreachable_max)) return piece;
      if (!making) std::this_thread::sleep_for(try_again_after);
    }
  }

  Result<void> take(Response<SnapshotChunk> piece) {
    std::string out;
    if (offset_ == 0) {
      labels_ = {{"kind", "copy"},
                 {"cluster", to_string(piece.header.cluster)},
                 {"member", to_string(piece.header.member)},
                 {"made", std::to_string(backup::time_now().time_since_epoch().count())}};
      labels_.merge(backup::origin_labels(piece.timeline, piece.settings));
      writer_.begin(labels_, out, key_);
    }
    if (piece.offset != offset_ || piece.bytes.empty()) return fail(Errc::malformed, "a piece of the copy that was not asked for");
    if (auto good = check_.feed(piece.bytes); !good) return fail(good.error());
    writer_.add(piece.bytes, out);
    offset_ += piece.bytes.size();
    piece_ = std::move(piece);
    return file_.append(out);
  }

  Result<backup::CopyTotals> finish() {
    const auto totals = check_.finish();
    if (!totals) return totals;
    labels_.merge(backup::labels_of(*totals));
    std::string out;
    writer_.finish(labels_, out);
    if (auto written = file_.append(out); !written) return fail(written.error());
    if (auto done = file_.finish(); !done) return fail(done.error());
    return totals;
  }

  Client& link_;
  std::chrono::milliseconds timeout_;
  Revision revision_;
  const backup::Key* key_;
  backup::WholeFile& file_;
  std::uint64_t number_ = random_number();
  std::uint64_t offset_ = 0;
  SnapshotChunk piece_;  // the last one
  backup::SealedWriter writer_;
  backup::CopyCheck check_;
  backup::Labels labels_;
};

}  // namespace

Result<backup::CopyTotals> download_copy(const Session& session, const std::vector<std::string>& endpoints, Revision revision,
                                         const backup::Key* key, const std::filesystem::path& path) {
  auto file = backup::WholeFile::begin(path);
  if (!file) return fail(file.error());
  Error last{Errc::invalid_argument, "no endpoints are given"};
  for (const std::string& endpoint : endpoints) {
    auto link = session.client_of(endpoint, true);
    if (!link) return fail(link.error());
    for (int begun = 0; begun < begins_max && (begun == 0 || last.code == Errc::cancelled); ++begun) {
      auto totals = CopyDownload(*link, session.timeout(), revision, key, *file).run();
      if (totals || totals.error().code == Errc::io_error) return totals;
      last = {totals.error().code, endpoint + ": " + totals.error().context};
      if (auto emptied = file->restart(); !emptied) return fail(emptied.error());
    }
  }
  return fail(last);
}

}  // namespace conclave::ctl
