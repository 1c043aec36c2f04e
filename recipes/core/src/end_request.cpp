#include "conclave/recipes_core/end_request.hpp"

#include "attempt_stamp.hpp"
#include "conclave/base/rare_branch.hpp"

namespace conclave::recipes::core::served {

Task<Result<Reply>> end_request(Attempt attempt, Txn txn, std::string place) {
  txn.then(DeleteOp{Keys::range(place, place + ","), false});  // its further keys continue with '+'
  txn.then(DeleteOp{Keys::one(repeat_key(place)), false});
  const std::size_t deletions = txn.success.size();
  Result<Reply> reply = co_await attempt.receipts->write(*attempt.store, Write{std::move(txn), {}}, PutOp{gone_key(place), {}},
                                                         Receipts::Need::optional, attempt.without_deadline());
  const auto* const done = reply ? std::get_if<TxnResult>(&reply->body) : nullptr;
  if (done == nullptr || !done->succeeded || done->results.size() != deletions) co_return reply;
  CONCLAVE_RARE_BRANCH("recipes: there is no room for the receipt of a served request");
  if (std::get<DeleteResult>(done->results.front().body).deleted > 0) co_return reply;
  co_return fail(Errc::no_space, "the request has no place now, but there is no room to record that it has ended; repeat the call");
}

}  // namespace conclave::recipes::core::served
