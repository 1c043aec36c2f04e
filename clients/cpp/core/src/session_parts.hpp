#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "conclave/client/session_core.hpp"
#include "lease_watch.hpp"
#include "links.hpp"
#include "login.hpp"
#include "operations.hpp"
#include "watch_book.hpp"
#include "wire.hpp"

namespace conclave::client {

/// What the core itself asked over the wire.
struct Errand {
  enum class Kind : std::uint8_t { open_session, renew, members, login } kind = Kind::members;
  LinkId link;
  std::vector<LeaseId> leases;
  Instant sent;
};

struct SessionCore::Parts {
  Parts(SessionOptions options, Prng prng, Instant now)
      : shared{std::move(options), std::move(prng), now, {}, {}, {}, {}, {}, 0, 0, {}},
        links(shared),
        login(shared),
        watches(shared),
        operations(shared, watches),
        leases(shared.options.drift_ppm) {
    shared.cluster = shared.options.cluster;
  }

  void settle();
  void work();
  /// Whether requests may go over `link`; tells the member whose they are if it does not know yet.
  [[nodiscard]] bool log_in(LinkId link);
  [[nodiscard]] bool wants_login() const { return operations.has_to_send() || watches.has_to_ask() || leases.next_deadline(); }
  void on_login_reply(LinkId link, const WireReply& reply);
  void refuse_login(const Error& why);
  void open_session(LinkId link);
  void renew_leases(std::optional<LinkId> link);
  void ask_members(LinkId link);
  void tell_lease_news();
  void follow_link_news();
  void forget_errands(LinkId link);
  [[nodiscard]] bool awaits(LinkId link) const;
  void leave(LinkId link, const Error& why);
  void lose_session();
  void on_reply(LinkId link, const protocol::Frame& frame);
  void on_errand_reply(Errand errand, std::uint64_t wire_id, const WireReply& reply);
  void on_push(LinkId link, const protocol::Frame& frame);

  Shared shared;
  Links links;
  Login login;
  WatchBook watches;
  Operations operations;
  LeaseWatch leases;
  LeaseId session;
  std::uint64_t nonce = 0;  ///< of the session being opened or open
  bool opening = false;
  Instant open_not_before{};
  std::map<std::uint64_t, Errand> errands;
  LinkId members_asked;  ///< over which link the members were asked for
  Instant members_asked_at{};
  bool closed = false;
  bool unsettled = true;  ///< something was put in since the last work(): one pass follows from all of it
};

}  // namespace conclave::client
