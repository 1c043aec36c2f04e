#include "url.hpp"

#include <curl/curl.h>

#include <memory>

#include "conclave/base/percent.hpp"

namespace conclave::location {
namespace {

using ParsedUrl = std::unique_ptr<CURLU, void (*)(CURLU*)>;

ParsedUrl parse_http_url(const std::string& url) {
  ParsedUrl parsed(url.starts_with("http://") || url.starts_with("https://") ? curl_url() : nullptr, curl_url_cleanup);
  if (parsed && curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), CURLU_DISALLOW_USER) != CURLUE_OK) parsed.reset();
  return parsed;
}

std::optional<std::string> url_part(CURLU* url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, flags) != CURLUE_OK) return std::nullopt;
  std::string copy = text;
  curl_free(text);
  return copy;
}

}  // namespace

std::string url_encode(std::string_view text, std::string_view keep) {
  std::string reserved = R"( !"#$&'()*+,/:;<=>?@[\]^`{|})";
  std::erase_if(reserved, [&](char c) { return keep.contains(c); });
  return percent_encode(text, reserved);
}

std::string encode_query(const QueryParameters& parameters) {
  std::string query;
  for (const auto& [name, value] : parameters) query += (query.empty() ? "" : "&") + name + "=" + url_encode(value);
  return query;
}

std::optional<std::string> host_of_url(const std::string& url) {
  const ParsedUrl parsed = parse_http_url(url);
  return parsed ? url_part(parsed.get(), CURLUPART_HOST) : std::nullopt;
}

std::optional<RequestTarget> target_of_url(const std::string& url) {
  const ParsedUrl parsed = parse_http_url(url);
  const auto host = parsed ? url_part(parsed.get(), CURLUPART_HOST, CURLU_PUNYCODE) : std::nullopt;
  if (!host) return std::nullopt;
  const auto port = url_part(parsed.get(), CURLUPART_PORT, CURLU_NO_DEFAULT_PORT);
  return RequestTarget{port ? *host + ":" + *port : *host, url_part(parsed.get(), CURLUPART_PATH).value_or("/"),
                       url_part(parsed.get(), CURLUPART_QUERY).value_or("")};
}

}  // namespace conclave::location
