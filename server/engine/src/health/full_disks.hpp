#pragma once

#include <map>

#include "conclave/engine/event.hpp"

namespace conclave::engine {

/// The peers whose disks are full. A peer repeats its report, and a report expires, so that neither a lost message nor a peer that
/// is gone blocks writes for long.
class FullDisks {
 public:
  void on_news(MemberId from, const MemberNews& news, Instant expires) {
    reports_.erase(from);
    if (news.disk_full) reports_.emplace(from, Report{news.disk_exhausted, expires});
  }
  void expire(Instant now) {
    std::erase_if(reports_, [&](const auto& report) { return report.second.expires <= now; });
  }

  [[nodiscard]] bool empty() const { return reports_.empty(); }
  [[nodiscard]] bool is_full(MemberId peer) const { return reports_.contains(peer); }
  [[nodiscard]] bool is_exhausted(MemberId peer) const { return is_full(peer) && reports_.at(peer).exhausted; }

 private:
  struct Report {
    bool exhausted;
    Instant expires;
  };
  std::map<MemberId, Report> reports_;
};

}  // namespace conclave::engine
