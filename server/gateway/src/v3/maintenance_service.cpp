#include <algorithm>

#include "conclave/base/crc32c.hpp"
#include "services.hpp"
#include "state_reader.hpp"
#include "version.hpp"

namespace conclave::gateway {
namespace {

constexpr std::uint8_t learner_role = 4;  // raft::Role

/// In etcd's words.
bool is_space_alarm(const std::string& alarm) {
  return alarm == "disk-low" || alarm == "disk-full" || alarm == "memory-low" || alarm == "quota";
}

/// What the data takes, in whole pages as a database has them. Room that was given back is used again by itself, so nothing is
/// allocated beyond what is in use, and no program finds a reason to defragment.
std::int64_t size_of_data(const engine::StatusReply& status) {
  constexpr std::uint64_t page_bytes = 4096;
  return static_cast<std::int64_t>((status.data_bytes / page_bytes + 1) * page_bytes);
}

/// Two or three numbers: "3.4", "3.4.0".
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

/// Asks this member for its status; `then` gets that, unless the caller was refused. The engine tells it to everybody, and etcd
/// only to who is known, so that is asked first.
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

/// Answers a call that has nothing to do here and that etcd allows to root alone. The engine has the same rule for its hash.
template <class Answer>
void answer_root(const CallContext& context, const CallerPtr& caller) {
  context.link.ask(caller->identity(), engine::HashRequest{},
                   [&context, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     if (const auto* refused = refused_in(body)) return caller->refuse(api_error(*refused));
                     caller->answer(answer_of<Answer>(context.head(header)));
                   });
}

/// The checksum of all keys as they were at one revision: the same on every member that is asked.
class HashJob : public std::enable_shared_from_this<HashJob> {
 public:
  using Done = std::function<void(const Head& head, std::uint32_t hash)>;
  HashJob(const CallContext& context, CallerPtr caller, Revision at, Done done)
      : caller_(std::move(caller)),
        reader_(std::make_shared<StateReader>(context, caller_->identity(), at)),
        done_(std::move(done)) {}

  void go_on() {
    reader_->next([self = shared_from_this()](const StateReader::Page* page, const ApiError& why) {
      if (page == nullptr) return self->caller_->refuse(why);
      self->add(page->rows);
      if (page->last) return self->done_(page->head, self->hash_);
      self->go_on();
    });
  }

 private:
  void add(const mvcc::RangeResult& rows) {
    mvccpb::KeyValue message;
    for (const mvcc::KeyValuePtr& kv : rows.kvs) {
      write(*kv, message);
      hash_ = crc32c(message.SerializeAsString(), hash_);
    }
  }

