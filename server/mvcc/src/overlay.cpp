#include "conclave/mvcc/overlay.hpp"

#include "conclave/base/prefix.hpp"

namespace conclave::mvcc {

KeyRange KeyRange::of(const KeySelector& keys) {
  KeyRange range{std::string(keys.begin), std::nullopt};
  if (keys.kind == KeySelector::Kind::single) range.end = range.begin + '\0';
  if (keys.kind == KeySelector::Kind::range) range.end = keys.end;
  if (keys.kind == KeySelector::Kind::prefix) {
    if (std::string end = end_of_prefix(keys.begin); !end.empty()) range.end = std::move(end);
  }
  return range;
}

KeySelector KeyRange::selector() const {
  return end ? KeySelector{KeySelector::Kind::range, begin, *end} : KeySelector{KeySelector::Kind::from, begin, {}};
}

}  // namespace conclave::mvcc
