#include "conclave/member_link.hpp"

#include <flatbuffers/flatbuffers.h>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <utility>

#include "channel.hpp"
#include "conclave/base/time.hpp"
#include "conclave/protocol/client_generated.h"
#include "conclave/protocol/handshake.hpp"
#include "conclave/protocol/limits.hpp"
#include "conclave/protocol/vectors.hpp"
#include "tls_setup.hpp"

namespace conclave {
namespace {

using LinkClock = std::chrono::steady_clock;
using AskBuilder = flatbuffers::FlatBufferBuilder;

ByteView bytes_in(const flatbuffers::Vector<std::uint8_t>* bytes) {
  return bytes == nullptr ? ByteView() : ByteView(reinterpret_cast<const char*>(bytes->data()), bytes->size());
}

/// The reply in a frame; a refusal is an error.
Result<const wire::Reply*> reply_in(const Bytes& payload) {
  const auto* data = reinterpret_cast<const std::uint8_t*>(payload.data());
  flatbuffers::Verifier verifier(data, payload.size(), protocol::reply_verify.depth_max, protocol::reply_verify.tables_max);
  if (!verifier.VerifyBuffer<wire::Reply>(nullptr)) return fail(Errc::malformed, "an answer that does not verify");
  const auto* reply = flatbuffers::GetRoot<wire::Reply>(data);
  const auto* refused = reply->body_as_Refused();
  if (refused == nullptr) return reply;
  return fail(errc_from_wire(refused->code()), refused->context() == nullptr ? "" : refused->context()->str());
}

}  // namespace

struct MemberLink::Parts {
  Parts(std::string endpoint_in, std::shared_ptr<client::TlsSetup> tls_in, const Credentials& credentials)
      : endpoint(std::move(endpoint_in)), tls(std::move(tls_in)), user(credentials.user), password(password_source(credentials)) {}
  ~Parts() { hang_up(); }

  void connect();
  void hang_up();
  void take(const protocol::Frame& frame);
  /// The payload of the answer.
  [[nodiscard]] Result<Bytes> ask(AskBuilder& builder, wire::AskBody kind, flatbuffers::Offset<void> body,
                                  LinkClock::duration timeout);
  [[nodiscard]] Result<void> log_in(LinkClock::time_point deadline);
  /// Sends the builder's message and waits for the answer.
  [[nodiscard]] Result<Bytes> exchange(const AskBuilder& asked, LinkClock::time_point deadline);

