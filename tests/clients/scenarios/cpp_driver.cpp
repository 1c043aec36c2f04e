/// Makes one call of the C++ client for each line of its input. It has the part of the protocol of drivers.py that its tests use.
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <sstream>
#include <thread>
#include <variant>

#include "conclave/client.hpp"
#include "conclave/connection_file.hpp"
#include "conclave/recipes/election.hpp"
#include "conclave/recipes/mutex.hpp"
#include "conclave/recipes/registration.hpp"
#include "conclave/recipes/work_queue.hpp"

namespace {

namespace recipes = conclave::recipes;
using conclave::Error;
using conclave::Revision;
using nlohmann::json;
using std::chrono::milliseconds;

const char* kind_of(const Error& error) {
  if (error.certainty() == conclave::Certainty::unknown) return "unknown-outcome";
  if (error.code == conclave::Errc::fenced) return "lost";
  return error.code == conclave::Errc::wrong_cluster ? "replaced" : "other";
}

json failure(const Error& error) { return {{"error", kind_of(error)}, {"message", error.message()}}; }

template <class Result>
json outcome(const Result& result) {
  return result ? json::object() : failure(result.error());
}

json unsupported(const std::string& op) { return failure({conclave::Errc::unsupported, op}); }

std::vector<conclave::Op> put_in(const json& request) {
  return {conclave::PutOp{.key = request["key"], .value = request["value"]}};
}

Revision revision_in(const json& request) { return Revision(std::stoull(request.value("revision", "1"))); }

/// Thread-safe once `connect` has been answered.
class Driver {
 public:
  void serve(const json& request) {
    if (request["op"] == "follow") return follow(request["id"], request["key"], revision_in(request));
    const auto on_hold = [&](auto& held) { return run_on(held, request["op"], request); };
    respond(request["id"], request.contains("hold") ? std::visit(on_hold, hold_of(request)) : run(request["op"], request));
  }

 private:
  using Held = std::variant<recipes::Hold, recipes::Leadership, recipes::WorkItem, recipes::Registration>;

  json run(const std::string& op, const json& request) {
    const std::string name = request.value("name", "");
    if (op == "connect") return connect(request);
    if (op == "lock") return acquired(request, recipes::Mutex(*client_, name, {.ttl = ttl_}).lock());
    if (op == "campaign") return acquired(request, recipes::Election(*client_, name, {.ttl = ttl_}).campaign(request["value"]));
    if (op == "push") return push(name, request);
    if (op == "take") return take(name, request);
    if (op == "register") return register_instance(name, request);
    if (op == "put") return put(request, {});
    if (op == "swap") return swap(request);
    if (op == "delete") return outcome(client_->erase(conclave::Keys::one(request["key"])));
    return op == "get" ? get(request["key"]) : unsupported(op);
  }

  json run_on(recipes::Hold& hold, const std::string& op, const json& request) {
    if (op == "held") return {{"held", hold.is_held()}};
    if (op == "release") return outcome(hold.release(limit()));
    return op == "put" ? put(request, {hold.guard()}) : unsupported(op);
  }

  json run_on(recipes::Leadership& leadership, const std::string& op, const json& request) {
    if (op == "held") return {{"held", leadership.is_leader()}};
    if (op == "release") return outcome(leadership.resign(limit()));
    return op == "put" ? put(request, {leadership.guard()}) : unsupported(op);
  }

  json run_on(recipes::WorkItem& item, const std::string& op, const json& request) {
    if (op == "release") return outcome(item.release(limit()));
    return op == "acknowledge" ? outcome(item.acknowledge(put_in(request), limit())) : unsupported(op);
  }

  json run_on(recipes::Registration& registration, const std::string& op, const json& /*request*/) {
    return op == "release" ? outcome(registration.deregister(limit())) : unsupported(op);
  }

  json connect(const json& request) {
    ttl_ = milliseconds(request["ttl_ms"].get<int>());
    timeout_ = milliseconds(request["timeout_ms"].get<int>());
    auto options =
        request.contains("connection") ? conclave::read_connection_file(request["connection"]) : conclave::ClientOptions();
    if (!options) return failure(options.error());
    options->request_timeout = timeout_;
    options->session_ttl = ttl_;
    options->follow_leader = request.value("follow_leader", true);
    options->follow_restore = request.value("follow_restore", false);
    if (request.contains("endpoints")) options->endpoints.clear();
    std::istringstream endpoints(request.value("endpoints", ""));
    for (std::string endpoint; std::getline(endpoints, endpoint, ',');) options->endpoints.push_back(endpoint);
    auto client = conclave::Client::open(std::move(*options));
    if (client) client_ = std::make_unique<conclave::Client>(std::move(*client));
    return outcome(client);
  }

