#include "host_resolver.hpp"

#include <netdb.h>

namespace conclave::discovery::templates {
namespace {

constexpr std::size_t lookups_max = 64;  // each has a thread
constexpr auto lookup_interval = std::chrono::seconds(30);

/// Lookups reports the text of the C library's error, not its code.
bool is_no_such_name(const Error& error) {
  return error.context == gai_strerror(EAI_NONAME) || error.context == gai_strerror(EAI_NODATA);
}

}  // namespace

std::map<std::string, ResolvedHost> HostResolver::resolve(const std::set<std::string>& names, std::chrono::milliseconds timeout) {
  std::erase_if(entries_, [&](const auto& entry) { return !names.contains(entry.first); });
  awaited_.clear();
  for (const std::string& name : names) {
    const auto [entry, is_new] = entries_.try_emplace(name);
    if (!is_new) continue;
    awaited_.insert(name);
    entry->second.queued = true;
    queue_.push_front(name);  // ahead of the names that already have an answer
  }
  start_lookups();
  io_.restart();
  const auto deadline = Clock::now() + timeout;
  while (!awaited_.empty() && io_.run_one_until(deadline) > 0) continue;
  changed_ = false;
  std::map<std::string, ResolvedHost> hosts;
  for (const auto& [name, entry] : entries_) hosts.emplace(name, entry.host);
  return hosts;
}

bool HostResolver::refresh() {
  const auto now = Clock::now();
  for (auto& [name, entry] : entries_) {
    if (entry.queued || entry.expires > now) continue;
    entry.queued = true;
    queue_.push_back(name);
  }
  start_lookups();
  io_.restart();
  io_.poll();
  return changed_;
}

void HostResolver::expire() {
  for (auto& [name, entry] : entries_) entry.expires = {};
}

void HostResolver::start_lookups() {
  for (; running_ < lookups_max && !queue_.empty(); queue_.pop_front()) {
    ++running_;
    lookups_.find(queue_.front(), 0, [this, name = queue_.front()](const Result<net::Lookups::Endpoints>& answer) {
      --running_;
      note_answer(name, answer);
      start_lookups();
    });
  }
}

void HostResolver::note_answer(const std::string& name, const Result<net::Lookups::Endpoints>& answer) {
  awaited_.erase(name);
  const auto found = entries_.find(name);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  entry.queued = false;
  entry.expires = Clock::now() + lookup_interval;
  if (!answer && !is_no_such_name(answer.error()) && !entry.host.addresses.empty()) return;
  ResolvedHost host{.addresses = {}, .error = answer ? "it has no usable address" : answer.error().context};
  if (answer)
    for (const auto& endpoint : *answer) host.addresses.insert(endpoint.address().to_string());
  changed_ = changed_ || host != entry.host;
  entry.host = std::move(host);
}

}  // namespace conclave::discovery::templates
