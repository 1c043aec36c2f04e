// Workers that move money between accounts, each amount exactly once. Run any number of them on both queues:
//   bank debits & bank credits &
//   conclavectl queue push debits 'ann -5 bob'
#include <conclave/client.hpp>
#include <conclave/recipes/work_queue.hpp>
#include <cstdio>
#include <sstream>

namespace recipes = conclave::recipes;

namespace {

// An item is "ACCOUNT AMOUNT", and for a debit also the account that gets the money.
conclave::Result<void> book(conclave::Client& client, recipes::WorkItem& item) {
  std::string account, payee;
  long amount = 0;
  std::istringstream(item.body()) >> account >> amount >> payee;
  const std::string key = "accounts/" + account;
  while (true) {
    const auto read = client.get(key);
    if (!read) return conclave::fail(read.error());
    const conclave::KeyValue balance = read->kv.value_or(conclave::KeyValue{.key = key, .value = "0"});
    conclave::Txn booking;
    booking.when(conclave::Compare::mod_revision_is(key, balance.mod_revision))
        .then(conclave::PutOp{.key = key, .value = std::to_string(std::stol(balance.value) + amount)})
        .then(conclave::PutOp{.key = "receipts/" + account + "/" + item.id(), .value = std::to_string(amount)});
    if (!payee.empty()) {
      const auto credit = recipes::push_op("credits", payee + " " + std::to_string(-amount), {.id = item.id()});
      if (!credit) return conclave::fail(credit.error());
      booking.then(*credit);
    }
    auto done = item.acknowledge({booking});
    if (done || done.error().code != conclave::Errc::condition_failed) return done;
  }
}

}  // namespace

int main(int count, char** words) {
  if (count != 2) return std::fputs("usage: bank debits|credits\n", stderr), 2;
  auto client = conclave::Client::open({});
  if (!client) return std::fprintf(stderr, "%s\n", client.error().message().c_str()), 1;
  const auto handler = [&](const std::stop_token&, recipes::WorkItem& item) { return book(*client, item); };
  const auto ended = recipes::WorkQueue(*client, words[1]).run(handler);
  return ended ? 0 : (std::fprintf(stderr, "%s\n", ended.error().message().c_str()), 1);
}
