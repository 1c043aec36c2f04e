#include "live_view.hpp"

#include <asio/post.hpp>
#include <utility>

#include "command_line.hpp"
#include "conclave/client/store.hpp"
#include "conclave/discovery_fleet/roster.hpp"

namespace conclave::discovery {
namespace {

constexpr std::chrono::milliseconds view_confirm_interval{1000};
constexpr std::chrono::seconds view_stale_after{5};
constexpr std::chrono::milliseconds outage_poll_interval{500};

}  // namespace

LiveView::LiveView(asio::io_context& io, Client& client, const Replacements& replacements, LiveViewOptions options)
    : io_(io),
      replacements_(replacements),
      options_(std::move(options)),
      grace_timer_(io),
      outages_(client::clamp_span(options_.grace.outage)),
      outage_timer_(io),
      view_(client, options_.prefix,
            {.confirm_every = options_.confirms ? view_confirm_interval : std::chrono::milliseconds(0),
             .on_change =
                 [this](const recipes::ViewStep& step) {
                   asio::post(io_, [this, copy = step]() mutable { apply(std::move(copy)); });
                 },
             .on_error =
                 [this](const Error& error) {
                   asio::post(io_, [this, error] {
                     is_refused_ = true;
                     log_line("cannot read " + options_.subject + " (" + options_.prefix +
                              "), so changes have no effect: " + error.message());
                   });
                 }}) {
  if (options_.prefix == services_prefix && options_.grace.outage.count() > 0) follow_roster(client);
}

void LiveView::ready(std::function<void(const Result<void>&)> done) {
  view_.ready([&io = io_, done = std::move(done)](const Result<void>& read) { asio::post(io, [done, read] { done(read); }); });
}

void LiveView::sync(std::chrono::milliseconds timeout, std::function<void(const Result<Revision>&)> done) {
  view_.sync([&io = io_, done = std::move(done)](const Result<Revision>& read) { asio::post(io, [done, read] { done(read); }); },
             {timeout, {}});
}

bool LiveView::is_stale() const {
  const auto since = age();
  return is_refused_ || !since || *since > view_stale_after;
}

void LiveView::apply(recipes::ViewStep step) {
  if (std::exchange(is_refused_, false)) log_line("can read " + options_.subject + " again");
  const bool is_replaced = std::exchange(replacements_seen_, replacements_.count()) != replacements_.count();
  if (is_replaced) begin_grace();
  if (options_.grace.outage.count() > 0) filter_outages(step, is_replaced || is_in_grace_);
  revision_ = step.revision;
  if (is_in_grace_) {
    for (const recipes::ViewChange& change : step.changes) {
      if (change.after && !change.before && kept_.erase(change.key) == 0) added_.insert(change.key);
      if (!change.after && added_.erase(change.key) == 0) kept_.insert(change.key);
    }
    std::erase_if(step.changes, [this](const recipes::ViewChange& change) { return kept_.contains(change.key); });
  }
  options_.on_change(step);
}

/// What a restore removes is left to --restore-grace.
void LiveView::filter_outages(recipes::ViewStep& step, bool is_restored) {
  OutageFilter::Changes kept;
  for (const recipes::ViewChange& change : step.changes) {
    if (change.before && change.after)
      outages_.change(*change.before, *change.after, kept);
    else if (change.after)
      outages_.add(*change.after);
    else if (change.before && is_restored)
      outages_.remove(*change.before);
    else if (change.before)
      outages_.lose(*change.before, time_now(), kept);
    if (change.after) kept.erase(change.key);
  }
  outages_.settle(kept);
  std::erase_if(step.changes, [&kept](const recipes::ViewChange& change) { return kept.contains(change.key); });
  for (auto& [key, record] : kept) step.changes.push_back({key, std::nullopt, std::move(record)});
  follow_outage();
}

void LiveView::follow_roster(Client& client) {
  recipes::CachedViewOptions options;
  options.on_change = [this](const recipes::ViewStep& step) { asio::post(io_, [this, step] { apply_roster(step); }); };
  options.on_error = [](const Error& error) {
    log_line("min_available and `forget` have no effect on kept instances without " + std::string(roster_prefix) + ": " +
             error.message());
  };
  roster_.emplace(client, std::string(roster_prefix), std::move(options));
}

/// An entry that a restore removes was not forgotten.
void LiveView::apply_roster(const recipes::ViewStep& step) {
  const bool is_restored = std::exchange(roster_replacements_seen_, replacements_.count()) != replacements_.count();
  OutageFilter::Changes changes;
  for (const recipes::ViewChange& change : step.changes) {
    const auto entry = instance_name(change.key, roster_prefix);
    if (!entry) continue;
    if (change.after)
      outages_.set_minimums(*entry, roster_entry_from(change.after->value).minimums);
    else if (is_restored)
      outages_.set_minimums(*entry, {});
    else
      outages_.retire(*entry, time_now(), changes);
  }
  report_kept(std::move(changes), "whose machines were forgotten");
}

void LiveView::report_kept(OutageFilter::Changes changes, const char* why_dropped) {
  if (!changes.empty())
    log_line(options_.subject + ": dropping " + std::to_string(changes.size()) + " of the kept instances, " + why_dropped);
  outages_.settle(changes);
  recipes::ViewStep step{revision_, {}};
  for (auto& [key, record] : changes) step.changes.push_back({key, std::nullopt, std::move(record)});
  if (!step.changes.empty()) options_.on_change(step);
  follow_outage();
}

void LiveView::follow_outage() {
  const bool keeps = outages_.kept() > 0;
  if (std::exchange(is_outage_logged_, keeps) != keeps)
    log_line(options_.subject + (keeps ? ": many agents have vanished together; keeping their instances for at most --outage-grace"
                                       : ": no instance of a vanished agent is kept any more"));
  if (outages_.is_idle() || std::exchange(is_outage_timer_set_, true)) return;
  outage_timer_.expires_after(outage_poll_interval);
  outage_timer_.async_wait([this](std::error_code cancelled) {
    if (cancelled) return;
    is_outage_timer_set_ = false;
    report_kept(outages_.expire(time_now()), "whose agents have not returned");
  });
}

/// The period covers more than the first listing, because a restored lease may expire before its agent has returned.
void LiveView::begin_grace() {
  if (options_.grace.restore.count() == 0) return;
  is_in_grace_ = true;
  added_.clear();
  grace_timer_.expires_after(options_.grace.restore);
  grace_timer_.async_wait([this, number = replacements_seen_](std::error_code cancelled) {
    if (!cancelled && number == replacements_seen_) end_grace();
  });
}

void LiveView::end_grace() {
  is_in_grace_ = false;
  added_.clear();
  if (kept_.empty()) return;
  log_line("--restore-grace is over; dropping " + std::to_string(kept_.size()) + " of the keys under " + options_.prefix +
           ", which the new cluster lacks");
  recipes::ViewStep step{revision_, {}};
  for (const std::string& key : std::exchange(kept_, {})) step.changes.push_back({key, std::nullopt, std::nullopt});
  options_.on_change(step);
}

}  // namespace conclave::discovery
