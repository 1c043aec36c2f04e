#include "log_upload.hpp"

#include <algorithm>

#include "conclave/base/assert.hpp"
#include "conclave/codec/batch_codec.hpp"
#include "conclave/engine/entry_batch.hpp"

namespace conclave::uploader {
namespace {

constexpr std::size_t upload_bytes_max = std::size_t{4} << 20;

}  // namespace

bool only_renews(const raft::EntryPtr& entry) { return engine::only_renews(*entry, codec::BatchCodec()); }

LogUpload::LogUpload(const HistoryId& history, Member& member, const Target& target, const std::optional<backup::LogEnd>& end,
                     const Member::Now& now)
    : history_(history),
      member_(member),
      target_(target),
      term_(now.term),
      end_(end.value_or(backup::LogEnd{{Term(), now.applied.index.prev()}})),
      clock_offset_(wall_clock() - to_millis(now.time)) {}

void LogUpload::restart_chain(const Member::Now& now) { end_ = {{Term(), std::min(uploaded(), now.applied.index.prev())}}; }

Result<LogUpload::Progress> LogUpload::upload(const Member::Now& now) {
  CONCLAVE_ASSERT(now.applied.index <= now.durable);
  const std::int64_t made = wall_clock();
  const bool leads = now.leads && now.term == term_;
  if (leads) clock_offset_ = made - to_millis(now.time);
  if (uploaded() >= now.applied.index) return Progress::nothing;
  auto entries = member_.log(uploaded().next(), upload_bytes_max);
  if (!entries) return fail(entries.error());
  // Entries after the applied index may still be replaced.
  std::erase_if(*entries,
                [&](const raft::EntryPtr& entry) { return entry->id.index > now.applied.index || entry->id.term > term_; });
  if (entries->empty() || entries->front()->id.index != uploaded().next()) {
    if (!leads) return Progress::nothing;
    const bool last_is_cut = uploaded().next() == now.applied.index;
    end_ = {{Term(), last_is_cut ? now.applied.index : now.applied.index.prev()}};
    return Progress::gap;
  }
  const Index last = entries->back()->id.index;
  const bool is_all = last == now.applied.index;
  const bool may_wait = leads && !now.stopping && is_all && end_.checksum != 0 && now.time < renewals_wait_until_;
  if (may_wait && std::ranges::all_of(*entries, only_renews)) return Progress::nothing;
  backup::LogEnd end = end_;
  const backup::SegmentTime time{made, made - clock_offset_};
  const std::string file = backup::make_segment(history_, *entries, time, end, target_.key.get());
  const backup::SegmentName name{uploaded().next(), Term(), end_.checksum == 0, last};
  if (auto put = target_.store->put(text_of(name), file); !put) return fail(put.error());
  end_ = end;
  renewals_wait_until_ = now.time + renewals_upload_every;
  return is_all ? Progress::all : Progress::some;
}

}  // namespace conclave::uploader
