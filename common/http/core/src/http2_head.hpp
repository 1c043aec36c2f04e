#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/http_core/message.hpp"
#include "conclave/http_core/request_parser.hpp"

namespace conclave::http {

/// Assembles the head of one HTTP/2 request from its fields, and rejects what RFC 9113 calls malformed. The form of the authority
/// is not checked, because clients of etcd 3.5.0 send "#initially=[host:port]".
class Http2Head {
 public:
  explicit Http2Head(const ParseLimits& limits) : limits_(limits) {}

  void add(std::string_view name, std::string_view value);
  /// Call this once, after the last field. The head is valid only if refusal() is empty afterwards.
  [[nodiscard]] RequestHead take();
  [[nodiscard]] const std::optional<Refusal>& refusal() const { return refusal_; }

 private:
  void add_pseudo(std::string_view name, std::string_view value);
  void set_once(std::string& part, std::string_view name, std::string_view value);
  void add_field(std::string_view name, std::string_view value);
  void check_host();
  void refuse(int status, std::string kind, std::string text);

  ParseLimits limits_;
  RequestHead head_;
  std::string scheme_;
  std::string authority_;
  std::size_t bytes_ = 0;
  std::optional<Refusal> refusal_;
};

}  // namespace conclave::http
