#include <algorithm>

#include "conclave/base/parse_number.hpp"
#include "conclave/scheduler_http/answers.hpp"
#include "files.hpp"
#include "parts.hpp"

namespace conclave::scheduler::api {

using recipes::core::Call;

namespace {

constexpr std::size_t followers_max = 500;

http::Reply text_reply(int status, std::string text) {
  return {.status = status, .body = std::move(text), .content_type = "text/plain; charset=utf-8"};
}

/// Of which run it is, and how much there was.
http::Fields log_fields(const Board::LogStep& step) {
  if (step.epoch == 0) return {};
  return {{"Conclave-Epoch", std::to_string(step.epoch)}, {"Conclave-Output-Bytes", std::to_string(step.run.output_bytes)}};
}

/// Nothing runs in the page and nothing is shown in it but its own files, it asks nobody else, and stands in no other page.
const char* const page_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'";

}  // namespace

void Service::Parts::events(const AskPtr& ask) {
  if (const auto trouble = check_parameters(ask->head(), {"last_event_id"})) return refuse(ask, *trouble);
  if (ask->head().method == "HEAD") return reply(ask, {.status = 200, .content_type = "text/event-stream"});
  if (streams->is_full())
    return refuse(ask,
                  {503, "overloaded", {}, "too many event streams; the limit is " + std::to_string(Streams::streams_max), false});
  count(*ask, 200);
  ask->exchange->add_fields({{"X-Content-Type-Options", "nosniff"}, {"Cross-Origin-Resource-Policy", "same-origin"}});
  const auto seen = parse_whole_number<std::uint64_t>(http::last_event_id(ask->exchange->request()));
  streams->add(ask->exchange, seen ? std::optional(Revision(*seen)) : std::nullopt);
}

void Service::Parts::logs(const AskPtr& ask) {
  const auto parsed = log_query_of(ask->head());
  if (const auto* const trouble = std::get_if<Trouble>(&parsed)) return refuse(ask, *trouble);
  if (!is_named(ask, "job")) return;
  const LogQuery query = std::get<LogQuery>(parsed);
  const Board::LogAsk wanted{ask->part("job"), query.epoch, query.last};
  on_board<Board::LogStep>(
      ask, [board = board(), wanted](Call call) { return board.log(wanted, LogTail(), std::move(call)); },
      [ask, wanted, query](Parts& self, const Board::LogStep& step) {
        const bool goes_on = step.more || (query.follow && !is_final(step.job.phase));
        if (goes_on && ask->head().method != "HEAD") return self.follow_logs(ask, wanted, query.follow, step);
        http::Reply reply = text_reply(200, step.text);
        reply.fields = log_fields(step);
        self.reply(ask, std::move(reply));
      });
}

void Service::Parts::follow_logs(const AskPtr& ask, const Board::LogAsk& wanted, bool follows, const Board::LogStep& begun) {
  if (is_stopped) return refuse(ask, trouble_of(Error{Errc::shutting_down, {}}));
  std::erase_if(followers, [](const auto& follower) { return follower->is_over(); });
  if (followers.size() >= followers_max)
    return refuse(ask, {503, "overloaded", {}, "too many log streams; the limit is " + std::to_string(followers_max), false});
  count(*ask, 200);
  http::Fields fields = log_fields(begun);
  for (const auto& [name, value] : {std::pair("Content-Type", "text/plain; charset=utf-8"), std::pair("Cache-Control", "no-store"),
                                    std::pair("X-Content-Type-Options", "nosniff"),
                                    std::pair("Cross-Origin-Resource-Policy", "same-origin"), std::pair("X-Accel-Buffering", "no")})
    fields.add(name, value);
  ask->exchange->begin(200, std::move(fields));
  const auto next = [weak = weak_from_this(), wanted](const LogTail& tail, std::function<void(Result<Board::LogStep>)> then) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    recipes::run<Board::LogStep>(
        self->base.loop, recipes::Wait{self->options.store_timeout, {}},
        [board = self->board(), wanted, tail](Call call) { return board.log(wanted, tail, std::move(call)); },
        http::post_once(self->io, std::move(then)));
  };
  const auto follower = std::make_shared<LogFollower>(io, ask->exchange, wanted.job, follows, next);
  followers.insert(follower);
  ask->exchange->on_gone([weak = weak_from_this(), later = std::weak_ptr<LogFollower>(follower)] {
    const auto self = weak.lock();
    const auto gone = later.lock();
    if (self == nullptr || gone == nullptr) return;
    gone->stop();
    self->followers.erase(gone);
  });
  follower->start(client, keys, begun);
}

void Service::Parts::live(const AskPtr& ask) { reply(ask, text_reply(200, "ok\n")); }

void Service::Parts::ready(const AskPtr& ask) {
  if (!watcher->refusal().empty()) return refuse(ask, {503, "not_ready", {}, watcher->refusal(), false});
  const auto age = watcher->age();
  if (age && *age < ready_age_max) return reply(ask, text_reply(200, "ok\n"));
  refuse(ask,
         {503,
          "not_ready",
          {},
          age ? "no response from the cluster for " + std::to_string(*age / seconds(1)) + " s" : "no response from the cluster yet",
          false});
}

void Service::Parts::page(const AskPtr& ask) { give_file(ask, "index.html"); }
void Service::Parts::file(const AskPtr& ask) { give_file(ask, ask->exchange->request().parts.get("file")); }

void Service::Parts::give_file(const AskPtr& ask, std::string_view name) {
  const auto all = files();
  const auto file = std::ranges::find(all, name, &File::name);
  if (file == all.end()) return refuse(ask, {404, "not_found", {}, "file '" + std::string(name) + "' not found", false});
  reply(ask, {200,
              std::string(file->text),
              std::string(file->content_type),
              {{"Content-Security-Policy", page_policy},
               {"X-Frame-Options", "DENY"},
               {"Referrer-Policy", "no-referrer"},
               {"Cross-Origin-Opener-Policy", "same-origin"},
               {"Cache-Control", "no-cache"}}});
}

}  // namespace conclave::scheduler::api
