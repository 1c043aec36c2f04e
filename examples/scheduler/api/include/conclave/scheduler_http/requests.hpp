#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "conclave/base/error.hpp"
#include "conclave/base/ids.hpp"
#include "conclave/http_core/allowed_hosts.hpp"
#include "conclave/http_core/message.hpp"
#include "conclave/scheduler_core/agents.hpp"
#include "conclave/scheduler_core/records.hpp"

/// What requests ask for. Everything is checked, and what nobody asked for is refused with its name.
namespace conclave::scheduler::api {

/// Why a request is not served: what is wrong, and where.
struct Trouble {
  int status = 400;
  std::string kind;         ///< a short word for programs
  std::string where;        ///< "jobs[1].resources.slots"; may be empty
  std::string what;         ///< "must not be negative"
  bool is_unknown = false;  ///< it may have happened all the same
  bool operator==(const Trouble&) const = default;
};

/// Errors of the scheduler begin with where they are: "after: job 'x' not found".
[[nodiscard]] Trouble trouble_of(const Error& error);
/// The same for a request that was made with the caller's own login: a refusal by the cluster is 401 or 403.
[[nodiscard]] Trouble trouble_of_caller(const Error& error);
/// What the HTTP server refuses itself.
[[nodiscard]] Trouble trouble_of(const http::Refusal& refusal);

/// {"error": "WHERE: WHAT", "kind": KIND, "where": WHERE, "what": WHAT}, with "outcome": "unknown" where it is.
[[nodiscard]] std::string to_json(const Trouble& trouble);

/// By which names the interface may be called, and which foreign pages may call it.
struct Doors {
  std::vector<std::string> hosts;    ///< beside addresses and localhost; "*": any
  std::vector<std::string> origins;  ///< "https://wiki.example.org"
};
[[nodiscard]] http::AllowedHosts allowed_hosts(const Doors& doors);

/// Whoever can call the interface can run commands, and any web page can make a browser call it. So a browser is let in only with
/// the interface's own page, and only by a name that is known: a page whose own name was made to lead here has another one.
/// Programs send none of the headers by which this is told and are let in.
[[nodiscard]] std::optional<Trouble> refuse_stranger(const http::RequestHead& head, const Doors& doors);
/// The rule for the name alone. Unlike the HTTP server's own check, it holds for programs and with TLS too.
[[nodiscard]] std::optional<Trouble> refuse_host(const http::RequestHead& head, const Doors& doors);

template <class T>
using Parsed = std::variant<T, Trouble>;

/// A body is JSON, or there is none.
[[nodiscard]] std::optional<Trouble> check_content_type(const http::RequestHead& head, std::string_view body);
/// Parameters of the query beside those that are known.
[[nodiscard]] std::optional<Trouble> check_parameters(const http::RequestHead& head, const std::vector<std::string_view>& known);
/// The name of a job or an agent in a path.
[[nodiscard]] std::optional<Trouble> check_name(std::string_view what, std::string_view name);
/// For calls that have nothing to say: no body, or {}.
[[nodiscard]] std::optional<Trouble> check_empty(std::string_view body);

/// POST /v1/jobs. The key may stand in the header Idempotency-Key instead.
[[nodiscard]] Parsed<Submission> submission_of(const http::RequestHead& head, std::string_view body);

/// The place of a job in lists: the order in which jobs were submitted; elements of an array by their number.
struct Place {
  Revision created;
  std::string job;
  bool operator==(const Place&) const = default;
};
[[nodiscard]] bool is_before(const Place& a, const Place& b);

/// GET /v1/jobs?phase=PHASE,...&agent=AGENT&job=SPEC&order=oldest|newest&limit=N&after=PAGE
struct ListQuery {
  std::vector<Phase> phases;  ///< none: all
  std::string agent;
  std::string spec;
  bool newest_first = false;
  std::size_t limit = 100;
  std::optional<Place> after;
};
inline constexpr std::size_t list_limit_max = 1000;
[[nodiscard]] Parsed<ListQuery> list_query_of(const http::RequestHead& head);
/// GET /v1/queue?limit=N
[[nodiscard]] Parsed<std::size_t> queue_limit_of(const http::RequestHead& head);
/// The text of a page's end, and back.
[[nodiscard]] std::string page_of(const Place& place);
[[nodiscard]] std::optional<Place> place_of(std::string_view page);

/// GET /v1/jobs/JOB/logs?follow=true&epoch=N&last=BYTES
struct LogQuery {
  bool follow = false;
  std::uint64_t epoch = 0;  ///< zero: the last
  std::uint64_t last = 0;   ///< of a longer output the beginning and so many bytes of the end; zero: all of it
};
[[nodiscard]] Parsed<LogQuery> log_query_of(const http::RequestHead& head);

/// POST /v1/agents/AGENT/drain: {"within_ms": N, "reason": TEXT}, both or the body may be missing.
[[nodiscard]] Parsed<DrainRecord> drain_of(std::string_view body);

}  // namespace conclave::scheduler::api
