#include "disk_room.hpp"
#include "conclave/storage/volume.hpp"

#include "conclave/test/catch.hpp"

namespace conclave::storage {
namespace {

DiskRoom divide_mebibytes(std::uint64_t capacity, std::uint64_t free, std::uint64_t owed = 0, std::uint64_t log = 0) {
  return divide_disk({capacity << 20U, free << 20U, owed << 20U, log << 20U, 512U << 20U, 128U << 20U}, {});
}

}  // namespace

TEST_CASE("the low mark shrinks with the volume, but not below twice the reserve") {
  CHECK(divide_mebibytes(100'000, 511).low);
  CHECK_FALSE(divide_mebibytes(100'000, 512).low);
  CHECK_FALSE(divide_mebibytes(1200, 300).low);
  CHECK(divide_mebibytes(600, 255).low);
}

TEST_CASE("an empty member leaves most of any volume to its data") {
  for (const std::uint64_t mebibytes : {220U, 256U, 512U, 1024U, 3072U, 100'000U}) {
    const std::uint64_t volume = mebibytes << 20U;
    const std::uint64_t file = file_bytes_for(volume);
    CHECK_FALSE(divide_disk({volume, volume / 2 - 4 * file, 0, 2 * file, 512U << 20U, 2 * file}, {}).low);
  }
  CHECK(file_bytes_for(UINT64_MAX) == 64U << 20U);
  CHECK(volume_bytes("not/yet/there") == volume_bytes("."));
}

TEST_CASE("what is applied and not written yet makes the disk low, but not full") {
  const DiskRoom room = divide_mebibytes(100'000, 1000, 2000);
  CHECK(room.low);
  CHECK_FALSE(room.full);
}

TEST_CASE("the state leaves room for the log, and work that frees space may use more") {
  CHECK(divide_mebibytes(100'000, 256).for_state == 0);
  CHECK(divide_mebibytes(100'000, 256).for_reclaim == 192U << 20U);
}

TEST_CASE("on a full disk the reserve serves the log and work that frees space") {
  DiskFacts facts{.capacity = 1000, .low_mark = 512, .full_mark = 128, .reserve = 128, .next_segment = 64};
  CHECK(divide_disk(facts, {}).full);
  CHECK_FALSE(divide_disk(facts, {}).exhausted);
  CHECK(divide_disk(facts, {}).for_reclaim == 64);
  CHECK(divide_disk(facts, {}).for_state == 0);
  facts.reserve = 79;
  CHECK(divide_disk(facts, {}).exhausted);
  facts.next_segment = 0;
  CHECK_FALSE(divide_disk(facts, {}).exhausted);
  facts.reserve = 15;
  CHECK(divide_disk(facts, {}).exhausted);
}

TEST_CASE("the room of the log does not shrink as the log fills it") {
  CHECK(divide_mebibytes(100'000, 912).for_log == 100U << 20U);
  CHECK(divide_mebibytes(100'000, 712, 0, 200).for_log == 100U << 20U);
}

}  // namespace conclave::storage
