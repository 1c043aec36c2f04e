#include "auditor.hpp"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "inspection.hpp"

namespace conclave::uploader {
namespace {

constexpr Duration audit_retry = seconds(1);
constexpr Duration whole_listing_every = std::chrono::minutes(10);

}  // namespace

Auditor::Auditor(Order order)
    : order_(std::move(order)),
      read_back_(order_.self, order_.adopted, target_, inventory_),
      housekeeping_(target_, inventory_, order_.tuning),
      marker_check_({order_.location, order_.plan.to, order_.plan.endpoint, order_.self.timeline}, over_) {
  current_.listed_at = SteadyClock::now();
  published_ = current_;
}

Result<std::unique_ptr<Auditor>> Auditor::start(Order order) {
  std::unique_ptr<Auditor> auditor(new Auditor(std::move(order)));
  auto store = location::open_location(auditor->order_.plan.to, auditor->order_.plan.endpoint, &auditor->over_);
  if (!store) return fail(store.error());
  auditor->target_ = {std::move(*store), auditor->order_.key};
  auditor->thread_ = std::thread([self = auditor.get()] {
    ::pthread_setname_np(::pthread_self(), "backup checks");
    self->run();
  });
  return auditor;
}

Auditor::~Auditor() {
  {
    const std::scoped_lock lock(mutex_);
    over_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
}

Auditor::Findings Auditor::findings() const {
  const std::scoped_lock lock(mutex_);
  return published_;
}

void Auditor::expect(Index uploaded, ClusterTime now) {
  const std::scoped_lock lock(mutex_);
  uploaded_ = uploaded;
  cluster_time_ = now;
}

std::uint64_t Auditor::check_now() {
  const std::scoped_lock lock(mutex_);
  round_wanted_ = rounds_begun_ + 1;
  changed_.notify_one();
  return round_wanted_;
}

void Auditor::publish() {
  current_.error = list_error_ ? list_error_ : read_error_;
  if (!current_.conflict) current_.conflict = read_back_.conflict();
  const std::scoped_lock lock(mutex_);
  published_ = current_;
}

Result<void> Auditor::list(bool whole) {
  std::vector<std::pair<std::string_view, std::string>> ranges{{"", ""}};
  const Index merged_from = housekeeping_.take_merged_from();
  if (!whole) {
    Index first = chain_.segments.empty() ? chain_.snapshot->index : chain_.segments.front().first;
    if (!merged_from.is_zero()) first = std::min(first, merged_from);
    ranges = {{backup::snapshot_prefix, backup::prefix_of_snapshot(chain_.snapshot->index)},
              {backup::segment_prefix, backup::prefix_of_segments(first)},
              {backup::claim_prefix, ""}};
    for (const std::string_view prefix : marker_check_.prefixes()) ranges.emplace_back(prefix, "");
  }
  listed_.clear();
  Result<void> listed;
  for (const auto& [prefix, after] : ranges) {
    const auto files = target_.store->list_files(prefix, after);
    if (!files) {
      listed = fail(files.error());
      break;
    }
    if (std::string vanished = inventory_.update(*files, prefix, after); !vanished.empty()) lost_file_ = vanished + " was removed";
    listed_.insert(listed_.end(), files->begin(), files->end());
  }
  if (!listed) {
    listed_whole_at_ = {};
    return listed;
  }
  if (whole) listed_whole_at_ = SteadyClock::now();
  inventory_.index();
  return {};
}

Result<void> Auditor::check_claims() {
  const auto& claims = inventory_.names().claims;
  for (const HistoryId& claim : claims)
    if (claim != order_.self) current_.conflict = Conflict{backup::claim_name(claim), claim};
  if (!claims.empty() || order_.self.timeline.is_zero()) return {};
  return write_claim(target_, order_.self);
}

void Auditor::assess() {
  inventory_.index();
  chain_ = inventory_.chain(listed_uploaded_);
  current_.fault = chain_.fault;
  current_.verified = chain_.verified;
  current_.bytes = inventory_.bytes();
  current_.files = inventory_.size();
  const auto before = std::exchange(current_.span_start, std::nullopt);
  current_.has_hole = false;
  const std::string lost = std::exchange(lost_file_, {});
  if (!chain_.fault.empty()) return housekeeping_.cancel();
  current_.span_start = inventory_.span_start(*chain_.snapshot);
  // A snapshot can be complete before the log that leads to it is uploaded.
  current_.has_hole =
      listed_uploaded_ >= chain_.snapshot->index && inventory_.names().snapshots().front().index < current_.span_start->index;
  if (before && !lost.empty() && current_.span_start->index > before->index) current_.loss = lost;
  if (chain_.segments.size() > order_.tuning.chain_files_max && chain_.log_bytes > inventory_.bytes_of_snapshot(*chain_.snapshot))
    current_.overlong_after = chain_.snapshot->index;
}

Result<void> Auditor::check() {
  std::uint64_t round = 0;
  Index uploaded;
  ClusterTime cluster_time;
  {
    const std::scoped_lock lock(mutex_);
    round = ++rounds_begun_;
    uploaded = uploaded_;
    cluster_time = cluster_time_;
  }
  const bool whole = inventory_.size() <= order_.tuning.full_listing_files_max || !chain_.snapshot || !chain_.fault.empty() ||
                     listed_whole_at_ == SteadyTime() || SteadyClock::now() - listed_whole_at_ >= whole_listing_every;
  if (auto listed = list(whole); !listed) return listed;
  // What seems to be missing may be in a file outside the part that was listed.
  if (!whole && !inventory_.chain(uploaded).fault.empty()) {
    if (auto listed = list(true); !listed) return listed;
  }
  auto markers = marker_check_.run(std::exchange(listed_, {}));
  if (!markers) return fail(markers.error());
  current_.markers = std::move(*markers);
  current_.has_rival = marker_check_.has_rival();
  listed_uploaded_ = uploaded;
  current_.round = round;
  current_.listed_at = SteadyClock::now();
  current_.checked_millis = wall_clock();
  assess();
  if (auto claimed = check_claims(); !claimed) return claimed;
  if (chain_.fault.empty() && inventory_.state_of(text_of(*chain_.snapshot)) != Inventory::File::State::inherited) {
    housekeeping_.plan({std::chrono::duration_cast<milliseconds>(order_.plan.keep), wall_clock(), cluster_time});
    if (housekeeping_.idle()) current_.housekeeping_error.reset();
  }
  read_back_.plan(chain_);
  if (read_back_.idle()) read_error_.reset();
  return {};
}

void Auditor::work() {
  if (!read_back_.idle()) {
    const auto found_bad = read_back_.step();
    read_error_ = found_bad ? std::nullopt : std::optional(found_bad.error());
    if (!found_bad) next_work_ = SteadyClock::now() + audit_retry;
    if (found_bad && *found_bad) lost_file_ = "an older file is damaged";
    if (found_bad && (*found_bad || read_back_.idle())) assess();
  }
  if (housekeeping_.idle() || read_back_.conflict()) return;
  const auto done = housekeeping_.step();
  if (!done || housekeeping_.idle()) current_.housekeeping_error = done ? std::nullopt : std::optional(done.error());
}

bool Auditor::wait_for_work() {
  const bool has_work = !read_back_.idle() || !housekeeping_.idle();
  std::unique_lock lock(mutex_);
  changed_.wait_until(lock, has_work ? std::min(next_work_, next_check_) : next_check_,
                      [this] { return over_ || round_wanted_ > rounds_begun_; });
  if (round_wanted_ > rounds_begun_) next_check_ = {};
  return !over_;
}

void Auditor::run() {
  while (!current_.conflict && wait_for_work()) {
    if (SteadyClock::now() < next_check_) {
      work();
    } else {
      const auto checked = check();
      list_error_ = checked ? std::nullopt : std::optional(checked.error());
      next_check_ = SteadyClock::now() + (checked ? order_.tuning.check_every : audit_retry);
    }
    publish();
  }
}

}  // namespace conclave::uploader
