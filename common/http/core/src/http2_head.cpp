#include "http2_head.hpp"

#include <algorithm>
#include <array>

#include "head_guard.hpp"
#include "head_rules.hpp"

namespace conclave::http {
namespace {

/// RFC 9113 adds this to the size of each field.
constexpr std::size_t field_overhead_bytes = 32;

bool has_upper_case(std::string_view name) {
  return std::ranges::any_of(name, [](char c) { return c >= 'A' && c <= 'Z'; });
}

bool has_line_break(std::string_view value) { return value.find_first_of(std::string_view("\r\n\0", 3)) != std::string_view::npos; }

/// RFC 9113 forbids these headers.
bool is_connection_specific(std::string_view name) {
  constexpr std::array<std::string_view, 5> names = {"connection", "proxy-connection", "keep-alive", "transfer-encoding",
                                                     "upgrade"};
  return std::ranges::find(names, name) != names.end();
}

}  // namespace

void Http2Head::refuse(int status, std::string kind, std::string text) {
  if (!refusal_) refusal_ = Refusal{status, std::move(kind), std::move(text)};
}

void Http2Head::add(std::string_view name, std::string_view value) {
  if (refusal_) return;
  bytes_ += name.size() + value.size() + field_overhead_bytes;
  if (bytes_ > limits_.head_bytes_max) {
    return refuse(431, "head_too_large", "the headers are larger than " + std::to_string(limits_.head_bytes_max) + " bytes");
  }
  if (has_line_break(value))
    return refuse(400, "bad_header_value", "the value of the header " + shown(name) + " contains CR, LF or NUL");
  if (name.starts_with(':')) return add_pseudo(name, value);
  add_field(name, value);
}

void Http2Head::add_pseudo(std::string_view name, std::string_view value) {
  if (head_.fields.size() > 0)
    return refuse(400, "bad_pseudo_header", "the pseudo-header " + shown(name) + " must come before all regular headers");
  if (name == ":method") return set_once(head_.method, name, value);
  if (name == ":path") return set_once(head_.target, name, value);
  if (name == ":scheme") return set_once(scheme_, name, value);
  if (name == ":authority") return set_once(authority_, name, value);
  refuse(400, "bad_pseudo_header", "unknown pseudo-header " + shown(name));
}

void Http2Head::set_once(std::string& part, std::string_view name, std::string_view value) {
  if (!part.empty()) return refuse(400, "bad_pseudo_header", "duplicate pseudo-header " + shown(name));
  part = value;
}

void Http2Head::add_field(std::string_view name, std::string_view value) {
  if (head_.fields.size() >= limits_.fields_max) {
    return refuse(431, "too_many_headers", "the request has more than " + std::to_string(limits_.fields_max) + " headers");
  }
  if (!is_token(name)) return refuse(400, "bad_header_name", "invalid header name " + shown(name));
  if (has_upper_case(name)) {
    return refuse(400, "bad_header_name", "the header name " + shown(name) + " must be lower case in HTTP/2");
  }
  if (is_connection_specific(name) || (name == "te" && !same_text(value, "trailers"))) {
    return refuse(400, "connection_header", "the connection-specific header " + shown(name) + " is not allowed in HTTP/2");
  }
  head_.fields.add(std::string(name), std::string(value));
}

void Http2Head::check_host() {
  const std::size_t hosts = head_.fields.count("host");
  if (hosts > 1) return refuse(400, "bad_host", "duplicate Host header");
  if (authority_.empty()) return;
  if (hosts == 0) return head_.fields.add("host", authority_);
  if (!same_text(head_.fields.get("host"), authority_)) refuse(400, "bad_host", "the Host header does not match :authority");
}

RequestHead Http2Head::take() {
  head_.major_version = 2;
  head_.minor_version = 0;
  if (!refusal_ && head_.target.size() > limits_.target_bytes_max) {
    refuse(414, "target_too_long", "the URL is longer than " + std::to_string(limits_.target_bytes_max) + " bytes");
  }
  if (!refusal_ && !is_token(head_.method)) refuse(400, "bad_method", "invalid method " + shown(head_.method));
  if (!refusal_) check_host();
  if (!refusal_) refusal_ = finish_http2_head(head_, limits_);
  return std::move(head_);
}

}  // namespace conclave::http
