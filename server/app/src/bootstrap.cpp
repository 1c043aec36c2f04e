#include "discovery.hpp"

#include <algorithm>
#include <charconv>
#include <condition_variable>
#include <mutex>

#include "conclave/client.hpp"
#include "join_client.hpp"
#include "service_records.hpp"

namespace conclave::app {
namespace {

/// Machines of one cluster may be set up hours apart.
constexpr std::chrono::hours meeting_patience{24};

/// "conclave://HOST:PORT,HOST:PORT/TOKEN", as `conclavectl discovery new` prints it.
struct MeetingPlace {
  std::vector<std::string> endpoints;
  std::string token;
  [[nodiscard]] std::string size_key() const { return "/conclave/discovery/" + token + "/size"; }
  [[nodiscard]] std::string members() const { return "/conclave/discovery/" + token + "/member/"; }
};

MeetingPlace place_of(const std::string& url) {
  MeetingPlace place;
  std::string_view rest = std::string_view(url).substr(url.find("//") + 2);
  place.token = std::string(rest.substr(rest.find('/') + 1));
  rest = rest.substr(0, rest.find('/'));
  while (!rest.empty()) {
    const std::string_view endpoint = rest.substr(0, rest.find(','));
    place.endpoints.emplace_back(endpoint);
    rest.remove_prefix(std::min(rest.size(), endpoint.size() + 1));
  }
  return place;
}

/// The size of the cluster, and the lease on which all that belongs to the meeting hangs.
struct Meeting {
  std::size_t size = 0;
  LeaseId lease;
};

Result<Meeting> find_meeting(Client& client, const MeetingPlace& place) {
  const auto found = client.get(place.size_key());
  if (!found.has_value()) return fail(found.error());
  if (!found->kv)
    return fail(Errc::key_not_found,
                "the discovery URL is unknown or has expired; use --join ENDPOINT for an existing cluster, or `conclavectl "
                "discovery new` to get a URL for a new one");
  Meeting meeting{0, found->kv->lease};
  const std::string& text = found->kv->value;
  std::from_chars(text.data(), text.data() + text.size(), meeting.size);
  if (meeting.size == 0)
    return fail(Errc::malformed, "the discovery URL has no valid cluster size; create another with `conclavectl discovery new`");
  return meeting;
}

/// Who is there, in the order in which they came.
Result<std::vector<InitialMember>> arrived(Client& client, const MeetingPlace& place) {
  RangeOp op;
  op.keys = Keys::prefix(place.members());
  op.sort_target = SortTarget::create;
  const auto found = client.range(op);
  if (!found.has_value()) return fail(found.error());
  std::vector<InitialMember> members;
  for (const KeyValue& kv : found->kvs) members.push_back({kv.key.substr(place.members().size()), kv.value});
  return members;
}

/// Blocks until a watch tells of a change.
class Bell {
 public:
  void ring() {
    const std::scoped_lock lock(mutex_);
    rung_ = true;
    changed_.notify_one();
  }
  /// False: nothing until then.
  bool wait(std::chrono::steady_clock::time_point until) {
    std::unique_lock lock(mutex_);
    const bool rung = changed_.wait_until(lock, until, [&] { return rung_; });
    rung_ = false;
    return rung;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool rung_ = false;
};

/// A member that is started again finds its own entry.
Result<void> announce(Client& client, const std::string& key, LeaseId lease, const Options& options) {
  PutOp put;
  put.key = key;
  put.value = options.advertise_peer;
  put.lease = lease;
  Txn txn;
  txn.when(Compare::missing(key)).then(std::move(put));
  if (const auto told = client.txn(std::move(txn)); !told.has_value()) return fail(told.error());
  const auto entry = client.get(key);
  if (!entry.has_value()) return fail(entry.error());
  if (!entry->kv || entry->kv->value == options.advertise_peer) return {};
  return fail(Errc::already_exists, "a member named " + options.name + " has already registered from " + entry->kv->value +
                                        "; give each member its own --name");
}

Result<std::vector<InitialMember>> meet(Client& client, const MeetingPlace& place, const Options& options, LogSink& log) {
  const auto meeting = find_meeting(client, place);
  if (!meeting.has_value()) return fail(meeting.error());
  if (auto told = announce(client, place.members() + options.name, meeting->lease, options); !told.has_value())
    return fail(told.error());
  Bell bell;
  const Watch watch = client.watch({.keys = Keys::prefix(place.members())}, [&bell](const WatchNotice&) { bell.ring(); });
  const auto until = std::chrono::steady_clock::now() + meeting_patience;
  for (;;) {
    auto members = arrived(client, place);
    if (!members.has_value()) return fail(members.error());
    log.info("members that have met", {{"there", std::uint64_t{members->size()}}, {"wanted", std::uint64_t{meeting->size}}});
    if (members->size() >= meeting->size) {
      members->resize(meeting->size);
      return members;
    }
    if (!bell.wait(until)) return fail(Errc::timeout, "too few members registered within 24 hours");
  }
}

Result<void> discover_by_url(Options& options, LogSink& log) {
  const MeetingPlace place = place_of(options.discovery);
  auto client = join_client(options, place.endpoints);
  if (!client.has_value()) return fail(client.error());
  auto members = meet(*client, place, options, log);
  if (!members.has_value()) return fail(members.error());
  std::string names;
  for (const InitialMember& member : *members) names += (names.empty() ? "" : ", ") + member.name;
  if (std::ranges::find(*members, options.name, &InitialMember::name) == members->end())
    return fail(Errc::wrong_cluster,
                "the cluster is already complete: " + names + " registered first; use --join ENDPOINT to add this member");
  options.initial_cluster = std::move(*members);
  if (!options.token_given) options.cluster_token = place.token;
  return {};
}

/// A host is a name, with the port behind it where several members are on one host.
Result<void> discover_by_srv(Options& options) {
  const auto records = find_service("_conclave-peer._tcp." + options.discovery_srv);
  if (!records.has_value()) return fail(records.error());
  options.initial_cluster.clear();
  for (const ServiceRecord& record : *records) {
    const bool alone = std::ranges::count(*records, record.host, &ServiceRecord::host) == 1;
    const std::string port = std::to_string(record.port);
    options.initial_cluster.push_back({alone ? record.host : record.host + "-" + port, record.host + ":" + port});
  }
  const auto self = std::ranges::find(options.initial_cluster, options.advertise_peer, &InitialMember::peer_address);
  if (self == options.initial_cluster.end())
    return fail(Errc::wrong_member, "no SRV record matches --advertise-peer " + options.advertise_peer);
  options.name = self->name;
  return {};
}

}  // namespace

Result<void> discover(Options& options, LogSink& log) {
  auto found = options.discovery.empty() ? discover_by_srv(options) : discover_by_url(options, log);
  if (!found.has_value())
    return fail(found.error().code,
                std::string(options.discovery.empty() ? "--discovery-srv: " : "--discovery: ") + found.error().context);
  std::ranges::sort(options.initial_cluster, {}, &InitialMember::name);
  options.cluster_given = true;
  return {};
}

}  // namespace conclave::app
