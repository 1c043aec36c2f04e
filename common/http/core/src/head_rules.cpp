#include "head_rules.hpp"

#include "conclave/base/parse_number.hpp"
#include "conclave/http_core/target.hpp"
#include "head_guard.hpp"

namespace conclave::http {
namespace {

using Verdict = std::optional<Refusal>;

Verdict bad(std::string kind, std::string text) { return Refusal{400, std::move(kind), std::move(text)}; }

Verdict check_length(RequestHead& head) {
  const std::size_t lengths = head.fields.count("content-length");
  if (lengths == 0) return {};
  if (lengths > 1) return bad("conflicting_length", "duplicate Content-Length header");
  if (head.fields.find("transfer-encoding") != nullptr) {
    return bad("conflicting_length", "the request has both Content-Length and Transfer-Encoding; send only one");
  }
  const std::string_view digits = head.fields.get("content-length");
  const auto length = parse_whole_number<std::uint64_t>(digits);
  if (!length) {
    return bad("bad_length", "the Content-Length " + shown(digits) + " is not a number");
  }
  head.content_length = *length;
  return {};
}

Verdict check_encoding(RequestHead& head) {
  const std::size_t encodings = head.fields.count("transfer-encoding");
  if (encodings == 0) return {};
  if (head.minor_version == 0) return bad("bad_transfer_encoding", "Transfer-Encoding is not allowed in HTTP/1.0");
  if (encodings > 1) return bad("bad_transfer_encoding", "duplicate Transfer-Encoding header");
  const std::string_view encoding = head.fields.get("transfer-encoding");
  if (!same_text(encoding, "chunked")) {
    return Refusal{501, "unknown_transfer_encoding", "unsupported Transfer-Encoding " + shown(encoding) + "; use chunked"};
  }
  head.chunked = true;
  return {};
}

Verdict check_host(const RequestHead& head) {
  const std::size_t hosts = head.fields.count("host");
  if (hosts > 1) return bad("bad_host", "duplicate Host header");
  if (hosts == 0 && head.minor_version == 1) return bad("missing_host", "missing Host header, which HTTP/1.1 requires");
  if (head.fields.get("host").find_first_of(" \t/@,") != std::string_view::npos) {
    return bad("bad_host", "invalid Host header " + shown(head.fields.get("host")) + ": expected HOST or HOST:PORT");
  }
  return {};
}

Verdict check_expect(RequestHead& head) {
  const std::string* expect = head.fields.find("expect");
  if (expect == nullptr) return {};
  if (!same_text(*expect, "100-continue")) {
    return Refusal{417, "unknown_expectation", "unsupported Expect header " + shown(*expect) + "; use 100-continue"};
  }
  head.expects_continue = head.major_version == 2 || head.minor_version == 1;
  return {};
}

Verdict check_target(RequestHead& head, const ParseLimits& limits) {
  const std::string_view target = head.target;
  if (head.method == "CONNECT") return Refusal{501, "no_proxy", "CONNECT is not supported: this server is not a proxy"};
  if (target == "*" && head.method == "OPTIONS") {
    head.path = "*";
    return {};
  }
  if (!target.starts_with('/')) {
    return bad("bad_target", "the path " + shown(target) + " must start with '/': this server is not a proxy");
  }
  if (target.find('#') != std::string_view::npos) return bad("bad_target", "the URL must not contain a fragment ('#')");
  const auto question = target.find('?');
  auto path = decode_percent(target.substr(0, question), false);
  if (!path.has_value()) return bad("bad_escape", "the path cannot be decoded: " + path.error().context);
  if (path->find('\0') != std::string::npos) return bad("bad_target", "the path contains a NUL byte");
  head.path = std::move(*path);
  head.query = question == std::string_view::npos ? std::string_view() : target.substr(question + 1);
  auto parameters = parse_parameters(head.query, limits.parameters_max);
  if (!parameters.has_value()) return bad("bad_query", "the query cannot be decoded: " + parameters.error().context);
  head.parameters = std::move(*parameters);
  return {};
}

}  // namespace

std::optional<Refusal> finish_head(RequestHead& head, const ParseLimits& limits) {
  for (const auto& check : {check_length, check_encoding, check_expect}) {
    if (auto refusal = check(head)) return refusal;
  }
  if (auto refusal = check_host(head)) return refusal;
  if (auto refusal = check_target(head, limits)) return refusal;
  head.keep_alive =
      head.minor_version == 1 ? !head.fields.has_token("connection", "close") : head.fields.has_token("connection", "keep-alive");
  return {};
}

std::optional<Refusal> finish_http2_head(RequestHead& head, const ParseLimits& limits) {
  for (const auto& check : {check_length, check_expect}) {
    if (auto refusal = check(head)) return refusal;
  }
  return check_target(head, limits);
}

}  // namespace conclave::http