  CallerPtr caller_;
  std::shared_ptr<StateReader> reader_;
  Done done_;
  std::uint32_t hash_ = 1;  // an empty store has one, too: clients take zero for none
};

}  // namespace

void status(const CallContext& context, const Ask<etcdserverpb::StatusRequest>&, const CallerPtr& caller) {
  with_status(context, caller, [&context, caller](const engine::ReplyHeader& header, const engine::StatusReply& status) {
    auto answer = answer_of<etcdserverpb::StatusResponse>(context.head(header));
    answer.set_version(std::string(etcd_version));
    answer.set_dbsize(size_of_data(status));
    answer.set_dbsizeinuse(size_of_data(status));
    answer.set_leader(status.leader.value());
    answer.set_raftindex(status.committed.value());
    answer.set_raftterm(status.term.value());
    answer.set_raftappliedindex(status.applied.value());
    answer.set_islearner(status.role == learner_role);
    if (status.leader.is_zero()) answer.add_errors("etcdserver: no leader");
    for (const std::string& alarm : status.alarms) answer.add_errors(alarm);
    caller->answer(answer);
  });
}

/// Tells of the member that is asked; each lack of room is NOSPACE. An alarm ends with what it tells of, so who wants to disarm one
/// is told that none was.
void alarm(const CallContext& context, const Ask<etcdserverpb::AlarmRequest>& ask, const CallerPtr& caller) {
  using etcdserverpb::AlarmRequest;
  if (ask->action() == AlarmRequest::ACTIVATE)
    return caller->refuse({Code::unimplemented, "conclave: an alarm is raised by what it tells of, not by request"});
  if (ask->action() != AlarmRequest::GET) return answer_root<etcdserverpb::AlarmResponse>(context, caller);
  with_status(context, caller, [&context, ask, caller](const engine::ReplyHeader& header, const engine::StatusReply& status) {
    auto answer = answer_of<etcdserverpb::AlarmResponse>(context.head(header));
    const bool asked = ask->alarm() == etcdserverpb::NONE || ask->alarm() == etcdserverpb::NOSPACE;
    if (asked && std::ranges::any_of(status.alarms, is_space_alarm)) {
      etcdserverpb::AlarmMember& alarm = *answer.add_alarms();
      alarm.set_memberid(status.member.value());
      alarm.set_alarm(etcdserverpb::NOSPACE);
    }
    caller->answer(answer);
  });
}

/// There is nothing to do: room that was given back is used again by itself.
void defragment(const CallContext& context, const Ask<etcdserverpb::DefragmentRequest>&, const CallerPtr& caller) {
  answer_root<etcdserverpb::DefragmentResponse>(context, caller);
}

void hash(const CallContext& context, const Ask<etcdserverpb::HashRequest>&, const CallerPtr& caller) {
  const auto done = [caller](const Head& head, std::uint32_t hash) {
    auto answer = answer_of<etcdserverpb::HashResponse>(head);
    answer.set_hash(hash);
    caller->answer(answer);
  };
  std::make_shared<HashJob>(context, caller, Revision(), done)->go_on();
}

void hash_kv(const CallContext& context, const Ask<etcdserverpb::HashKVRequest>& ask, const CallerPtr& caller) {
  const Revision at(ask->revision() < 0 ? 0 : static_cast<std::uint64_t>(ask->revision()));
  const auto done = [&context, caller](const Head& head, std::uint32_t hash) {
    with_status(context, caller, [&context, caller, head, hash](const engine::ReplyHeader& header, const engine::StatusReply&) {
      auto answer = answer_of<etcdserverpb::HashKVResponse>(context.head(header));
      answer.set_hash(hash);
      answer.set_hash_revision(static_cast<std::int64_t>(head.revision.value()));
      caller->answer(answer);
    });
  };
  std::make_shared<HashJob>(context, caller, at, done)->go_on();
}

void move_leader(const CallContext& context, const Ask<etcdserverpb::MoveLeaderRequest>& ask, const CallerPtr& caller) {
  const ApiError bad{Code::failed_precondition, "etcdserver: bad leader transferee"};
  if (ask->targetid() == 0) return caller->refuse(bad);
  context.link.ask(caller->identity(), engine::MoveLeaderRequest{MemberId(ask->targetid())},
                   [&context, bad, caller](const engine::ReplyHeader& header, const engine::ReplyBody& body) {
                     const auto* refused = refused_in(body);
                     if (refused != nullptr && refused->code == Errc::invalid_argument) return caller->refuse(bad);
                     if (refused != nullptr) return caller->refuse(api_error(*refused));
                     caller->answer(answer_of<etcdserverpb::MoveLeaderResponse>(context.head(header)));
                   });
}

/// Members of different versions work together without being told to. So there is nothing to prepare, and no version of etcd that a
/// member could become.
void downgrade(const CallContext&, const Ask<etcdserverpb::DowngradeRequest>& ask, const CallerPtr& caller) {
  if (ask->action() == etcdserverpb::DowngradeRequest::CANCEL)
    return caller->refuse({Code::failed_precondition, "etcdserver: no inflight downgrade job"});
  if (!is_version(ask->version()))
    return caller->refuse({Code::invalid_argument, "etcdserver: wrong downgrade target version format"});
  caller->refuse({Code::invalid_argument, "etcdserver: invalid downgrade target version"});
}

}  // namespace conclave::gateway
