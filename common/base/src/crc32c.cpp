#include "conclave/base/crc32c.hpp"

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#endif

namespace conclave {
namespace {

constexpr std::uint32_t polynomial = 0x82f63b78;  // reversed 0x1edc6f41

using Tables = std::array<std::array<std::uint32_t, 256>, 8>;

constexpr Tables make_tables() {
  Tables tables{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? polynomial : 0);
    tables[0][byte] = crc;
  }
  for (std::size_t k = 1; k < tables.size(); ++k)
    for (std::size_t byte = 0; byte < 256; ++byte)
      tables[k][byte] = (tables[k - 1][byte] >> 8) ^ tables[0][tables[k - 1][byte] & 0xff];
  return tables;
}

constexpr Tables tables = make_tables();

// Slicing by eight: eight table look-ups for eight bytes, without a dependency between them.
std::uint32_t crc32c_of_tables(ByteView bytes, std::uint32_t seed) {
  std::uint32_t crc = ~seed;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  while (left >= 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, 8);  // little-endian, as every platform we build for
    word ^= crc;
    crc = 0;
    for (std::size_t i = 0; i < 8; ++i) crc ^= tables[7 - i][(word >> (8 * i)) & 0xff];
    at += 8;
    left -= 8;
  }
  for (; left > 0; --left, ++at) crc = (crc >> 8) ^ tables[0][(crc ^ static_cast<unsigned char>(*at)) & 0xff];
  return ~crc;
}

#if defined(__x86_64__)
constexpr std::size_t lane_bytes = 1024;

// What each byte of a checksum has become after a lane of zeros. A checksum is linear, so each entry is the sum of those of its bits.
constexpr auto lane_tables = [] {
  std::array<std::array<std::uint32_t, 256>, 4> made{};
  for (std::size_t bit = 0; bit < 32; ++bit) {
    std::uint32_t crc = 1U << bit;
    for (std::size_t i = 0; i < lane_bytes; ++i) crc = (crc >> 8) ^ tables[0][crc & 0xff];
    for (std::size_t byte = 0; byte < 256; ++byte)
      if (((byte >> (bit % 8)) & 1) != 0) made[bit / 8][byte] ^= crc;
  }
  return made;
}();

std::uint64_t past_a_lane(std::uint64_t crc) {
  std::uint32_t moved = 0;
  for (std::size_t i = 0; i < 4; ++i) moved ^= lane_tables[i][(crc >> (8 * i)) & 0xff];
  return moved;
}

std::uint64_t word_at(const char* at) {
  std::uint64_t word = 0;
  std::memcpy(&word, at, 8);
  return word;
}

// The processor's own instruction for this polynomial. It can begin before the last one has ended unless it needs that one's result,
// so long inputs go in three lanes.
__attribute__((target("sse4.2"))) std::uint32_t crc32c_of_processor(ByteView bytes, std::uint32_t seed) {
  std::uint64_t crc = ~seed;
  const char* at = bytes.data();
  std::size_t left = bytes.size();
  for (; left >= 3 * lane_bytes; left -= 3 * lane_bytes, at += 3 * lane_bytes) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (std::size_t i = 0; i < lane_bytes; i += 8) {
      crc = _mm_crc32_u64(crc, word_at(at + i));
      second = _mm_crc32_u64(second, word_at(at + lane_bytes + i));
      third = _mm_crc32_u64(third, word_at(at + 2 * lane_bytes + i));
    }
    crc = past_a_lane(past_a_lane(crc) ^ second) ^ third;
  }
  for (; left >= 8; left -= 8, at += 8) crc = _mm_crc32_u64(crc, word_at(at));
  auto short_crc = static_cast<std::uint32_t>(crc);
  for (; left > 0; --left, ++at) short_crc = _mm_crc32_u8(short_crc, static_cast<unsigned char>(*at));
  return ~short_crc;
}
#endif

}  // namespace

std::uint32_t crc32c(ByteView bytes, std::uint32_t seed) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2")) return crc32c_of_processor(bytes, seed);
#endif
  return crc32c_of_tables(bytes, seed);
}

}  // namespace conclave
