#include "conclave/backup/origin.hpp"

#include "conclave/backup/checksummed.hpp"
#include "conclave/base/hex.hpp"
#include "conclave/codec/settings_codec.hpp"

namespace conclave::backup {

Labels labels_of(const Origin& origin) {
  return origin_labels(origin.timeline, origin.settings ? codec::encode_restorable_settings(*origin.settings) : std::string());
}

Labels origin_labels(TimelineId timeline, ByteView encoded_settings) {
  Labels labels;
  if (!timeline.is_zero()) labels["timeline"] = to_string(timeline);
  if (!encoded_settings.empty()) labels["settings"] = to_hex(encoded_settings);
  return labels;
}

Origin origin_in(const Labels& labels) {
  Origin origin{TimelineId(number_in(labels, "timeline"))};
  if (const auto found = labels.find("settings"); found != labels.end()) {
    if (const auto bytes = from_hex(found->second)) origin.settings = codec::decode_settings(*bytes);
  }
  return origin;
}

}  // namespace conclave::backup
