#include "conclave/net/client_memory.hpp"

#include <vector>

#include "conclave/test/catch.hpp"

namespace conclave::net {
namespace {

constexpr std::uint64_t mebibyte = 1U << 20U;

TEST_CASE("the limit of connections follows the memory, and leaves room for their calls") {
  using Case = std::pair<std::uint64_t, std::size_t>;
  const auto [mebibytes, connections] = GENERATE(Case(256, 928), Case(1024, 3712), Case(4096, 14'848));
  ClientMemory memory(mebibytes * mebibyte);
  std::vector<ClientMemory::Admission> open;
  while (memory.admits(ClientMemory::Demand::connection) && open.size() <= connections) open.push_back(memory.admit_connection());
  CHECK(open.size() == connections);
  CHECK(open.front().send_bytes > open.back().send_bytes);

  ClientMemory::Claim view = memory.reserve();
  CHECK(memory.keep_for_call(view, mebibytes * mebibyte / 9));
  CHECK_FALSE(memory.keep_for_call(view, mebibytes * mebibyte / 7));
  CHECK(memory.admits(ClientMemory::Demand::short_call));
  view.set(0);
  open.clear();
  CHECK(memory.reserved() == 0);
}

TEST_CASE("slow readers leave room for large requests, and those for small ones") {
  ClientMemory memory(256 * mebibyte);
  memory.set_room(100 * mebibyte, false);
  CHECK(memory.may_queue_more(mebibyte));
  const ClientMemory::Claim responses = memory.buffer(150 * mebibyte);
  CHECK_FALSE(memory.may_queue_more(mebibyte));
  CHECK(memory.may_queue_more(100));
  ClientMemory::Claim large = memory.request();
  ClientMemory::Claim small = memory.request();
  CHECK(memory.keep_request(large, 15 * mebibyte));
  CHECK_FALSE(memory.keep_request(small, 2 * mebibyte));
  CHECK(memory.keep_request(small, 100));
}

TEST_CASE("a response ends only if the member has grown during it and is nearly full") {
  ClientMemory memory(256 * mebibyte);
  memory.set_resident(180 * mebibyte);
  CHECK_FALSE(memory.has_outgrown(20 * mebibyte));
  memory.set_resident(220 * mebibyte);
  CHECK(memory.has_outgrown(180 * mebibyte));
  CHECK_FALSE(memory.has_outgrown(215 * mebibyte));
}

}  // namespace
}  // namespace conclave::net
