#include "conclave/client.hpp"

#include <cstdlib>
#include <utility>

#include "client_impl.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/connection_file.hpp"
#include "conclave/credentials.hpp"

namespace conclave {
namespace {

std::string connection_file_of_environment() {
  const char* const path = ::secure_getenv("CONCLAVE_CONNECTION");
  return path == nullptr ? "" : path;
}

Result<void> validate_login(const ClientOptions& options) {
  const bool has_file = !options.password_file.empty();
  if (options.user.empty() && (has_file || !options.password.empty()))
    return fail(Errc::invalid_argument, "a password is set but no user name");
  if (has_file && !options.password.empty()) return fail(Errc::invalid_argument, "set either a password or a password file, not both");
  if (!has_file) return {};
  const auto readable = read_password(options.password_file);
  return readable ? Result<void>() : fail(readable.error());
}

Result<void> validate(const ClientOptions& options) {
  if (options.endpoints.empty()) return fail(Errc::invalid_argument, "no endpoints are configured");
  for (const std::string& endpoint : options.endpoints)
    if (const auto parts = client::split_endpoint(endpoint); !parts) return fail(parts.error());
  if (options.session_ttl < std::chrono::seconds(2)) return fail(Errc::invalid_argument, "session_ttl must be at least 2 s");
  if (options.name.size() > 256) return fail(Errc::invalid_argument, "the client name is longer than 256 bytes");
  if (!options.zone.empty() && !is_name(options.zone))
    return fail(Errc::invalid_argument, "invalid zone '" + options.zone + "': use 1 to 64 letters, digits, '-', '_' or '.'");
  if (!options.zone.empty() && !options.follow_leader)
    return fail(Errc::invalid_argument, "a client that stays with its endpoints cannot prefer a zone");
  return validate_login(options);
}

/// Asks and waits.
template <class T>
Result<Answer<T>> call(Client& client, Request request, const CallOptions& options) {
  if (std::holds_alternative<Ask>(request) && !options.guards.empty())
    return fail(Errc::invalid_argument, "this call cannot check a guard; only calls on keys and leases can");
  if (const auto why = static_cast<const Client::Impl&>(*client.loop()->recipe_loop()).why_not_wait()) return fail(*why);
  return answer_as<T>(client.submit(std::move(request), options.timeout, options.stop).get());
}

template <class T>
Result<Answer<T>> write(Client& client, decltype(Write::body) body, CallOptions call_options) {
  return call<T>(client, Write{std::move(body), std::move(call_options.guards)}, call_options);
}

Result<void> acknowledged(Client& client, Ask ask, const CallOptions& call_options) {
  const auto answer = call<Acknowledged>(client, std::move(ask), call_options);
  if (!answer) return fail(answer.error());
  return {};
}

Read make_read(RangeOp op, const GetOptions& options, CallOptions& call_options) {
  if (!options.at.is_zero()) op.at = options.at;
  op.keys_only = op.keys_only || options.keys_only;
  return {std::move(op), options.consistency, options.at_least, options.age, std::move(call_options.guards)};
}

}  // namespace

std::vector<std::string> default_endpoints() {
  if (!connection_file_of_environment().empty()) return {};
  return {"127.0.0.1:7400"};
}

Result<Client> Client::open(ClientOptions options) try {
  if (const std::string path = connection_file_of_environment(); options.endpoints.empty() && !path.empty()) {
    if (const auto read = complete_from_connection_file(options, path); !read)
      return fail(read.error().code, "CONCLAVE_CONNECTION: " + read.error().context);
  }
  if (const auto valid = validate(options); !valid) return fail(valid.error());
  auto impl = std::make_shared<Impl>(std::move(options));
  if (const auto started = impl->start(); !started) return fail(started.error());
  return Client(std::move(impl));
} catch (const std::exception& thrown) {  // no descriptor, thread or memory is left
  return fail(Errc::io_error, std::string("cannot start the client: ") + thrown.what());
}

Client::Client(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&& other) noexcept {
  if (this != &other) {
    const Client old(std::move(impl_));  // closed when it goes
    impl_ = std::move(other.impl_);
  }
  return *this;
}
Client::~Client() {
  if (!impl_) return;
  if (impl_->runner.forks.in_child())
    ForkDetector::keep(std::move(impl_));
  else
    impl_->stop();
}

void Client::execute(Request request, std::optional<std::chrono::milliseconds> timeout, Callback done, std::stop_token stop) {
  impl_->execute(std::move(request), timeout, std::move(done), std::move(stop));
}

std::future<Result<Reply>> Client::submit(Request request, std::optional<std::chrono::milliseconds> timeout,
                                          std::stop_token stop) {
  auto promise = std::make_shared<std::promise<Result<Reply>>>();
  auto future = promise->get_future();
  const PromptResults prompt;
  execute(std::move(request), timeout, [promise](Result<Reply> reply) { promise->set_value(std::move(reply)); }, std::move(stop));
  return future;
}

ClientStats Client::stats() const {
  ClientStats stats;
  impl_->run_and_wait([&] { stats = impl_->core->stats(); });
  return stats;
}

std::shared_ptr<ClientLoop> Client::loop() const { return {impl_, &impl_->program_loop}; }

LeaseId Client::session() const {
  if (impl_->runner.forks.in_child()) return {};
  {
    const std::scoped_lock lock(impl_->session_mutex);
    impl_->is_session_known = true;
  }
  // As a lease, zero would make a key permanent. So a write opens the next session, and until then the old id makes such a put fail.
  const std::uint64_t idle = impl_->idle_session_id;
  if (idle != 0) {
    const auto written = std::make_shared<std::promise<void>>();
    const auto on_reply = [impl = impl_.get(), written](const Result<Reply>&) {
      impl->session_id = impl->core->session().value();
      written->set_value();
    };
    if (impl_->try_execute(Write{Txn{}, {}}, std::nullopt, on_reply, {}) && !impl_->why_not_wait()) written->get_future().wait();
  }
  const std::uint64_t open = impl_->session_id;
  return LeaseId(open != 0 ? open : idle);
}

// --- Keys
// ---------------------------------------------------------------------------------------------------------------------------------

Result<Answer<PutResult>> Client::put(std::string key, std::string value, PutOptions options, CallOptions call_options) {
  PutOp op{std::move(key), std::move(value), options.lease, options.want_previous, false, false, options.sequence};
  return write<PutResult>(*this, std::move(op), std::move(call_options));
}

Result<Answer<GetResult>> Client::get(std::string key, GetOptions options, CallOptions call_options) {
  RangeOp op;
  op.keys = Keys::one(std::move(key));
  auto range_result = range(std::move(op), options, std::move(call_options));
  if (!range_result) return fail(range_result.error());
  Answer<GetResult> answer;
  answer.header = range_result->header;
  if (!range_result->kvs.empty()) answer.kv = std::move(range_result->kvs.front());
  return answer;
}

Result<Answer<RangeResult>> Client::range(RangeOp op, GetOptions options, CallOptions call_options) {
  Read read = make_read(std::move(op), options, call_options);
  return call<RangeResult>(*this, std::move(read), call_options);
}

Result<Answer<DeleteResult>> Client::erase(Keys keys, bool want_previous, CallOptions call_options) {
  return write<DeleteResult>(*this, DeleteOp{std::move(keys), want_previous}, std::move(call_options));
}

Result<Answer<TxnResult>> Client::txn(Txn txn, CallOptions call_options) {
  return write<TxnResult>(*this, std::move(txn), std::move(call_options));
}

// --- Leases
// -------------------------------------------------------------------------------------------------------------------------------

Result<Answer<LeaseGranted>> Client::lease_grant(std::chrono::milliseconds ttl, LeaseOptions options, LeaseId id,
                                                 CallOptions call_options) {
  return write<LeaseGranted>(*this, Write::LeaseGrant{id, ttl, std::move(options.owner), std::move(options.note)},
                             std::move(call_options));
}
Result<Answer<LeaseRevoked>> Client::lease_revoke(LeaseId id, CallOptions call_options) {
  return write<LeaseRevoked>(*this, Write::LeaseRevoke{id}, std::move(call_options));
}
Result<Answer<LeaseRenewed>> Client::lease_renew(std::vector<LeaseId> ids, CallOptions call_options) {
  return write<LeaseRenewed>(*this, Write::LeaseRenew{std::move(ids)}, std::move(call_options));
}
Result<Answer<LeaseInfo>> Client::lease_time_to_live(LeaseId id, bool with_keys, CallOptions call_options) {
  return call<LeaseInfo>(
      *this, Read{Read::LeaseTimeToLive{id, with_keys}, Consistency::linearizable, {}, {}, std::move(call_options.guards)},
      call_options);
}
Result<Answer<LeasePage>> Client::lease_list(LeaseId from, CallOptions call_options) {
  return call<LeasePage>(*this, Read{Read::LeaseList{from, 0}, Consistency::linearizable, {}, {}, std::move(call_options.guards)},
                         call_options);
}

// --- The cluster
// --------------------------------------------------------------------------------------------------------------------------

Result<Answer<Compacted>> Client::compact(Revision revision, CallOptions call_options) {
  return write<Compacted>(*this, Write::Compact{revision}, std::move(call_options));
}
Result<Answer<Status>> Client::status(CallOptions call_options) {
  return call<Status>(*this, Ask{Ask::Status{}}, call_options);
}
Result<Answer<MemberList>> Client::members(CallOptions call_options) {
  return call<MemberList>(*this, Ask{Ask::MemberList{}}, call_options);
}
Result<Answer<StateHash>> Client::hash(CallOptions call_options) {
  return call<StateHash>(*this, Ask{Ask::Hash{}}, call_options);
}
Result<void> Client::move_leader(MemberId to, CallOptions call_options) {
  return acknowledged(*this, Ask{Ask::MoveLeader{to}}, call_options);
}
Result<void> Client::member_add(std::string name, std::string peer_address, CallOptions call_options) {
  return acknowledged(*this, Ask{Ask::MemberAdd{std::move(name), std::move(peer_address)}}, call_options);
}
Result<void> Client::member_remove(std::string name, CallOptions call_options) {
  return acknowledged(*this, Ask{Ask::MemberRemove{std::move(name)}}, call_options);
}

Result<void> Client::member_update(std::string name, std::string peer_address, CallOptions call_options) {
  return acknowledged(*this, Ask{Ask::MemberUpdate{std::move(name), std::move(peer_address)}}, call_options);
}
Result<void> Client::access_change(AccessChange change, CallOptions call_options) {
  return acknowledged(*this, Ask{std::move(change)}, call_options);
}
Result<Answer<AccessList>> Client::access_list(CallOptions call_options) {
  return call<AccessList>(*this, Read{Read::AccessRules{}, Consistency::linearizable, {}, {}, std::move(call_options.guards)},
                          call_options);
}
Result<void> Client::cluster_apply(ClusterSettings settings, CallOptions call_options) {
  return acknowledged(*this, Ask{Ask::ClusterApply{settings}}, call_options);
}

}  // namespace conclave
