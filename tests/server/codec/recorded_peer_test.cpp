#include <filesystem>
#include <fstream>

#include "conclave/codec/peer_codec.hpp"
#include "conclave/test/catch.hpp"
#include "samples.hpp"

using namespace conclave;

namespace {

/// The frames that members of the releases have sent each other, as tests/cluster/upgrade/record.py has recorded them.
std::vector<std::string> recorded_frames() {
  std::vector<std::string> lines;
  for (const auto& entry : std::filesystem::directory_iterator(CONCLAVE_TEST_DIR "/../../cluster/upgrade/testdata")) {
    if (!entry.path().filename().string().starts_with("messages-")) continue;
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line);) lines.push_back(line);
  }
  return lines;
}

std::string frame_of_hex(const std::string& line) {
  std::string bytes;
  for (std::size_t at = 0; at < line.size(); at += 2)
    bytes.push_back(static_cast<char>(std::stoi(line.substr(at, 2), nullptr, 16)));
  return bytes;
}

}  // namespace

// Equal bytes show both directions: this build reads every field that a release sends, and sends every field that it expects.
TEST_CASE("the recorded messages of a release are decoded, and encoded to the same bytes") {
  const auto lines = recorded_frames();
  REQUIRE_FALSE(lines.empty());
  for (const std::string& line : lines) {
    CAPTURE(line);
    const std::string frame = frame_of_hex(line);
    const auto message = codec::decode_peer(test::received(frame));
    REQUIRE(message.has_value());
    CHECK(test::joined(codec::PeerEncoder().encode(*message)) == frame);
  }
}
