#pragma once

#include "conclave/base/planted_bug.hpp"

namespace conclave::raft::mutants {

CONCLAVE_PLANTED_BUG(ack_before_flush);

CONCLAVE_PLANTED_BUG(forget_vote);

CONCLAVE_PLANTED_BUG(skip_truncate);

CONCLAVE_PLANTED_BUG(lost_on_truncate);

CONCLAVE_PLANTED_BUG(join_sent_read_round);

CONCLAVE_PLANTED_BUG(durable_at_commit);

/// Who was added votes before it has the log.
CONCLAVE_PLANTED_BUG(vote_unready);

/// A member whose disk was rolled back goes on as a follower.
CONCLAVE_PLANTED_BUG(ignore_log_loss);

}  // namespace conclave::raft::mutants
