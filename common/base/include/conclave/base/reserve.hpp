#pragma once

#include <cstdint>

namespace conclave {

/// How much of a full cluster's reserve a write may use. The reserve lets consumers work off a queue that has filled a quota or the
/// disk. The numbers travel on the wire and in the log.
enum class Reserve : std::uint8_t {
  none = 0,
  half = 1,  ///< for what may stay, such as the results of an acknowledgement
  all = 2,   ///< for what lasts only while an item is held, so that results cannot crowd it out
};

}  // namespace conclave
