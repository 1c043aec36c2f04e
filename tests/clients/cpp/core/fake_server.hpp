#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "conclave/base/lineage.hpp"
#include "conclave/client/session_core.hpp"
#include "conclave/protocol/version.hpp"

namespace conclave::client::test {

/// What the core sent, decoded as far as the tests look.
struct Sent {
  protocol::FrameKind kind{};
  std::uint64_t id = 0;
  std::string
      what;  ///< "put KEY", "open", "renew", "get", "members", "watch from N", "cancel", "close", "login USER/PASSWORD", ...
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t first_outstanding = 0;
  std::uint64_t nonce = 0;
  LinkId link{};     ///< over which it left
  std::string keys;  ///< of a watch: where they begin
};

/// A core whose links, time and answers are in the test's hand. Links are made up by hello(); nothing happens by itself.
class Bench {
 public:
  explicit Bench(SessionOptions options = defaults());
  [[nodiscard]] static SessionOptions defaults();

  /// Takes what the core wants and keeps it below.
  void pump();
  /// Time passes in steps of 10 ms.
  void run(Duration time);
  /// The newest link comes up, member `member` answers the hello.
  void hello(std::uint64_t member = 1, std::uint64_t leads = 1);
  void lose_link(const std::string& why = "reset");
  /// The client is at member 1, hears that 2 leads, and moves there; what `before` asks is under way at member 1 then. Returns the
  /// link to member 1; the newest link is that to member 2.
  LinkId move_to_leader(const std::function<void()>& before);
  /// An answer to nothing: the member lives, and says who leads.
  void say_leader() { answer_refused(0, Errc::cancelled); }
  /// What `answer` answers comes over this link.
  void over(LinkId from, const std::function<void()>& answer);
  [[nodiscard]] bool is_closed(LinkId which) const;

  /// `key`: of a sequence put.
  void answer_put(std::uint64_t id, std::uint64_t revision = 5, const std::string& key = {});
  /// A row ahead of the answer.
  void answer_row(std::uint64_t id, std::uint32_t result, const std::string& value);
  void push_turn(std::uint64_t watch);
  void answer_opened(std::uint64_t id, std::uint64_t session = 900, std::uint64_t ttl_millis = 15'000);
  void answer_renewed(std::uint64_t id, std::uint64_t lease, std::uint64_t ttl_millis, std::uint64_t age_millis = 0);
  void answer_refused(std::uint64_t id, Errc code, std::uint64_t revision = 5);
  void answer_login(std::uint64_t id, const std::string& token, const std::string& home = {});
  void end_watch(std::uint64_t watch, Errc code);
  void answer_nonsense(std::uint64_t id);
  void answer_watch(std::uint64_t id, std::uint64_t start);
  void answer_members(std::uint64_t id, const std::map<std::uint64_t, std::string>& addresses,
                      const std::map<std::uint64_t, std::string>& zones = {});
  void push_events(std::uint64_t watch, std::uint64_t revision, const std::string& key, bool more = false) {
    push_events(std::vector<std::uint64_t>{watch}, revision, key, more);
  }
  void push_events(const std::vector<std::uint64_t>& watches, std::uint64_t revision, const std::string& key, bool more = false);

  OperationId put(const std::string& key, Duration timeout = seconds(5));
  /// The newest frame whose `what` starts so; fails the test if there is none.
  [[nodiscard]] Sent last(const std::string& what) const;
  [[nodiscard]] std::size_t count(const std::string& what) const;
  [[nodiscard]] const Result<Reply>* outcome(OperationId operation) const;

  Instant now{seconds(50)};
  std::uint64_t leader = 1;  ///< as every answer says
  Lineage lineage{ClusterId(77)};  ///< as every hello says
  std::uint32_t election_timeout_millis = 1000;  ///< as every hello says
  bool answers_pings = false;  ///< while time passes: members are slow, but not silent
  SessionCore core;
  std::vector<Sent> sent;
  std::vector<std::string> connects;
  std::map<LinkId, std::string> links;  ///< not closed yet, with their endpoints
  std::vector<LinkId> disconnects;
  LinkId link;
  std::map<OperationId, Result<Reply>> completed;
  std::vector<std::string> notices;  ///< "events 5 key", "progress 7", "ended compacted"
  std::vector<LeaseTold> leases;
  std::vector<OutageTold> outages;

 private:
  void deliver(const Bytes& frame);
};

}  // namespace conclave::client::test
