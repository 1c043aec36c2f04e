#include "core/trace.hpp"

#include "conclave/base/little_endian.hpp"

namespace conclave::sim {

std::uint64_t mix(std::uint64_t hash, std::string_view bytes) {
  constexpr std::size_t word = sizeof(std::uint64_t);
  hash = mix(hash, bytes.size());
  for (; bytes.size() >= word; bytes.remove_prefix(word)) hash = mix(hash, load_little_endian<std::uint64_t>(bytes.data()));
  return bytes.empty() ? hash : mix(hash, load_little_endian<std::uint64_t>(bytes.data(), bytes.size()));
}

void Trace::note(std::string_view what, std::initializer_list<std::uint64_t> numbers) {
  hash_ = mix(hash_, what);
  std::string detail;
  for (const auto number : numbers) {
    hash_ = mix(hash_, number);
    if (wants_text()) detail += " " + std::to_string(number);
  }
  close(what, std::move(detail));
}

void Trace::note(std::string_view what, std::string_view bytes) {
  hash_ = mix(mix(hash_, what), bytes);
  close(what, wants_text() ? " " + std::string(bytes.substr(0, 400)) : std::string());
}

void Trace::close(std::string_view what, std::string&& detail) {
  if (wants_text()) texts_.push_back(std::string(what) + detail);
  hashes_.push_back(hash_);
}

}  // namespace conclave::sim
