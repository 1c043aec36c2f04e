#pragma once

#include <cstddef>
#include <cstdint>

#include "conclave/base/time.hpp"

/// The state machine's limits. They are part of the rules every member applies alike, so they change only with the machine version.
namespace conclave::mvcc {

/// The limits before machine version 6, and the defaults of what a member admits since.
inline constexpr std::size_t default_value_bytes = std::size_t{1536} << 10U;
inline constexpr std::size_t default_txn_operations = 128;

struct Limits {
  std::size_t key_bytes_max = 32 * 1024;
  std::size_t value_bytes_max = std::size_t{10} << 20U;
  std::size_t txn_operations_max = 10'000;  ///< all operations of a command together, nested ones included; and compares likewise
  std::size_t txn_depth_max = 4;
  std::size_t guards_max = 16;
  std::size_t keys_changed_max = 10'000;   ///< by one command, until machine version 6
  std::size_t keys_scanned_max = 100'000;  ///< by one command; from machine version 6 on, beyond four times all keys
  std::size_t lease_keys_max = 10'000;     ///< until machine version 6
  std::size_t response_bytes_max = 4 * 1024 * 1024;  ///< what a frame of the binary protocol holds
  /// Of a response that is streamed, as over gRPC, whose clients take no larger message. From machine version 6 on it is the limit of
  /// commands that are Envelope::is_streamed().
  std::size_t streamed_bytes_max = (std::size_t{2} << 30) - 1;
  std::size_t renew_ids_max = 65'536;  ///< in one command
  std::size_t expire_ids_max = 4'096;  ///< in one command
  std::size_t owner_bytes_max = 256;   ///< owner name of a lease
  std::size_t note_bytes_max = 1024;
  std::size_t leases_max = 1'000'000;
  std::size_t users_max = 10'000;
  std::size_t roles_max = 10'000;
  std::size_t grants_max = 1'000;  ///< of one role
  std::size_t quotas_max = 1'000;
  std::size_t renewed_tokens_max = 100'000;
  std::size_t renewed_tokens_per_user_max = 10'000;
  milliseconds lease_ttl_min = milliseconds(2'000);
  milliseconds lease_ttl_max = milliseconds(86'400'000);
  std::size_t session_window = 1024;  ///< sequences above first-outstanding whose outcomes are kept
  // What a session remembers of an outcome. One that only tells what was done is remembered whole; one that gives back what was
  // read up to these, larger ones as (revision, succeeded).
  std::size_t outcome_read_bytes_max = 256 * 1024;
  std::size_t session_read_bytes_max = 1024 * 1024;  ///< of all outcomes of a session together
  std::size_t outcome_bytes_max = 1024;              ///< of every outcome, under machine version 1
  std::size_t sessions_without_room = 10'000;        ///< may be open while nothing else may be added: who makes room needs one
};

}  // namespace conclave::mvcc
