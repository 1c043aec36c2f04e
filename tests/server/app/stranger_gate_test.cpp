#include "stranger_gate.hpp"

#include "conclave/test/catch.hpp"

using namespace conclave;
using namespace conclave::engine;

namespace {

class RecordedLinks final : public ClientLinks {
 public:
  void reply(ConnectionId, RequestId request, const ReplyHeader&, const ReplyBody& body) override {
    replies.emplace(request, body);
  }
  std::size_t push_events(ConnectionId, std::span<const WatchId>, Revision, const Bytes&, bool) override { return 0; }
  std::size_t push_bookmark(ConnectionId, std::span<const WatchId>, Revision) override { return 0; }
  void push_watch_ended(ConnectionId, WatchId, const WatchEnded&) override {}
  void push_turn(ConnectionId, WatchId, const mvcc::TurnFired&) override {}
  void push_leader_news(ConnectionId, bool, MemberId) override {}
  void close(ConnectionId, const Error&) override {}
  void flush() override {}

  std::map<RequestId, ReplyBody> replies;
};

/// A gate with one connection. The test responds in the engine's place.
struct GatedClient {
  static constexpr ConnectionId connection{1};

  explicit GatedClient(ClientConnected connected = {connection, {}})
      : gate(links, {[this](const Event& event) {
                       if (const auto* asked = std::get_if<ClientAsked>(&event)) passed.push_back(asked->request);
                     },
                     [] { return ReplyHeader{}; }}) {
    gate.deliver(std::move(connected));
  }
  RequestId ask(ClientBody body) {
    last = last.next();
    gate.deliver(ClientAsked{connection, last, std::move(body)});
    return last;
  }
  bool passes(ClientBody body) {
    const RequestId request = ask(std::move(body));
    return !passed.empty() && passed.back() == request;
  }
  void respond(RequestId request, const ReplyBody& body) {
    ReplyHeader header;
    header.leader = MemberId(1);
    gate.reply(connection, request, header, body);
  }
  [[nodiscard]] Errc refusal(RequestId request) const { return std::get<mvcc::Refused>(links.replies.at(request)).code; }

  RecordedLinks links;
  std::vector<RequestId> passed;
  RequestId last;
  app::StrangerGate gate;
};

}  // namespace

TEST_CASE("a stranger may only log in and read the status, without the backup's") {
  GatedClient client;
  for (const RequestId request : {client.ask(ReadRequest{}), client.ask(WriteRequest{}), client.ask(WatchCreate{}),
                                  client.ask(AccessRequest{}), client.ask(MemberListRequest{}), client.ask(LoginRequest{})})
    CHECK(client.refusal(request) == Errc::unauthenticated);
  CHECK(client.passed.empty());
  REQUIRE(client.passes(StatusRequest{}));
  StatusReply status;
  status.backup = BackupStatus{};
  client.respond(client.last, status);
  CHECK_FALSE(std::get<StatusReply>(client.links.replies.at(client.last)).backup.has_value());
}

TEST_CASE("a certificate, with or without a name, and the member's own connections pass the gate") {
  for (const char* name : {"ann", ""})
    CHECK(GatedClient({.connection = GatedClient::connection, .identity = name, .has_certificate = true}).passes(ReadRequest{}));
  CHECK(GatedClient({.connection = GatedClient::connection, .identity = {}, .own = true}).passes(ReadRequest{}));
}

TEST_CASE("only a login that the engine has verified opens the gate") {
  GatedClient client;
  REQUIRE(client.passes(LoginRequest{"root", "guess", {}}));
  client.respond(client.last, LoggedIn{"root", {}, "home/", false});
  CHECK(client.refusal(client.last) == Errc::unauthenticated);
  CHECK_FALSE(client.passes(ReadRequest{}));
  client.respond(client.ask(LoginRequest{"root", "right", {}}), LoggedIn{"root", "token", {}, false});
  CHECK(client.passes(ReadRequest{}));
}

TEST_CASE("requests right behind a login by token share its outcome, in their order") {
  GatedClient client;
  const RequestId login = client.ask(LoginRequest{{}, {}, "token"});
  const RequestId first = client.ask(WriteRequest{});
  const RequestId second = client.ask(ReadRequest{});
  CHECK(client.passed == std::vector{login});
  SECTION("the token is valid") {
    client.respond(login, LoggedIn{"root", "token", {}, false});
    CHECK(client.passed == std::vector{login, first, second});
  }
  SECTION("it is not, or cannot be checked") {
    const Errc why = GENERATE(Errc::unauthenticated, Errc::no_leader);
    client.respond(login, mvcc::Refused{why, {}, {}});
    CHECK(client.refusal(first) == why);
    CHECK(client.refusal(second) == why);
    CHECK_FALSE(client.passes(ReadRequest{}));
  }
}
