#include "client.hpp"

#include <utility>

#include "conclave/client_loop.hpp"
#include "conclave/connection_file.hpp"
#include "reply.hpp"

namespace conclave::c {
namespace {

std::vector<std::string> split(const std::string& text) {
  std::vector<std::string> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    parts.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

static_assert(static_cast<int>(ClientNews::Kind::files_not_read) == CONCLAVE_NEWS_FILES_NOT_READ);
static_assert(static_cast<int>(ClientNews::Kind::warning) == CONCLAVE_NEWS_WARNING);

std::function<void(const ClientNews&)> teller_of(const conclave_client_options& from) {
  expect_notifications(from.on_news, from.news_user);
  return [tell = from.on_news, user = from.news_user](const ClientNews& news) {
    tell(user, static_cast<conclave_news_kind>(news.kind), news.why.c_str());
  };
}

ClientOptions client_options(Arguments& in, const conclave_client_options* given) {
  const conclave_client_options from = in.options(given);
  const auto millis = [&](std::int64_t value, std::chrono::milliseconds otherwise) {
    in.require(value >= 0, "a timeout or TTL in the client options is negative");
    return value > 0 ? std::chrono::milliseconds(value) : otherwise;
  };
  ClientOptions to;
  if (from.endpoints != nullptr) to.endpoints = split(from.endpoints);
  to.name = Arguments::text(from.name);
  to.request_timeout = millis(from.request_timeout_ms, to.request_timeout);
  to.connect_timeout = millis(from.connect_timeout_ms, to.connect_timeout);
  to.session_ttl = millis(from.session_ttl_ms, to.session_ttl);
  to.exactly_once = !from.without_session;
  to.follow_leader = !from.stay;
  to.follow_restore = from.follow_restore;
  to.zone = Arguments::text(from.zone);
  to.user = Arguments::text(from.user);
  to.password = Arguments::text(from.password);
  to.password_file = Arguments::text(from.password_file);
  if (from.on_news != nullptr) to.on_news = teller_of(from);
  if (from.tls)
    to.tls = TlsOptions{Arguments::text(from.tls_ca_file), Arguments::text(from.tls_cert_file), Arguments::text(from.tls_key_file),
                        Arguments::text(from.tls_server_name)};
  return to;
}

conclave_code open(const conclave_client_options* options, conclave_client** client, conclave_error* error) {
  Arguments in;
  ClientOptions converted = client_options(in, options);
  in.require(client != nullptr, "client is NULL");
  if (in.error()) return report(error, *in.error());
  if (const conclave_client_options from = in.options(options); from.connection_file != nullptr) {
    if (from.endpoints == nullptr) converted.endpoints.clear();
    if (const auto read = complete_from_connection_file(converted, from.connection_file); !read) return report(error, read.error());
  }
  const std::chrono::milliseconds timeout = converted.request_timeout;
  auto opened = Client::open(std::move(converted));
  if (!opened) return report(error, opened.error());
  *client = new conclave_client(std::move(*opened), timeout);
  return report_success(error);
}

}  // namespace

Result<std::unique_ptr<conclave_reply>> reply_of(Result<Reply> reply) {
  if (!reply) return fail(std::move(reply.error()));
  if (std::holds_alternative<AppliedEarlier>(reply->body))
    return fail(response_as<Acknowledged>(std::move(reply)).error());
  try {
    return std::make_unique<conclave_reply>(std::move(*reply));
  } catch (const std::bad_alloc&) {
    return fail(Errc::unknown_outcome, "out of memory while reading the response");
  }
}

std::optional<Error> refusal(const conclave_client* client, bool blocking) {
  const auto loop = client->client.loop();
  if (client->forks.in_child()) return loop->why_closed();
  if (blocking && (InCallback::of(client) || loop->is_this_thread()))
    return Error{would_deadlock, "cannot make a blocking call from a callback; use the _async form"};
  return std::nullopt;
}

conclave_code ask(conclave_client* client, const Arguments& in, Request request, std::optional<std::chrono::milliseconds> timeout,
                  conclave_reply** reply, conclave_error* error) {
  if (client == nullptr) return report(error, Error{Errc::invalid_argument, "client is NULL"});
  if (in.error()) return report(error, *in.error());
  if (const auto why = refusal(client, true)) return report(error, *why);
  auto answer = reply_of(client->client.submit(std::move(request), timeout, bound_stop()).get());
  if (!answer) return report(error, answer.error());
  if (reply != nullptr) *reply = answer->release();
  return report_success(error);
}

conclave_code ask_async(conclave_client* client, Arguments& in, Request request, std::optional<std::chrono::milliseconds> timeout,
                        conclave_reply_callback done, void* user) {
  in.require(client != nullptr, "client is NULL");
  in.require(done != nullptr, "the callback is NULL");
  if (in.error()) return report(nullptr, *in.error());
  if (const auto why = refusal(client, false)) return report(nullptr, *why);
  const PromptResults prompt(is_tag(user));
  client->client.execute(std::move(request), timeout, [client, done, user](Result<Reply> outcome) {
    const InCallback scope(client);
    conclave_error error;
    auto reply = reply_of(std::move(outcome));
    if (!reply) {
      report(&error, reply.error());
      return done(user, &error, nullptr);
    }
    report_success(&error);
    conclave_reply* const lent = reply->release();  // the program may keep it
    done(user, &error, lent);
    conclave_reply_free(lent);
  }, open_tag(user, TagUse::operation));
  return CONCLAVE_OK;
}

}  // namespace conclave::c

extern "C" {

const char* conclave_version(void) { return CONCLAVE_VERSION; }

conclave_code conclave_client_open(const conclave_client_options* options, conclave_client** client, conclave_error* error) {
  return conclave::c::guarded(error, [&] { return conclave::c::open(options, client, error); });
}

conclave_code conclave_client_free(conclave_client* client) {
  if (client == nullptr || client->forks.in_child()) return CONCLAVE_OK;
  if (conclave::c::refusal(client, true)) return CONCLAVE_WOULD_DEADLOCK;
  client->handles->end_all();
  delete client;
  return CONCLAVE_OK;
}

conclave_code conclave_client_stats(const conclave_client* client, conclave_stats* stats) {
  if (client == nullptr || stats == nullptr || stats->struct_size < sizeof(std::size_t)) return CONCLAVE_INVALID_ARGUMENT;
  if (client->forks.in_child()) return CONCLAVE_SHUTTING_DOWN;
  return conclave::c::guarded(nullptr, [&] {
    const conclave::ClientStats from = client->client.stats();
    conclave_stats to{stats->struct_size, from.requests,            from.failures,            from.pending,        from.retries,
                      from.reconnects,    from.latency_sum.count(), from.latency_max.count(), from.member.value(), {}};
    from.endpoint.copy(to.endpoint, sizeof to.endpoint - 1);
    std::memcpy(static_cast<void*>(stats), &to, std::min(to.struct_size, sizeof to));
    return CONCLAVE_OK;
  });
}

conclave_lease_id conclave_client_session(const conclave_client* client) {
  return client == nullptr ? 0 : client->client.session().value();
}

}  // extern "C"
