/// Makes one call of the C++ client for each line of its input. It has the part of the protocol of drivers.py that the drills use.
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <sstream>
#include <thread>

#include "conclave/client.hpp"
#include "conclave/recipes/mutex.hpp"

namespace {

using conclave::Error;
using nlohmann::json;
using std::chrono::milliseconds;

const char* kind_of(const Error& error) {
  if (error.certainty() == conclave::Certainty::unknown) return "unknown-outcome";
  return error.code == conclave::Errc::wrong_cluster ? "replaced" : "other";
}

json failure(const Error& error) { return {{"error", kind_of(error)}, {"message", error.message()}}; }

template <class Result>
json outcome(const Result& result) {
  return result ? json::object() : failure(result.error());
}

/// Thread-safe once `connect` has been answered.
class Driver {
 public:
  void serve(const json& request) {
    if (request["op"] == "follow") return follow(request["id"], request["key"]);
    respond(request["id"], run(request));
  }

 private:
  json run(const json& request) {
    const std::string op = request["op"];
    if (op == "connect") return connect(request);
    if (op == "lock") return lock(request["id"], request["name"]);
    if (op == "held") return {{"held", hold_of(request).is_held()}};
    if (op == "release") return outcome(hold_of(request).release({timeout_, {}}));
    if (op == "put") return outcome(client_->put(request["key"], request["value"], {}, {.guards = {hold_of(request).guard()}}));
    if (op != "get") return failure({conclave::Errc::unsupported, op});
    const auto found = client_->get(request["key"]);
    return found ? json{{"value", found->kv ? json(found->kv->value) : json()}} : failure(found.error());
  }

  json connect(const json& request) {
    ttl_ = milliseconds(request["ttl_ms"].get<int>());
    timeout_ = milliseconds(request["timeout_ms"].get<int>());
    conclave::ClientOptions options{
        .endpoints = {}, .request_timeout = timeout_, .session_ttl = ttl_, .follow_leader = request.value("follow_leader", true)};
    options.user = request.value("user", "");
    options.follow_restore = request.value("follow_restore", false);
    if (request.contains("ca")) options.tls = conclave::TlsOptions{request["ca"], request["cert"], request["key"]};
    std::istringstream endpoints(request["endpoints"].get<std::string>());
    for (std::string endpoint; std::getline(endpoints, endpoint, ',');) options.endpoints.push_back(endpoint);
    auto client = conclave::Client::open(std::move(options));
    if (client) client_ = std::make_unique<conclave::Client>(std::move(*client));
    return outcome(client);
  }

  json lock(int id, const std::string& name) {
    auto hold = conclave::recipes::Mutex(*client_, name, {.ttl = ttl_}).lock();
    if (!hold) return failure(hold.error());
    const std::string token = to_string(hold->token());
    const std::scoped_lock locked(mutex_);
    holds_.emplace(id, std::move(*hold));
    return {{"token", token}};
  }

  void follow(int id, const std::string& prefix) {
    const auto on_notice = [this, id](const conclave::WatchNotice& notice) {
      if (const auto* ended = std::get_if<conclave::WatchEnded>(&notice)) respond(id, failure(ended->reason));
      if (const auto* batch = std::get_if<conclave::WatchEvents>(&notice))
        for (const conclave::Event& event : batch->events) respond(id, {{"update", event.kv.key}});
    };
    auto watch = client_->watch({.keys = conclave::Keys::prefix(prefix), .from = conclave::Revision(1)}, on_notice);
    const std::scoped_lock locked(mutex_);
    watches_.push_back(std::move(watch));
  }

  conclave::recipes::Hold& hold_of(const json& request) {
    const std::scoped_lock locked(mutex_);
    return holds_.at(request["hold"]);
  }

  void respond(int id, json response) {
    response["id"] = id;
    const std::scoped_lock locked(mutex_);
    std::cout << response << '\n' << std::flush;
  }

  std::unique_ptr<conclave::Client> client_;
  milliseconds ttl_{};
  milliseconds timeout_{};
  std::mutex mutex_;
  std::map<int, conclave::recipes::Hold> holds_;
  std::vector<conclave::Watch> watches_;
};

}  // namespace

int main() {
  Driver driver;
  for (std::string line; std::getline(std::cin, line);) {
    std::thread call([&driver, line] { driver.serve(json::parse(line)); });
    // The join orders what `connect` writes before the threads that read it.
    json::parse(line)["op"] == "connect" ? call.join() : call.detach();
  }
  std::_Exit(0);  // threads may still wait for locks
}
