#include <algorithm>

#include "conclave/base/alarms.hpp"
#include "conclave/gateway_core/kv_hash.hpp"
#include "services.hpp"
#include "state_reader.hpp"

namespace conclave::gateway {
namespace {

/// True for the alarms that etcd calls NOSPACE.
bool is_space_alarm(const std::string& alarm) { return alarm_that(Alarm::blocks_writes, {&alarm, 1}) != nullptr; }

/// The size of the data, rounded up to whole pages. Free space is reused automatically, so dbSize equals dbSizeInUse and no tool
/// sees a reason to defragment.
std::int64_t size_of_data(const engine::StatusReply& status) {
  constexpr std::uint64_t page_bytes = 4096;
  return static_cast<std::int64_t>((status.data_bytes / page_bytes + 1) * page_bytes);
}

/// True for two or three numbers with dots: "3.4", "3.4.0".
bool is_version(std::string_view text) {
  std::size_t numbers = 1;
  bool digit = false;
  for (const char letter : text) {
    const bool dot = letter == '.';
    if (dot ? !digit : letter < '0' || letter > '9') return false;
    numbers += dot ? 1 : 0;
    digit = !dot;
  }
  return digit && (numbers == 2 || numbers == 3);
}

ApiError downgrade_error(const etcdserverpb::DowngradeRequest& request) {
  using etcdserverpb::DowngradeRequest;
  if (!DowngradeRequest::DowngradeAction_IsValid(request.action())) return {Code::unknown, "etcdserver: unknown method"};
  if (request.action() == DowngradeRequest::CANCEL) return {Code::failed_precondition, "etcdserver: no inflight downgrade job"};
  if (!is_version(request.version())) return {Code::invalid_argument, "etcdserver: wrong downgrade target version format"};
  return {Code::invalid_argument, "etcdserver: invalid downgrade target version"};
}

/// Reads this member's status and passes it to `then`. The engine gives its status to anyone, but etcd requires authentication, so
/// the login is checked first.
template <class Then>
void with_status(const CallContext& context, const CallerPtr& caller, Then then) {
  context.link.ask(caller->identity(), engine::LoginRequest{},
                   [&context, caller, then](const engine::ReplyHeader&, const engine::ReplyBody& known) {
                     if (const auto* refused = refused_in(known)) return caller->refuse(api_error(*refused));
                     context.link.ask(caller->identity(), engine::StatusRequest{},
                                      [caller, then](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                                        if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                                        then(header, std::get<engine::StatusReply>(body));
                                      });
                   });
}

/// Responds to a call that does nothing here but requires the root role in etcd. The engine's hash request checks that role.
template <class Response>
void respond_if_root(const CallContext& context, const CallerPtr& caller) {
  context.link.ask(caller->identity(), engine::HashRequest{},
                   [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                     caller->respond(answer_of<Response>(context.head(header)));
                   });
}

/// Computes a checksum of all keys at one revision. It is the same on every member.
class HashJob : public std::enable_shared_from_this<HashJob> {
 public:
  using Done = std::function<void(const Head& head, std::uint32_t hash)>;
  HashJob(const CallContext& context, CallerPtr caller, Revision at, Done done)
      : caller_(std::move(caller)),
        reader_(std::make_shared<StateReader>(context, caller_->identity(), at, page_bytes)),
        done_(std::move(done)) {}

  void read_next() {
    reader_->next([self = shared_from_this()](const std::expected<StateReader::Page, ApiError>& page) {
      if (!page.has_value()) return self->caller_->refuse(page.error());
      self->hash_ = hash_rows(page->rows.kvs, self->hash_);
      if (page->last) return self->done_(page->head, self->hash_);
      self->read_next();
    });
  }

 private:
  /// Each page takes a turn of two threads.
  static constexpr std::uint64_t page_bytes = std::uint64_t{1} << 20U;

