#include "client_snapshots.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {

/// Each download keeps the files of its state from being deleted.
constexpr std::size_t downloads_max = 4;
/// Copying a chunk blocks the loop.
constexpr std::size_t chunk_bytes = std::size_t{256} << 10;
constexpr Duration unused_max = seconds(60);
/// The store makes no image of a state that is not on the disk yet, and none without free space.
constexpr Duration retry_pause = milliseconds(100);
constexpr Duration image_timeout = seconds(10);

}  // namespace

void ClientSnapshots::ask(ConnectionId connection, RequestId request, const CopyRequest& wanted) {
  const MemberId name(wanted.copy);
  const auto& members = context_.core.membership().members;
  const bool is_member = name == context_.config.self || std::ranges::count(members, name, &raft::Member::id) != 0;
  if (is_member)
    return context_.refuse(connection, request, Errc::invalid_argument, "the snapshot id equals a member id; choose another id");
  auto known = downloads_.find(name);
  if (known == downloads_.end()) {
    if (wanted.offset != 0)
      return context_.refuse(connection, request, Errc::cancelled, "the snapshot download has expired; start it again");
    if (downloads_.size() >= downloads_max)
      return context_.refuse(connection, request, Errc::overloaded, "too many snapshot downloads are in progress; retry later");
    known = downloads_.emplace(name, Download{}).first;
    known->second.revision = wanted.revision;
    if (!wanted.with_keys) known->second.content = SnapshotContent::without_keys;
    known->second.began = context_.now;
  }
  Download& download = known->second;
  if (download.requester) refuse(download, Errc::cancelled, "a newer request for the same snapshot replaced this request");
  download.requester = Requester{connection, request};
  download.offset = wanted.offset;
  download.used = context_.now;
  if (download.meta && download.offset >= download.meta->total_bytes) {
    context_.reply(connection, request, CopyPiece{download.meta->last, download.meta->total_bytes, download.offset, {}});
    download.requester.reset();
    if (!download.reading) end(known);  // else its chunk would be taken for a peer's
    return;
  }
  if (download.reading) return;
  if (download.meta) return read(name, download);
  begin(name, download);
}

/// Requests an image of the current state, so that it has every write acknowledged before.
void ClientSnapshots::begin(MemberId name, Download& download) {
  download.try_at = context_.now + retry_pause;
  if (download.at_least.is_zero() && context_.machine->revision() >= download.revision)
    download.at_least = context_.machine->applied();
  if (!download.at_least.is_zero()) read(name, download);
}

void ClientSnapshots::read(MemberId name, Download& download) {
  download.reading = true;
  context_.ports.snapshots.read({name, download.meta, download.at_least, download.offset, chunk_bytes}, download.content);
}

bool ClientSnapshots::on_chunk_read(SnapshotChunkRead& read) {
  const auto known = downloads_.find(read.peer);
  if (known == downloads_.end()) return false;
  Download& download = known->second;
  download.reading = false;
  if (!read.chunk) {
    if (!download.meta) return true;  // tick() tries again
    refuse(download, Errc::cancelled,
           read.damaged ? "this member has found damage in its files, and is mending it; start the download again"
                        : "the snapshot download has expired; start it again");
    end(known);
    return true;
  }
  download.meta = std::move(read.chunk->meta);
  if (!download.requester) return true;
  if (read.chunk->offset != download.offset) {  // the client has requested another offset meanwhile
    this->read(known->first, download);
    return true;
  }
  const Requester requester = *std::exchange(download.requester, std::nullopt);
  download.used = context_.now;
  context_.reply(requester.connection, requester.request,
                 CopyPiece{download.meta->last, download.meta->total_bytes, download.offset, std::move(read.chunk->bytes),
                           context_.timeline.id, download.meta->membership.settings});
  return true;
}

void ClientSnapshots::tick() {
  for (auto next = downloads_.begin(); next != downloads_.end();) {
    const auto known = next++;
    Download& download = known->second;
    if (download.reading) continue;
    if (context_.now - download.used >= unused_max) {
      end(known);
    } else if (!download.meta && context_.now - download.began >= image_timeout) {
      refuse(download, download.at_least.is_zero() ? Errc::future_revision : Errc::no_space,
             download.at_least.is_zero() ? "this member has not reached the requested revision; retry later or use another member"
                                         : "cannot create the snapshot; check the member's disk space and log");
      end(known);
    } else if (!download.meta && context_.now >= download.try_at) {
      begin(known->first, download);
    }
  }
}

void ClientSnapshots::on_connection_closed(ConnectionId connection) {
  for (auto& [name, download] : downloads_)
    if (download.requester && download.requester->connection == connection) download.requester.reset();
  std::erase_if(times_, [&](const auto& asked) { return asked.second.connection == connection; });
}

void ClientSnapshots::refuse(const Download& download, Errc code, const char* why) const {
  if (download.requester) context_.refuse(download.requester->connection, download.requester->request, code, why);
}

void ClientSnapshots::end(std::map<MemberId, Download>::iterator download) {
  context_.ports.snapshots.release(download->first);
  downloads_.erase(download);
}

void ClientSnapshots::ask_times(ConnectionId connection, RequestId request, Revision from) {
  times_[next_token_] = {connection, request};
  context_.ports.state.read_times(next_token_++, from);
}

void ClientSnapshots::on_times(TimesRead& read) {
  const auto asked = times_.find(read.token);
  if (asked == times_.end()) return;
  context_.reply(asked->second.connection, asked->second.request, TimesReply{std::move(read.rows), read.more});
  times_.erase(asked);
}

}  // namespace conclave::engine
