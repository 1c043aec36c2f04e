#include "copies.hpp"

#include <algorithm>
#include <utility>

namespace conclave::engine {
namespace {

/// Each takes as much room on the disk as the state.
constexpr std::size_t copies_max = 4;
/// A piece holds up the loop for as long as it takes to copy it.
constexpr std::size_t piece_bytes = std::size_t{256} << 10;
constexpr Duration unused_max = seconds(60);
/// The store makes no image of a state that is not on the disk yet, and none where there is no room.
constexpr Duration next_try = milliseconds(100);
constexpr Duration patience = seconds(10);

}  // namespace

void Copies::ask(ConnectionId connection, RequestId request, const CopyRequest& wanted) {
  const MemberId name(wanted.copy);
  const auto& members = context_.core.membership().members;
  const bool is_member = name == context_.config.self || std::ranges::count(members, name, &raft::Member::id) != 0;
  if (is_member) return context_.refuse(connection, request, Errc::invalid_argument, "this number is a member's");
  auto known = copies_.find(name);
  if (known == copies_.end()) {
    if (wanted.offset != 0)
      return context_.refuse(connection, request, Errc::cancelled, "there is no such copy any more: begin again");
    if (copies_.size() >= copies_max)
      return context_.refuse(connection, request, Errc::overloaded, "too many copies are being read");
    known = copies_.emplace(name, Copy{}).first;
    known->second.revision = wanted.revision;
    known->second.began = context_.now;
  }
  Copy& copy = known->second;
  if (copy.asker) refuse(copy, Errc::cancelled, "the copy was asked for again");
  copy.asker = Asker{connection, request};
  copy.offset = wanted.offset;
  copy.used = context_.now;
  if (copy.meta && copy.offset >= copy.meta->total_bytes) {
    context_.reply(connection, request, CopyPiece{copy.meta->last, copy.meta->total_bytes, copy.offset, {}});
    copy.asker.reset();
    if (!copy.reading) end(known);  // else its piece would be taken for a peer's
    return;
  }
  if (copy.reading) return;
  if (copy.meta) return read(name, copy);
  begin(name, copy);
}

/// An image of what the machine holds now: everything that was acknowledged before is in it.
void Copies::begin(MemberId name, Copy& copy) {
  copy.try_at = context_.now + next_try;
  if (copy.at_least.is_zero() && context_.machine->revision() >= copy.revision) copy.at_least = context_.machine->applied();
  if (!copy.at_least.is_zero()) read(name, copy);
}

void Copies::read(MemberId name, Copy& copy) {
  copy.reading = true;
  context_.ports.snapshots.read({name, copy.meta, copy.at_least, copy.offset, piece_bytes});
}

bool Copies::on_chunk_read(SnapshotChunkRead& read) {
  const auto known = copies_.find(read.peer);
  if (known == copies_.end()) return false;
  Copy& copy = known->second;
  copy.reading = false;
  if (!read.chunk) {
    if (!copy.meta) return true;  // tick() tries again
    refuse(copy, Errc::cancelled, "there is no such copy any more: begin again");
    end(known);
    return true;
  }
  copy.meta = std::move(read.chunk->meta);
  if (!copy.asker) return true;
  if (read.chunk->offset != copy.offset) {  // it was asked again meanwhile
    this->read(known->first, copy);
    return true;
  }
  const Asker asker = *std::exchange(copy.asker, std::nullopt);
  copy.used = context_.now;
  context_.reply(asker.connection, asker.request,
                 CopyPiece{copy.meta->last, copy.meta->total_bytes, copy.offset, std::move(read.chunk->bytes), context_.timeline.id,
                           copy.meta->membership.settings});
  return true;
}

void Copies::tick() {
  for (auto next = copies_.begin(); next != copies_.end();) {
    const auto known = next++;
    Copy& copy = known->second;
    if (copy.reading) continue;
    if (context_.now - copy.used >= unused_max) {
      end(known);
    } else if (!copy.meta && context_.now - copy.began >= patience) {
      refuse(copy, copy.at_least.is_zero() ? Errc::future_revision : Errc::no_space,
             copy.at_least.is_zero() ? "this member has not reached the revision"
                                     : "the copy could not be made; the member's log says why");
      end(known);
    } else if (!copy.meta && context_.now >= copy.try_at) {
      begin(known->first, copy);
    }
  }
}

void Copies::on_connection_closed(ConnectionId connection) {
  for (auto& [name, copy] : copies_)
    if (copy.asker && copy.asker->connection == connection) copy.asker.reset();
  std::erase_if(times_, [&](const auto& asked) { return asked.second.connection == connection; });
}

void Copies::refuse(const Copy& copy, Errc code, const char* why) const {
  if (copy.asker) context_.refuse(copy.asker->connection, copy.asker->request, code, why);
}

void Copies::end(std::map<MemberId, Copy>::iterator copy) {
  context_.ports.snapshots.release(copy->first);
  copies_.erase(copy);
}

void Copies::ask_times(ConnectionId connection, RequestId request, Revision from) {
  times_[next_token_] = {connection, request};
  context_.ports.state.read_times(next_token_++, from);
}

void Copies::on_times(TimesRead& read) {
  const auto asked = times_.find(read.token);
  if (asked == times_.end()) return;
  context_.reply(asked->second.connection, asked->second.request, TimesReply{std::move(read.rows), read.more});
  times_.erase(asked);
}

}  // namespace conclave::engine