  json get(const std::string& key) {
    const auto found = client_->get(key);
    if (!found) return failure(found.error());
    if (!found->kv) return {{"value", nullptr}, {"revision", "0"}};
    return {{"value", found->kv->value}, {"revision", to_string(found->kv->mod_revision)}};
  }

  json put(const json& request, std::vector<conclave::Guard> guards) {
    const auto written = client_->put(request["key"], request["value"], {}, {.guards = std::move(guards)});
    return written ? json{{"revision", to_string(written->header.revision)}} : failure(written.error());
  }

  json swap(const json& request) {
    const auto done =
        client_->txn({{conclave::Compare::mod_revision_is(request["key"], revision_in(request))}, put_in(request), {}});
    return done ? json{{"swapped", done->succeeded}} : failure(done.error());
  }

  template <class Hold>
  json acquired(const json& request, recipes::Acquired<Hold> hold) {
    if (!hold) return failure(hold.error());
    json response{{"token", to_string(hold->token())}};
    keep(request, std::move(*hold));
    return response;
  }

  json push(const std::string& name, const json& request) {
    const auto pushed = queue(name).push(request["body"], {}, limit());
    return pushed ? json{{"item", pushed->id}} : failure(pushed.error());
  }

  json take(const std::string& name, const json& request) {
    auto item = queue(name).take();
    if (!item) return failure(item.error());
    json response{{"body", item->body()}, {"attempt", item->attempt()}};
    keep(request, std::move(*item));
    return response;
  }

  json register_instance(const std::string& service, const json& request) {
    recipes::Registration registration(
        *client_, service, {.id = request["instance"], .address = request["address"], .port = request["port"]}, {.ttl = ttl_});
    const auto ready = registration.ready(limit());
    if (ready) keep(request, std::move(registration));
    return outcome(ready);
  }

  void follow(int id, const std::string& prefix, Revision from) {
    const auto on_notice = [this, id](const conclave::WatchNotice& notice) {
      if (const auto* ended = std::get_if<conclave::WatchEnded>(&notice)) respond(id, failure(ended->reason));
      if (const auto* batch = std::get_if<conclave::WatchEvents>(&notice))
        for (const conclave::Event& event : batch->events)
          respond(id, {{"update", {event.kv.key, batch->revision.value(), event.kv.value.substr(0, event.kv.value.find(' '))}}});
    };
    auto watch = client_->watch({.keys = conclave::Keys::prefix(prefix), .from = from}, on_notice);
    const std::scoped_lock locked(mutex_);
    watches_.push_back(std::move(watch));
  }

  [[nodiscard]] recipes::Wait limit() const { return {timeout_, {}}; }

  recipes::WorkQueue& queue(const std::string& name) {
    const std::scoped_lock locked(mutex_);
    return queues_.try_emplace(name, *client_, name, recipes::WorkQueueOptions{.ttl = ttl_}).first->second;
  }

  void keep(const json& request, Held held) {
    const std::scoped_lock locked(mutex_);
    holds_.emplace(request["id"].get<int>(), std::move(held));
  }

  Held& hold_of(const json& request) {
    const std::scoped_lock locked(mutex_);
    return holds_.at(request["hold"]);
  }

  void respond(int id, json response) {
    response["id"] = id;
    const std::string line = response.dump();  // slow for a large value, and the client's thread needs the mutex too
    const std::scoped_lock locked(mutex_);
    std::cout << line << '\n' << std::flush;
  }

  std::unique_ptr<conclave::Client> client_;
  milliseconds ttl_{};
  milliseconds timeout_{};
  std::mutex mutex_;
  std::map<int, Held> holds_;
  std::map<std::string, recipes::WorkQueue> queues_;
  std::vector<conclave::Watch> watches_;
};

}  // namespace

int main() {
  std::ios::sync_with_stdio(false);  // large values arrive many times faster
  std::cin.tie(nullptr);
  Driver driver;
  for (std::string line; std::getline(std::cin, line);) {
    const json request = json::parse(line);
    std::thread call([&driver, request] { driver.serve(request); });
    // The join orders what `connect` writes before the threads that read it.
    request["op"] == "connect" ? call.join() : call.detach();
  }
  std::_Exit(0);  // threads may still wait for locks
}
