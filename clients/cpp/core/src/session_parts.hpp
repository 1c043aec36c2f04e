#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "conclave/client/session_core.hpp"
#include "early_rows.hpp"
#include "lease_watch.hpp"
#include "links.hpp"
#include "login.hpp"
#include "operations.hpp"
#include "watch_book.hpp"
#include "wire.hpp"

namespace conclave::client {

/// A request that the core sent on its own behalf.
struct InternalRequest {
  enum class Kind : std::uint8_t { open_session, renew, members, login, check_revision } kind = Kind::members;
  LinkId link;
  std::vector<LeaseId> leases;
  Instant sent;
  Revision seen{};  ///< the highest revision that the client knew when it sent a check
};

struct SessionCore::Parts {
  Parts(SessionOptions options, Prng prng, Instant now)
      : shared{std::move(options), std::move(prng), now, {}, {}},
        links(shared),
        login(shared),
        watches(shared),
        operations(shared, watches),
        leases(shared.options.drift_ppm) {}

  void settle();
  void work();
  void note_waiting();
  /// Whether requests may go over `link`; starts a login if the link needs one.
  [[nodiscard]] bool log_in(LinkId link);
  [[nodiscard]] bool wants_login() const { return operations.has_to_send() || watches.has_to_ask() || leases.next_deadline(); }
  void on_login_reply(LinkId link, const WireReply& reply);
  void refuse_login(const Error& why);
  void open_session(LinkId link);
  [[nodiscard]] bool is_session_idle() const;
  void renew_leases(std::optional<LinkId> link);
  void request_members(LinkId link);
  void check_revision(LinkId link);
  void on_revision_reply(const InternalRequest& request, const WireReply& reply);
  void report_lease_changes();
  Duration next_members_interval();
  void follow_link_news();
  void forget_internal_requests(LinkId link);
  [[nodiscard]] bool awaits(LinkId link) const;
  void leave(LinkId link, const Error& why);
  void lose_session();
  void on_replaced(const Error& why);
  void on_reply(LinkId link, const protocol::Frame& frame);
  void on_reply_rows(LinkId link, const protocol::Frame& frame);
  void on_internal_reply(InternalRequest request, std::uint64_t wire_id, const WireReply& reply);
  void on_push(LinkId link, const protocol::Frame& frame);

  Shared shared;
  Links links;
  Login login;
  WatchBook watches;
  Operations operations;
  EarlyRows early_rows;
  LeaseWatch leases;
  LeaseId session;
  std::uint64_t nonce = 0;  ///< of the session being opened or open
  bool opening = false;
  Instant open_not_before{};
  std::map<std::uint64_t, InternalRequest> internal_requests;
  LinkId members_requested;  ///< the link over which the member list was requested
  Instant members_requested_at{};
  MemberId members_requested_under;  ///< the leader at that time
  std::optional<Instant> leader_address_missing_since;
  LinkId revision_requested;  ///< the link over which the revision was last checked
  Instant revision_retry_at{};
  bool replacement_reported = false;
  bool refusal_reported = false;  ///< of a login
  bool closing = false;           ///< new requests and watches are refused
  bool closed = false;
  bool unsettled = true;  ///< something was put in since the last work(): one pass follows from all of it
};

}  // namespace conclave::client
