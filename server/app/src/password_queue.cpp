#include "password_queue.hpp"

#include <algorithm>
#include <utility>

namespace conclave::app {
namespace {

constexpr std::size_t password_jobs_max = 256;
constexpr std::size_t tickets_per_job_max = 4'096;
constexpr std::size_t fingerprints_per_generation = 10'000;
constexpr std::size_t login_counters_max = 100'000;
constexpr Duration login_count_period = std::chrono::minutes(1);
constexpr std::uint64_t oldest_every = 4;
/// A guess that is not answered at once is known to be wrong without a hash. This bounds such guesses per user, host and period.
constexpr int free_guesses_max = 16;

/// "10.0.0.7:41234" and "[::1]:41234" lose their port; "::1" has none.
std::string host_without_port(const std::string& address) {
  if (address.starts_with('[')) return address.substr(1, address.find(']') - 1);
  return std::ranges::count(address, ':') == 1 ? address.substr(0, address.find(':')) : address;
}

std::string user_counter(const std::string& user) { return 'u' + user; }
std::string host_counter(const std::string& host) { return 'h' + host; }
std::string pair_counter(const std::string& user, const std::string& host) { return 'p' + host + ' ' + user; }

PasswordQueue::Answers answers_for(const std::vector<std::uint64_t>& tickets, bool ok, Errc error,
                                   const std::string& verifier = {}) {
  PasswordQueue::Answers answers;
  answers.reserve(tickets.size());
  for (const std::uint64_t ticket : tickets) answers.push_back({ticket, error, ok, verifier});
  return answers;
}

}  // namespace

bool PasswordQueue::RecentSet::contains(const std::string& item) {
  if (newer_.contains(item)) return true;
  if (!older_.contains(item)) return false;
  insert(item);
  return true;
}

void PasswordQueue::RecentSet::insert(const std::string& item) {
  if (newer_.size() >= fingerprints_per_generation) older_ = std::exchange(newer_, {});
  newer_.insert(item);
}

PasswordQueue::Answers PasswordQueue::add_check(std::uint64_t ticket, std::string fingerprint, engine::PasswordCheck login,
                                                Instant now) {
  if (now >= counts_until_ || unproven_.size() >= login_counters_max) {
    unproven_.clear();
    counts_until_ = now + login_count_period;
    for (const Entry& entry : waiting_) count(entry, 1);
  }
  if (wrong_.contains(fingerprint)) return answers_for({ticket}, false, Errc::unauthenticated);
  const std::string user = login.verifier.empty() ? std::string() : login.user;
  const std::string host = host_without_port(login.address);
  if (counted(pair_counter(user, host)) < free_guesses_max && right_.contains(fingerprint))
    return answers_for({ticket}, true, Errc::unauthenticated);

  const auto waiting = std::ranges::find(waiting_, fingerprint, &Entry::fingerprint);
  Entry* same = waiting != waiting_.end() ? &*waiting : nullptr;
  if (running_ && running_->fingerprint == fingerprint) same = &*running_;
  if (same == nullptr)
    return enqueue({{std::move(login.password), std::move(login.verifier)}, {ticket}, std::move(fingerprint), user, host});
  if (same->tickets.size() >= tickets_per_job_max) return answers_for({ticket}, false, Errc::overloaded);
  same->tickets.push_back(ticket);
  return {};
}

PasswordQueue::Answers PasswordQueue::add_make(std::uint64_t ticket, std::string password) {
  return enqueue({{std::move(password)}, {ticket}});
}

PasswordQueue::Answers PasswordQueue::enqueue(Entry entry) {
  count(entry, 1);
  waiting_.push_back(std::move(entry));
  if (waiting_.size() <= password_jobs_max) return {};
  auto worst = std::prev(waiting_.end());
  int highest = -1;
  for (auto each = waiting_.begin(); each != waiting_.end(); ++each) {
    const int its = each->job.verifier ? penalty(*each) : -1;
    if (its <= highest) continue;
    worst = each;
    highest = its;
  }
  Answers refused = answers_for(worst->tickets, false, Errc::overloaded);
  waiting_.erase(worst);
  return refused;
}

/// New verifiers are made in the order of their requests, and compete with checks as if they were one user.
PasswordQueue::Entries::iterator PasswordQueue::choose() {
  if (++turns_ % oldest_every == 0) return waiting_.begin();
  const auto makes = [](const Entry& entry) { return !entry.job.verifier; };
  auto best = std::ranges::find_if(waiting_, makes);
  int lowest = static_cast<int>(std::ranges::count_if(waiting_, makes));
  for (auto each = waiting_.begin(); each != waiting_.end(); ++each) {
    if (makes(*each) || (best != waiting_.end() && penalty(*each) > lowest)) continue;
    best = each;
    lowest = penalty(*each);
  }
  return best;
}

PasswordQueue::Job PasswordQueue::start() {
  const auto next = choose();
  running_ = std::move(*next);
  waiting_.erase(next);
  running_->job.known_right = running_->job.verifier && right_.contains(running_->fingerprint);
  return running_->job;
}

PasswordQueue::Answers PasswordQueue::finish(bool is_right, const std::string& verifier) {
  const Entry entry = *std::exchange(running_, std::nullopt);
  if (entry.job.verifier) (is_right ? right_ : wrong_).insert(entry.fingerprint);
  if (is_right) count(entry, -1);
  return answers_for(entry.tickets, is_right, Errc::unauthenticated, verifier);
}

void PasswordQueue::count(const Entry& entry, int change) {
  if (!entry.job.verifier) return;
  for (const std::string& key : {user_counter(entry.user), host_counter(entry.host), pair_counter(entry.user, entry.host)}) {
    if ((unproven_[key] += change) <= 0) unproven_.erase(key);
  }
}

int PasswordQueue::counted(const std::string& key) const {
  const auto found = unproven_.find(key);
  return found == unproven_.end() ? 0 : found->second;
}

int PasswordQueue::penalty(const Entry& entry) const {
  return counted(user_counter(entry.user)) + counted(host_counter(entry.host));
}

}  // namespace conclave::app
