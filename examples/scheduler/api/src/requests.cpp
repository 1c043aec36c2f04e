#include "conclave/scheduler_http/requests.hpp"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "conclave/base/parse_number.hpp"
#include "conclave/http_core/response.hpp"
#include "conclave/json/parse.hpp"
#include "conclave/scheduler_core/keys.hpp"

namespace conclave::scheduler::api {
namespace {

using Json = nlohmann::json;

constexpr std::uint64_t within_ms_max = std::uint64_t{7} * 24 * 3600 * 1000;
constexpr std::size_t reason_bytes_max = 256;

Trouble wrong(std::string where, std::string what) { return {400, "invalid", std::move(where), std::move(what), false}; }

std::optional<Trouble> read_phases(std::string_view text, std::vector<Phase>& phases) {
  const std::vector<std::string> names = absl::StrSplit(std::string(text), ',');
  for (const std::string& name : names) {
    const auto phase = phase_from(name);
    if (!phase) return wrong("phase", "unknown phase '" + name + "'");
    phases.push_back(*phase);
  }
  return std::nullopt;
}

std::optional<Trouble> read_limit(const http::Parameters& given, std::size_t& into) {
  if (!given.has("limit")) return std::nullopt;
  const auto limit = parse_whole_number<std::uint64_t>(given.get("limit"));
  if (!limit || *limit < 1 || *limit > list_limit_max)
    return wrong("limit", "'" + std::string(given.get("limit")) + "' is not between 1 and " + std::to_string(list_limit_max));
  into = static_cast<std::size_t>(*limit);
  return std::nullopt;
}

/// A body that is an object of one level.
Parsed<Json> object_in(std::string_view body) {
  if (body.empty()) return Json::object();
  bool deep = false;
  const auto seen = [&](int depth, Json::parse_event_t, Json&) { return deep = deep || depth > 2, !deep; };
  Json json = parse_json<Json>(body, seen, false);
  if (deep) return Trouble{400, "malformed", "the body", "the JSON is nested too deeply", false};
  if (json.is_discarded()) return Trouble{400, "malformed", "the body", "invalid JSON", false};
  if (!json.is_object()) return wrong("the body", "must be a JSON object");
  return json;
}

/// "Idempotency-Key: abc", or with quotes as a structured field.
std::string_view key_in(const http::RequestHead& head) {
  std::string_view key = head.fields.get("Idempotency-Key");
  if (key.size() >= 2 && key.front() == '"' && key.back() == '"') key = key.substr(1, key.size() - 2);
  return key;
}

struct Kind {
  int status;
  const char* kind;
};

Kind kind_of(Errc code) {
  switch (code) {
    case Errc::invalid_argument: return {400, "invalid"};
    case Errc::malformed: return {400, "malformed"};
    case Errc::too_large: return {413, "too_large"};
    case Errc::key_not_found: return {404, "not_found"};
    case Errc::already_exists: return {409, "conflict"};
    case Errc::overloaded: return {503, "overloaded"};
    case Errc::no_space: return {507, "no_space"};
    default: return {503, "store"};
  }
}

bool has(const std::vector<std::string>& names, std::string_view name) {
  return std::any_of(names.begin(), names.end(), [&](const std::string& each) { return http::same_text(each, name); });
}

std::string_view authority_of(std::string_view origin) {
  const auto slashes = origin.find("://");
  return slashes == std::string_view::npos ? std::string_view() : origin.substr(slashes + 3);
}

}  // namespace

Trouble trouble_of_caller(const Error& error) {
  if (error.code == Errc::unauthenticated) return {401, "unauthenticated", {}, error.message(), false};
  if (error.code == Errc::permission_denied) return {403, "permission_denied", {}, error.message(), false};
  return trouble_of(error);
}

std::optional<Trouble> check_content_type(const http::RequestHead& head, std::string_view body) {
  if (body.empty()) return std::nullopt;
  std::string_view type = head.fields.get("Content-Type");
  type = type.substr(0, type.find(';'));
  while (type.ends_with(' ')) type.remove_suffix(1);
  if (http::same_text(type, "application/json")) return std::nullopt;
  return Trouble{415, "wrong_content_type", "Content-Type",
                 type.empty() ? "the header is missing; send application/json"
                              : "'" + std::string(type) + "' is not supported; send application/json",
                 false};
}

std::optional<Trouble> check_parameters(const http::RequestHead& head, const std::vector<std::string_view>& known) {
  const auto& all = head.parameters.all();
  for (auto each = all.begin(); each != all.end(); ++each) {
    if (std::find(known.begin(), known.end(), each->name) == known.end())
      return wrong(each->name, "unknown query parameter");
    if (std::any_of(all.begin(), each, [&](const auto& other) { return other.name == each->name; }))
      return wrong(each->name, "given more than once");
  }
  return std::nullopt;
}

std::optional<Trouble> check_name(std::string_view what, std::string_view name) {
  const auto good = what == "job" ? check_job_name(what, name) : check_word(what, name);
  if (good) return std::nullopt;
  return trouble_of(good.error());
}

std::optional<Trouble> check_empty(std::string_view body) {
  auto json = object_in(body);
  if (auto* const trouble = std::get_if<Trouble>(&json)) return std::move(*trouble);
  const Json& object = std::get<Json>(json);
  if (object.empty()) return std::nullopt;
  return wrong(object.begin().key(), "unknown field");
}

Parsed<Submission> submission_of(const http::RequestHead& head, std::string_view body) {
  auto submission = parse_submission(body);
  if (!submission) return trouble_of(submission.error());
  if (head.fields.find("Idempotency-Key") == nullptr) return std::move(*submission);
  const std::string key(key_in(head));
  if (const auto good = check_word("Idempotency-Key", key); !good) return trouble_of(good.error());
  if (!submission->idempotency_key.empty() && submission->idempotency_key != key)
    return wrong("Idempotency-Key", "differs from idempotency_key in the request body");
  submission->idempotency_key = key;
  for (Spec& spec : submission->specs) spec.idempotency_key = key;
  return std::move(*submission);
}

bool is_before(const Place& a, const Place& b) {
  if (a.created != b.created) return a.created < b.created;
  const auto spec_a = spec_of(a.job);
  const auto spec_b = spec_of(b.job);
  if (spec_a != spec_b) return spec_a < spec_b;
  // Numbers of elements have no zeros in front.
  return a.job.size() != b.job.size() ? a.job.size() < b.job.size() : a.job < b.job;
}

std::string page_of(const Place& place) { return std::to_string(place.created.value()) + "-" + place.job; }

std::optional<Place> place_of(std::string_view page) {
  const auto dash = page.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto created = parse_whole_number<std::uint64_t>(page.substr(0, dash));
  const std::string_view job = page.substr(dash + 1);
  if (!created || !check_job_name("job", job)) return std::nullopt;
  return Place{Revision(*created), std::string(job)};
}

Parsed<ListQuery> list_query_of(const http::RequestHead& head) {
  if (auto trouble = check_parameters(head, {"phase", "agent", "job", "order", "limit", "after"})) return std::move(*trouble);
  const http::Parameters& given = head.parameters;
  ListQuery query;
  if (given.has("phase"))
    if (auto trouble = read_phases(given.get("phase"), query.phases)) return std::move(*trouble);
  for (const auto& [name, into] : {std::pair("agent", &query.agent), std::pair("job", &query.spec)}) {
    if (!given.has(name)) continue;
    if (auto trouble = check_name(name, given.get(name))) return std::move(*trouble);
    *into = given.get(name);
  }
  const std::string_view order = given.get("order", "oldest");
  if (order != "oldest" && order != "newest") return wrong("order", "'" + std::string(order) + "' is neither oldest nor newest");
  query.newest_first = order == "newest";
  if (auto trouble = read_limit(given, query.limit)) return std::move(*trouble);
  if (given.has("after")) {
    query.after = place_of(given.get("after"));
    if (!query.after) return wrong("after", "invalid page token; pass the field 'next' of the previous response");
  }
  return query;
}

Parsed<std::size_t> queue_limit_of(const http::RequestHead& head) {
  if (auto trouble = check_parameters(head, {"limit"})) return std::move(*trouble);
  std::size_t limit = 100;
  if (auto trouble = read_limit(head.parameters, limit)) return std::move(*trouble);
  return limit;
}

Parsed<LogQuery> log_query_of(const http::RequestHead& head) {
  if (auto trouble = check_parameters(head, {"follow", "epoch", "last"})) return std::move(*trouble);
  LogQuery query;
  const std::string_view follow = head.parameters.get("follow", "false");
  if (follow != "true" && follow != "false") return wrong("follow", "'" + std::string(follow) + "' is neither true nor false");
  query.follow = follow == "true";
  if (head.parameters.has("last")) {
    const auto last = parse_whole_number<std::uint64_t>(head.parameters.get("last"));
    if (!last || *last == 0) return wrong("last", "must be a positive number of bytes");
    query.last = *last;
  }
  if (!head.parameters.has("epoch")) return query;
  const auto epoch = parse_whole_number<std::uint64_t>(head.parameters.get("epoch"));
  if (!epoch || *epoch == 0) return wrong("epoch", "must be a positive integer");
  if (query.follow) return wrong("epoch", "only the latest attempt can be followed");
  query.epoch = *epoch;
  return query;
}

Parsed<DrainRecord> drain_of(std::string_view body) {
  auto json = object_in(body);
  if (auto* const trouble = std::get_if<Trouble>(&json)) return std::move(*trouble);
  DrainRecord record = drain_within(std::nullopt, {});
  for (const auto& [name, value] : std::get<Json>(json).items()) {
    if (name == "within_ms") {
      if (value.is_number_integer() && !value.is_number_unsigned()) return wrong(name, "must not be negative");
      if (!value.is_number_unsigned()) return wrong(name, "must be an integer");
      record = drain_within(value.get<std::uint64_t>(), record.reason);
      if (record.within_ms > within_ms_max) return wrong(name, "must not be more than " + std::to_string(within_ms_max));
    } else if (name == "reason") {
      if (!value.is_string()) return wrong(name, "must be a string");
      record.reason = value.get<std::string>();
      if (record.reason.size() > reason_bytes_max)
        return wrong(name, "must not be longer than " + std::to_string(reason_bytes_max) + " bytes");
    } else {
      return wrong(name, "unknown field");
    }
  }
  return record;
}

Trouble trouble_of(const Error& error) {
  const auto [status, kind] = kind_of(error.code);
  Trouble trouble{status, kind, {}, error.context, error.certainty() == Certainty::unknown};
  if (status >= 500 || error.context.empty()) {
    trouble.what = error.message();
    return trouble;
  }
  const auto colon = error.context.find(": ");
  const std::string_view where = std::string_view(error.context).substr(0, colon);
  const bool is_place = where.find(' ') == std::string_view::npos || where.starts_with("the ");  // "the submission", no sentence
  if (colon != std::string::npos && is_place) {
    trouble.where = error.context.substr(0, colon);
    trouble.what = error.context.substr(colon + 2);
  }
  return trouble;
}

Trouble trouble_of(const http::Refusal& refusal) { return {refusal.status, refusal.kind, {}, refusal.text, false}; }

std::string to_json(const Trouble& trouble) {
  const std::string error = trouble.where.empty() ? trouble.what : trouble.where + ": " + trouble.what;
  std::string text = "{\"error\":" + http::json_quote(error) + ",\"kind\":" + http::json_quote(trouble.kind) +
                     ",\"where\":" + http::json_quote(trouble.where) + ",\"what\":" + http::json_quote(trouble.what);
  if (trouble.is_unknown) text += ",\"outcome\":\"unknown\"";
  return text + "}\n";
}

http::AllowedHosts allowed_hosts(const Doors& doors) { return {doors.hosts, "add it with --allow-host"}; }

std::optional<Trouble> refuse_host(const http::RequestHead& head, const Doors& doors) {
  const auto refusal = http::refuse_unknown_host(head, allowed_hosts(doors));
  if (!refusal) return std::nullopt;
  return Trouble{refusal->status, refusal->kind, "Host", refusal->text};
}

std::optional<Trouble> refuse_stranger(const http::RequestHead& head, const Doors& doors) {
  if (auto refused = refuse_host(head, doors)) return refused;
  const std::string_view site = head.fields.get("Sec-Fetch-Site");
  const std::string_view origin = head.fields.get("Origin");
  if (!origin.empty() && has(doors.origins, origin)) return std::nullopt;
  if (!site.empty() && site != "same-origin" && site != "none")
    return Trouble{403, "cross_site", "Sec-Fetch-Site", "cross-site requests are not allowed; see --allow-origin"};
  const bool is_own = origin.empty() || site == "same-origin" || http::same_text(authority_of(origin), head.fields.get("Host"));
  if (!is_own)
    return Trouble{403, "cross_site", "Origin",
                   "'" + std::string(origin) + "' is not an allowed origin; add it with --allow-origin"};
  return std::nullopt;
}

}  // namespace conclave::scheduler::api
