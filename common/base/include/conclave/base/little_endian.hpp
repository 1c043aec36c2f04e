#pragma once

#include <algorithm>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

#include "conclave/base/bytes.hpp"

/// Numbers in files and frames: the least byte first, on every machine.
namespace conclave {

/// `at` has sizeof(T) writable bytes.
template <std::unsigned_integral T>
void store_little_endian(char* at, T number) {
  std::memcpy(at, &number, sizeof(T));
  if constexpr (std::endian::native == std::endian::big) std::reverse(at, at + sizeof(T));
}
/// Of the `count` readable bytes at `at`, sizeof(T) at most.
template <std::unsigned_integral T>
[[nodiscard]] T load_little_endian(const char* at, std::size_t count = sizeof(T)) {
  T number = 0;
  if constexpr (std::endian::native == std::endian::little) {
    std::memcpy(&number, at, count);
  } else {
    for (std::size_t i = 0; i < count; ++i) number |= static_cast<T>(static_cast<T>(static_cast<unsigned char>(at[i])) << (8 * i));
  }
  return number;
}

template <std::unsigned_integral T>
void put_little_endian(std::string& out, T number) {
  char bytes[sizeof(T)];
  store_little_endian(bytes, number);
  out.append(bytes, sizeof(T));
}
/// `offset` + sizeof(T) must lie within the bytes.
template <std::unsigned_integral T>
[[nodiscard]] T get_little_endian(ByteView bytes, std::size_t offset) {
  return load_little_endian<T>(bytes.data() + offset);
}

}  // namespace conclave