  asio::io_context io{1};
  asio::executor_work_guard<asio::io_context::executor_type> work{io.get_executor()};
  net::Lookups lookups{io};
  std::string endpoint;
  std::shared_ptr<client::TlsSetup> tls;
  std::string user;
  std::function<Result<std::string>()> password;
  bool logged_in = false;
  std::shared_ptr<client::Channel> channel;
  std::optional<protocol::ServerHello> greeted;
  std::optional<Error> broken;
  std::optional<Bytes> answer;
  std::uint64_t last_id = 0;
};

void MemberLink::Parts::hang_up() {
  if (channel) channel->close();
  channel.reset();
  greeted.reset();
  logged_in = false;
}

void MemberLink::Parts::connect() {
  broken.reset();
  client::Channel::Handlers handlers;
  handlers.connected = [this] {
    protocol::ClientHello hello;
    hello.name = "conclavectl";
    channel->send(protocol::encode(hello));
  };
  handlers.frame = [this](const protocol::Frame& frame) { take(frame); };
  handlers.frames_end = [this] { channel->flush(); };
  handlers.closed = [this](const Error& why) { broken = broken.value_or(why); };
  channel = std::make_shared<client::Channel>(io, lookups, tls, std::move(handlers));
  channel->connect(endpoint);
}

void MemberLink::Parts::take(const protocol::Frame& frame) {
  if (frame.kind == protocol::FrameKind::ping) return channel->send(protocol::encode_pong(frame.id));
  if (frame.kind == protocol::FrameKind::reply && frame.id == last_id) {
    answer = frame.payload;
  } else if (frame.kind == protocol::FrameKind::server_hello) {
    auto hello = protocol::decode_server_hello(frame.payload);
    if (hello)
      greeted = std::move(*hello);
    else
      broken = hello.error();
  } else if (frame.kind == protocol::FrameKind::farewell) {
    const auto why = protocol::decode_farewell(frame.payload);
    broken = why ? Error{why->code, endpoint + ": " + why->context} : why.error();
  }
}

Result<Bytes> MemberLink::Parts::ask(AskBuilder& builder, wire::AskBody kind, flatbuffers::Offset<void> body,
                                     LinkClock::duration timeout) {
  builder.Finish(wire::CreateAsk(builder, kind, body));
  const auto deadline = LinkClock::now() + timeout;
  if (broken) hang_up();
  if (!channel) connect();
  if (const auto known = log_in(deadline); !known) return fail(known.error());
  return exchange(builder, deadline);
}

Result<void> MemberLink::Parts::log_in(LinkClock::time_point deadline) {
  if (user.empty() || logged_in) return {};
  const auto shown = password();
  if (!shown) return fail(shown.error());
  AskBuilder login;
  const auto body = wire::CreateLoginAskDirect(login, user.c_str(), shown->c_str());
  login.Finish(wire::CreateAsk(login, wire::AskBody::LoginAsk, body.Union()));
  const auto payload = exchange(login, deadline);
  if (!payload) return fail(payload.error());
  const auto reply = reply_in(*payload);
  logged_in = reply || reply.error().code == Errc::unsupported;  // an older program asks nobody
  return logged_in ? Result<void>() : fail(reply.error());
}

Result<Bytes> MemberLink::Parts::exchange(const AskBuilder& asked, LinkClock::time_point deadline) {
  answer.reset();
  const auto is_over = [&] { return broken.has_value() || LinkClock::now() >= deadline; };
  while (!greeted && !is_over()) io.run_one_until(deadline);
  if (greeted && !broken) {
    const ByteView message(reinterpret_cast<const char*>(asked.GetBufferPointer()), asked.GetSize());
    channel->send(protocol::make_frame(protocol::FrameKind::ask, ++last_id, message));
    channel->flush();
    while (!answer && !is_over()) io.run_one_until(deadline);
  }
  if (answer) return std::move(*answer);
  const Error why = broken.value_or(Error{greeted ? Errc::timeout : Errc::not_sent, endpoint + " has not answered"});
  hang_up();
  return fail(why);
}

Result<MemberLink> MemberLink::open(std::string endpoint, const std::optional<TlsOptions>& tls, const Credentials& credentials) {
  if (const auto parts = client::split_endpoint(endpoint); !parts) return fail(parts.error());
  std::shared_ptr<client::TlsSetup> setup;
  if (tls) {
    auto made = client::make_tls(*tls, {});
    if (!made) return fail(made.error());
    setup = std::move(*made);
  }
  return MemberLink(std::make_unique<Parts>(std::move(endpoint), std::move(setup), credentials));
}

MemberLink::MemberLink(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}
MemberLink::MemberLink(MemberLink&&) noexcept = default;
MemberLink& MemberLink::operator=(MemberLink&&) noexcept = default;
MemberLink::~MemberLink() = default;

Result<StatePiece> MemberLink::copy(std::uint64_t copy, std::uint64_t offset, Revision revision,
                                    std::chrono::milliseconds timeout) {
  AskBuilder builder;
  const auto body = wire::CreateCopyAsk(builder, copy, offset, revision.value());
  const auto payload = parts_->ask(builder, wire::AskBody::CopyAsk, body.Union(), timeout);
  if (!payload) return fail(payload.error());
  const auto reply = reply_in(*payload);
  if (!reply) return fail(reply.error());
  const auto* piece = (*reply)->body_as_CopyPiece();
  if (piece == nullptr) return fail(Errc::malformed, "an answer of another kind than was asked for");
  return StatePiece{parts_->greeted->cluster,
                    MemberId((*reply)->member()),
                    Term(piece->term()),
                    Index(piece->index()),
                    piece->total(),
                    piece->offset(),
                    std::string(bytes_in(piece->bytes())),
                    TimelineId(piece->timeline()),
                    std::string(bytes_in(piece->settings()))};
}

Result<MemberState> MemberLink::state(std::chrono::milliseconds timeout) {
  AskBuilder builder;
  const auto body = wire::CreateStatusAsk(builder);
  const auto payload = parts_->ask(builder, wire::AskBody::StatusAsk, body.Union(), timeout);
  if (!payload) return fail(payload.error());
  const auto reply = reply_in(*payload);
  if (!reply) return fail(reply.error());
  const auto* status = (*reply)->body_as_Status();
  if (status == nullptr) return fail(Errc::malformed, "an answer of another kind than was asked for");
  return MemberState{ClusterId(status->cluster()), Index(status->index()), Term(status->term()), Revision(status->revision()),
                     MemberId(status->leader())};
}

Result<std::vector<RevisionTime>> MemberLink::times(Revision from, std::chrono::milliseconds timeout) {
  std::vector<RevisionTime> times;
  for (bool more = true; more;) {
    AskBuilder builder;
    const auto body = wire::CreateTimesAsk(builder, from.value());
    const auto payload = parts_->ask(builder, wire::AskBody::TimesAsk, body.Union(), timeout);
    if (!payload) return fail(payload.error());
    const auto reply = reply_in(*payload);
    if (!reply) return fail(reply.error());
    const auto* page = (*reply)->body_as_Times();
    if (page == nullptr) return fail(Errc::malformed, "an answer of another kind than was asked for");
    const Revision before = times.empty() ? Revision() : times.back().revision;
    for (flatbuffers::uoffset_t i = 0; page->rows() != nullptr && i < page->rows()->size(); ++i) {
      const wire::TimeRow row = protocol::struct_at(*page->rows(), i);
      if (times.empty() || Revision(row.revision()) > times.back().revision)
        times.push_back({std::chrono::sys_time<milliseconds>(milliseconds(row.millis())), Revision(row.revision())});
    }
    more = page->more() && !times.empty() && times.back().revision > before;
    if (more) from = times.back().revision;
  }
  return times;
}

}  // namespace conclave
