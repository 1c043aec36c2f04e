#include "conclave/net/lookups.hpp"

#include <netdb.h>

#include <algorithm>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#include <cerrno>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <utility>

#include "conclave/posix/signals.hpp"

namespace conclave::net {
namespace {

using Addresses = Result<std::vector<asio::ip::address>>;
using Clock = std::chrono::steady_clock;

/// How long a result that arrived after its callers gave up is cached for the next caller.
constexpr std::chrono::seconds kept_max{10};

/// Blocks, for as long as the system's configuration of name servers says.
Addresses look_up(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failed = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (failed == EAI_SYSTEM) return fail(Errc::not_sent, std::generic_category().message(errno));
  if (failed != 0) return fail(Errc::not_sent, ::gai_strerror(failed));
  std::vector<asio::ip::address> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    asio::ip::tcp::endpoint endpoint;
    if (each->ai_addrlen > endpoint.capacity()) continue;
    std::copy_n(reinterpret_cast<const char*>(each->ai_addr), each->ai_addrlen, reinterpret_cast<char*>(endpoint.data()));
    addresses.push_back(endpoint.address());
  }
  ::freeaddrinfo(found);
  return addresses;
}

/// Signals belong to the program's own threads.
void start_detached(const std::function<void()>& work) {
  const posix::SignalsBlocked blocked;
  std::thread(work).detach();
}

}  // namespace

/// Shared with the threads that look up; they touch the mutex and `open` alone.
struct Lookups::Parts : std::enable_shared_from_this<Lookups::Parts> {
  explicit Parts(asio::io_context& context) : io(context) {}

  struct Caller {
    std::uint16_t port;
    Done done;
    asio::executor_work_guard<asio::io_context::executor_type> work;
  };
  struct Kept {
    Addresses found;
    Clock::time_point at;
  };
  struct Lookup {
    bool under_way = false;
    std::map<Ticket, Caller> callers;
    std::optional<Kept> kept;
  };

  void start(const std::string& host, Lookup& lookup);
  void post(const std::string& host, Addresses found);
  void tell(const std::string& host, Addresses found);

  asio::io_context& io;
  Ticket last = 0;
  std::map<std::string, Lookup> lookups;
  std::mutex mutex;
  bool open = true;
};

void Lookups::Parts::start(const std::string& host, Lookup& lookup) {
  lookup.under_way = true;
  const std::optional<Kept> kept = std::exchange(lookup.kept, std::nullopt);
  if (kept && Clock::now() - kept->at < kept_max) return post(host, kept->found);
  std::error_code no_address;
  const auto literal = asio::ip::make_address(host, no_address);
  if (!no_address) return post(host, std::vector{literal});
  try {
    start_detached([self = shared_from_this(), host] { self->post(host, look_up(host)); });
  } catch (const std::system_error& error) {
    post(host, fail(Errc::not_sent, std::string("cannot start a thread for the DNS lookup: ") + error.what()));
  }
}

void Lookups::Parts::post(const std::string& host, Addresses found) {
  const std::lock_guard lock(mutex);
  if (!open) return;  // and `io` may be gone
  asio::post(io, [self = shared_from_this(), host, found = std::move(found)]() mutable { self->tell(host, std::move(found)); });
}

void Lookups::Parts::tell(const std::string& host, Addresses found) {
  const auto lookup = lookups.find(host);
  if (lookup == lookups.end()) return;
  const std::map<Ticket, Caller> callers = std::exchange(lookup->second.callers, {});
  lookup->second.under_way = false;
  if (callers.empty()) {
    lookup->second.kept = Kept{std::move(found), Clock::now()};
    return;
  }
  lookups.erase(lookup);
  for (const auto& [ticket, caller] : callers) {  // a callback may start another lookup
    if (!found) {
      caller.done(fail(found.error()));
      continue;
    }
    Endpoints endpoints;
    for (const asio::ip::address& address : *found) endpoints.emplace_back(address, caller.port);
    caller.done(std::move(endpoints));
  }
}

Lookups::Lookups(asio::io_context& io) : parts_(std::make_shared<Parts>(io)) {}

Lookups::~Lookups() {
  std::map<std::string, Parts::Lookup> left;  // destroyed outside the lock
  const std::lock_guard lock(parts_->mutex);
  parts_->open = false;
  left.swap(parts_->lookups);
}

Lookups::Ticket Lookups::find(const std::string& host, std::uint16_t port, Done done) {
  const Ticket ticket = ++parts_->last;
  Parts::Lookup& lookup = parts_->lookups[host];
  lookup.callers.emplace(ticket, Parts::Caller{port, std::move(done), asio::make_work_guard(parts_->io)});
  if (!lookup.under_way) parts_->start(host, lookup);
  return ticket;
}

void Lookups::forget(Ticket ticket) {
  for (auto& [host, lookup] : parts_->lookups)
    if (lookup.callers.erase(ticket) != 0) return;
}

}  // namespace conclave::net
