#pragma once

#include <memory>
#include <string>

#include "conclave/recipes_core/call.hpp"

/// What a member needs to run a recipe for a remote caller, who may repeat the request at any member while earlier attempts still
/// run (docs/decisions/0251).
namespace conclave::recipes::core {

/// The error of a request that holds nothing and waits for nothing, now or later: it timed out, or was released.
inline constexpr Errc request_ended = Errc::already_exists;

/// A receipt is a key that says how a request ended, and keeps its other attempts from having any effect. It stays at least so
/// long.
inline constexpr std::chrono::minutes receipt_life{5};

/// The leases on which receipts expire. The requests of one user share them, and nobody renews them.
class Receipts {
 public:
  Task<Result<LeaseId>> lease_for(Store& store, std::size_t keys, Call call);
  /// The lease may have been revoked.
  void forget() { lease_ = {}; }

  enum class Need : std::uint8_t {
    required,
    optional,  ///< the write frees something, so it goes without it, which leaves the reserve to others
  };
  /// Sends `write`, a transaction, with `receipt` added to its success branch.
  Task<Result<Reply>> write(Store& store, Write write, PutOp receipt, Need need, Call call);

 private:
  LeaseId lease_;
  Instant use_until_;
  std::size_t keys_ = 0;
};

/// The owner of the leases that ServedRequest::hold_for makes.
inline constexpr const char* held_items_owner = "items taken with hold_for_ms";

/// One attempt of a request that takes a place.
struct ServedRequest {
  LeaseId lease;      ///< the caller's; it is never renewed or revoked here
  std::string name;   ///< the last part of all keys that the request makes; the same in every attempt
  std::string place;  ///< the key in which it waits; its tombstone is the request's receipt
  std::shared_ptr<Receipts> receipts;
  milliseconds hold_for{0};     ///< not zero: claims of items get a lease of their own with this TTL
  std::vector<Guard> guards{};  ///< for the write that claims items or takes a reboot slot
};

}  // namespace conclave::recipes::core
