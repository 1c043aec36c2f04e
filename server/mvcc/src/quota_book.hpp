#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "conclave/base/reserve.hpp"
#include "conclave/base/result.hpp"
#include "conclave/mvcc/access.hpp"
#include "conclave/mvcc/key_value.hpp"
#include "key_index.hpp"

namespace conclave::mvcc {

inline constexpr std::uint64_t reserve_bytes_min = 64 << 10;
/// A limit with the part of its reserve that a command may use. The reserve is a sixteenth of the limit, and at least
/// `reserve_min`.
[[nodiscard]] std::uint64_t with_reserve(std::uint64_t limit, std::uint64_t reserve_min, Reserve part);

/// Quotas of prefixes, and what lies under them. Which quotas there are is part of the state; the counts follow from the keys and
/// leases. Costs nothing while there is no quota.
class QuotaBook {
 public:
  [[nodiscard]] bool empty() const { return entries_.empty(); }
  /// A new quota, or other limits of one that is there. Counts the keys under a new one.
  void set(const QuotaRow& limit, const KeyIndex& keys);
  void remove(ByteView prefix);

  /// Errc::no_space, with the quota's prefix, if these changes would take more than a quota lets them. What frees room is always
  /// fine.
  [[nodiscard]] Result<void> admits(std::span<const Event> events, Reserve reserve) const;
  void on_events(std::span<const Event> events);

  /// The same for a lease of a user with this home.
  [[nodiscard]] Result<void> admits_lease(ByteView home, Reserve reserve) const;
  void on_lease(ByteView home, bool granted);
  void forget_leases();

  /// With what is used; watches are not counted here.
  void each(const std::function<void(const QuotaRow& limit, const QuotaRow& used)>& visit) const;

 private:
  struct Entry {
    QuotaRow limit;
    QuotaRow used;
  };
  struct Change {
    const Entry* entry = nullptr;
    std::int64_t bytes = 0;
    std::int64_t keys = 0;
  };
  template <class Visit>
  void each_over(ByteView key, Visit visit) const;
  [[nodiscard]] std::vector<Change> sum(std::span<const Event> events) const;

  std::map<std::string, Entry, std::less<>> entries_;  // by prefix
  std::vector<std::size_t> lengths_;                   // of the prefixes, each once
};

}  // namespace conclave::mvcc
