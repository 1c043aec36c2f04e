#include "conclave/http_core/grpc_wire.hpp"

#include <algorithm>
#include <utility>

#include "conclave/base/percent.hpp"

namespace conclave::grpc {
namespace {

constexpr std::size_t text_bytes_max = 4096;
constexpr std::size_t timeout_digits_max = 8;
constexpr Duration timeout_max = std::chrono::hours(24 * 365);  // eight digits of hours would overflow a Duration

/// The duration that a unit letter of grpc-timeout stands for.
std::optional<Duration> unit_of(char letter) {
  switch (letter) {
    case 'H': return std::chrono::hours(1);
    case 'M': return std::chrono::minutes(1);
    case 'S': return seconds(1);
    case 'm': return milliseconds(1);
    case 'u': return microseconds(1);
    case 'n': return nanoseconds(1);
    default: return {};
  }
}

}  // namespace

std::string_view name_of(Code code) {
  switch (code) {
    case Code::ok: return "OK";
    case Code::cancelled: return "Canceled";
    case Code::unknown: return "Unknown";
    case Code::invalid_argument: return "InvalidArgument";
    case Code::deadline_exceeded: return "DeadlineExceeded";
    case Code::not_found: return "NotFound";
    case Code::already_exists: return "AlreadyExists";
    case Code::permission_denied: return "PermissionDenied";
    case Code::resource_exhausted: return "ResourceExhausted";
    case Code::failed_precondition: return "FailedPrecondition";
    case Code::aborted: return "Aborted";
    case Code::out_of_range: return "OutOfRange";
    case Code::unimplemented: return "Unimplemented";
    case Code::internal: return "Internal";
    case Code::unavailable: return "Unavailable";
    case Code::data_loss: return "DataLoss";
    case Code::unauthenticated: return "Unauthenticated";
  }
  return "Unknown";
}

std::array<char, prefix_bytes> message_prefix(std::size_t size) {
  const auto byte = [size](unsigned shift) { return static_cast<char>((size >> shift) & 0xffU); };
  return {0, byte(24), byte(16), byte(8), byte(0)};
}

void MessageReader::add(std::string piece) {
  if (at_ == bytes_.size()) {
    bytes_ = std::move(piece);
  } else {
    bytes_.erase(0, at_);
    bytes_ += piece;
  }
  at_ = 0;
}

void MessageReader::check(unsigned char flag, std::size_t size) {
  if (flag > 1) {
    refusal_ = Status{Code::internal, "grpc: received unexpected payload format " + std::to_string(flag)};
  } else if (flag == 1 && (encoding_.empty() || encoding_ == "identity")) {
    refusal_ = Status{Code::internal, "grpc: compressed flag set with identity or empty encoding"};
  } else if (flag == 1) {
    refusal_ = Status{Code::unimplemented, "grpc: Decompressor is not installed for grpc-encoding \"" + encoding_ + "\""};
  } else if (size > message_bytes_max_) {
    refusal_ = Status{Code::resource_exhausted, "grpc: received message larger than max (" + std::to_string(size) + " vs. " +
                                                    std::to_string(message_bytes_max_) + ")"};
  }
}

std::optional<std::string> MessageReader::next() {
  if (refusal_ || bytes_.size() - at_ < prefix_bytes) return {};
  const auto byte = [this](std::size_t i) { return std::size_t{static_cast<unsigned char>(bytes_[at_ + i])}; };
  const std::size_t size = byte(1) << 24U | byte(2) << 16U | byte(3) << 8U | byte(4);
  check(static_cast<unsigned char>(byte(0)), size);
  if (refusal_ || bytes_.size() - at_ - prefix_bytes < size) return {};
  std::string message = bytes_.substr(at_ + prefix_bytes, size);
  at_ += prefix_bytes + size;
  if (at_ > bytes_.size() / 2) bytes_.substr(std::exchange(at_, 0)).swap(bytes_);
  return message;
}

std::optional<Duration> parse_timeout(std::string_view text) {
  if (text.size() < 2 || text.size() > timeout_digits_max + 1) return {};
  const std::optional<Duration> unit = unit_of(text.back());
  text.remove_suffix(1);
  if (!unit || !std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; })) return {};
  std::int64_t count = 0;
  for (const char c : text) count = count * 10 + (c - '0');
  return *unit * std::min(count, timeout_max / *unit);
}

std::string encode_text(std::string_view text) { return percent_encode(text.substr(0, text_bytes_max), ""); }

std::optional<MethodName> split_method(std::string_view path) {
  if (path.starts_with('/')) path.remove_prefix(1);
  const std::size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return {};
  return MethodName{path.substr(0, slash), path.substr(slash + 1)};
}

bool is_grpc(std::string_view content_type) {
  constexpr std::string_view name = "application/grpc";
  if (!content_type.starts_with(name)) return false;
  const std::string_view rest = content_type.substr(name.size());
  return rest.empty() || rest.front() == ';' || rest == "+proto" || rest.starts_with("+proto;");
}

}  // namespace conclave::grpc