  CallerPtr caller_;
  std::shared_ptr<StateReader> reader_;
  Done done_;
  std::uint32_t hash_ = 1;  // nonzero even for an empty store, because clients treat zero as unset
};

}  // namespace

void status(const CallContext& context, const RequestPtr<etcdserverpb::StatusRequest>&, const CallerPtr& caller) {
  with_status(context, caller, [&context, caller](const engine::ReplyHeader& header, const engine::StatusReply& status) {
    auto response = answer_of<etcdserverpb::StatusResponse>(context.head(header));
    response.set_version(std::string(etcd_version));
    response.set_dbsize(size_of_data(status));
    response.set_dbsizeinuse(size_of_data(status));
    response.set_dbsizequota(static_cast<std::int64_t>(status.quota_bytes));
    response.set_storageversion(std::string(etcd_minor_version));
    response.mutable_downgradeinfo()->set_enabled(false);
    response.set_leader(status.leader.value());
    response.set_raftindex(status.committed.value());
    response.set_raftterm(status.term.value());
    response.set_raftappliedindex(status.applied.value());
    response.set_islearner(static_cast<raft::Role>(status.role) == raft::Role::learner);
    if (status.leader.is_zero()) response.add_errors("etcdserver: no leader");
    // Cluster API takes a member with any error for lost, so only what keeps this member from serving is one.
    for (const std::string& alarm : status.alarms)
      if (is_space_alarm(alarm) || alarm == name_of(AlarmId::log_lost)) response.add_errors(alarm);
    caller->respond(response);
  });
}

/// Reports this member's alarms; low disk, memory or quota is NOSPACE. Alarms clear by themselves, so DEACTIVATE disarms none.
void alarm(const CallContext& context, const RequestPtr<etcdserverpb::AlarmRequest>& request, const CallerPtr& caller) {
  using etcdserverpb::AlarmRequest;
  if (request->action() == AlarmRequest::ACTIVATE)
    return caller->refuse(
        {Code::unimplemented, "conclave: alarms cannot be activated by request; members raise and clear them automatically"});
  if (request->action() != AlarmRequest::GET) return respond_if_root<etcdserverpb::AlarmResponse>(context, caller);
  with_status(context, caller, [&context, request, caller](const engine::ReplyHeader& header, const engine::StatusReply& status) {
    auto response = answer_of<etcdserverpb::AlarmResponse>(context.head(header));
    const bool matches = request->alarm() == etcdserverpb::NONE || request->alarm() == etcdserverpb::NOSPACE;
    if (matches && std::ranges::any_of(status.alarms, is_space_alarm)) {
      etcdserverpb::AlarmMember& alarm = *response.add_alarms();
      alarm.set_memberid(status.member.value());
      alarm.set_alarm(etcdserverpb::NOSPACE);
    }
    caller->respond(response);
  });
}

/// Does nothing, because free space is reused automatically.
void defragment(const CallContext& context, const RequestPtr<etcdserverpb::DefragmentRequest>&, const CallerPtr& caller) {
  respond_if_root<etcdserverpb::DefragmentResponse>(context, caller);
}

void hash(const CallContext& context, const RequestPtr<etcdserverpb::HashRequest>&, const CallerPtr& caller) {
  const auto done = [caller](const Head& head, std::uint32_t hash) {
    auto response = answer_of<etcdserverpb::HashResponse>(head);
    response.set_hash(hash);
    caller->respond(response);
  };
  std::make_shared<HashJob>(context, caller, Revision(), done)->read_next();
}

void hash_kv(const CallContext& context, const RequestPtr<etcdserverpb::HashKVRequest>& request, const CallerPtr& caller) {
  const Revision at(request->revision() < 0 ? 0 : static_cast<std::uint64_t>(request->revision()));
  const auto done = [&context, caller](const Head& head, std::uint32_t hash) {
    with_status(
        context, caller, [&context, caller, head, hash](const engine::ReplyHeader& header, const engine::StatusReply& status) {
          auto response = answer_of<etcdserverpb::HashKVResponse>(context.head(header));
          response.set_hash(hash);
          response.set_compact_revision(status.compacted.is_zero() ? -1 : static_cast<std::int64_t>(status.compacted.value()));
          response.set_hash_revision(static_cast<std::int64_t>(head.revision.value()));
          caller->respond(response);
        });
  };
  std::make_shared<HashJob>(context, caller, at, done)->read_next();
}

void move_leader(const CallContext& context, const RequestPtr<etcdserverpb::MoveLeaderRequest>& request, const CallerPtr& caller) {
  const ApiError bad{Code::failed_precondition, "etcdserver: bad leader transferee"};
  // To the engine zero means any member. An unknown ID gets etcd's errors in etcd's order.
  const MemberId target(request->targetid() == 0 ? UINT64_MAX : request->targetid());
  context.link.ask(caller->identity(), engine::MoveLeaderRequest{target},
                   [&context, bad, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     const auto* refused = refused_in(body);
                     if (refused != nullptr && refused->code == Errc::invalid_argument) return caller->refuse(bad);
                     if (refused != nullptr) return caller->refuse(api_error(*refused));
                     caller->respond(answer_of<etcdserverpb::MoveLeaderResponse>(context.head(header)));
                   });
}

/// Mixed versions need no preparation, and a member cannot become any version of etcd, so every downgrade request fails.
void downgrade(const CallContext& context, const RequestPtr<etcdserverpb::DowngradeRequest>& request, const CallerPtr& caller) {
  // The engine's hash request checks the role root, which etcd does first.
  context.link.ask(caller->identity(), engine::HashRequest{},
                   [request, caller](const engine::ReplyHeader&, const engine::ReplyBody& body) {
                     const auto* refused = refused_in(body);
                     caller->refuse(refused != nullptr ? api_error(*refused) : downgrade_error(*request));
                   });
}

}  // namespace conclave::gateway
