// Two ways to change two keys together: an update that retries, and both locks at once.   accounts ENDPOINT...
#include <conclave/client.hpp>
#include <conclave/recipes/multi_lock.hpp>
#include <conclave/recipes/update.hpp>
#include <cstdio>

using namespace conclave;

int main(int count, char** words) {
  auto client = Client::open({.endpoints = {words + 1, words + count}});
  if (!client) return 1;

  // Nothing is locked: if either key changes meanwhile, the function is called again.
  const auto move_ten = [](const recipes::Values& now) -> Result<std::vector<Op>> {
    const auto balance = [](const std::optional<KeyValue>& account) { return account ? std::stol(account->value) : 0; };
    return std::vector<Op>{PutOp{"bank/ann", std::to_string(balance(now[0]) - 10)},
                           PutOp{"bank/bob", std::to_string(balance(now[1]) + 10)}};
  };
  if (!recipes::update(*client, {{"bank/ann", "bank/bob"}, move_ten})) return 1;

  // For work that must not be repeated. The order of the names does not matter.
  const auto locks = recipes::MultiLock(*client, {"bank/bob", "bank/ann"}).lock({.timeout = 10s});
  if (!locks) return 1;
  const auto closed = client->erase(Keys::prefix("bank/"), true, {.guards = {(*locks)[0].guard(), (*locks)[1].guard()}});
  if (!closed) return 1;
  for (const KeyValue& account : closed->previous) std::printf("%s had %s\n", account.key.c_str(), account.value.c_str());
}
