// Many items with few writes.   batches ENDPOINT...
#include <conclave/client.hpp>
#include <conclave/recipes/work_queue.hpp>
#include <cstdio>

int main(int count, char** words) {
  auto client = conclave::Client::open({.endpoints = {words + 1, words + count}});
  if (!client) return 1;
  conclave::recipes::WorkQueue queue(*client, "pages");
  std::vector<conclave::recipes::NewItem> pages;
  for (int page = 0; page < 250; ++page) pages.push_back({"crawl it", {.id = "page-" + std::to_string(page)}});
  if (!queue.push_batch(pages)) return 1;

  auto items = queue.take_batch(100);
  if (!items) return 1;
  const auto lost = queue.acknowledge_batch(*items);
  const auto purged = queue.purge();
  if (!lost || !purged) return 1;
  std::printf("%zu done, %d purged\n", items->size() - lost->size(), static_cast<int>(*purged));
}
