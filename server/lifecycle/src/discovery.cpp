#include <absl/strings/str_split.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <condition_variable>
#include <mutex>
#include <tuple>

#include "other_members.hpp"

namespace conclave::lifecycle {
namespace {

struct ServiceRecord {
  std::string host;
  std::uint16_t port = 0;
};

constexpr std::size_t srv_head_bytes = 6;  // priority, weight and port precede the target

Result<ServiceRecord> read_record(const ns_msg& message, const ns_rr& record, const std::string& name) {
  std::array<char, NS_MAXDNAME> host{};
  const unsigned char* const data = ns_rr_rdata(record);
  const bool whole = ns_rr_rdlen(record) > srv_head_bytes &&
                     ::dn_expand(ns_msg_base(message), ns_msg_end(message), data + srv_head_bytes, host.data(), host.size()) > 0;
  if (!whole || host[0] == '\0') return fail(Errc::malformed, "cannot parse an SRV record of " + name);
  return ServiceRecord{host.data(), static_cast<std::uint16_t>(ns_get16(data + 4))};
}

/// The SRV records of a name, sorted by host and port. Errors: key_not_found if there are none, io_error if no name server
/// responds.
Result<std::vector<ServiceRecord>> find_service(const std::string& name) {
  std::array<unsigned char, NS_MAXMSG> answer{};
  const int size = ::res_query(name.c_str(), ns_c_in, ns_t_srv, answer.data(), answer.size());
  if (size < 0) {
    const bool none = h_errno == HOST_NOT_FOUND || h_errno == NO_DATA;
    return fail(none ? Errc::key_not_found : Errc::io_error,
                name + ": " + (none ? "there are no SRV records" : ::hstrerror(h_errno)));
  }
  ns_msg message;
  if (::ns_initparse(answer.data(), std::min<int>(size, answer.size()), &message) != 0)
    return fail(Errc::malformed, "cannot parse the DNS response for " + name);
  std::vector<ServiceRecord> found;
  for (int i = 0; i < ns_msg_count(message, ns_s_an); ++i) {
    ns_rr record;
    if (::ns_parserr(&message, ns_s_an, i, &record) != 0) return fail(Errc::malformed, "cannot parse the DNS response for " + name);
    if (ns_rr_type(record) != ns_t_srv) continue;
    auto one = read_record(message, record, name);
    if (!one.has_value()) return fail(one.error());
    found.push_back(std::move(*one));
  }
  if (found.empty()) return fail(Errc::key_not_found, name + ": there are no SRV records");
  std::ranges::sort(found, {}, [](const ServiceRecord& each) { return std::tie(each.host, each.port); });
  return found;
}

/// Machines of one cluster may be set up hours apart.
constexpr std::chrono::hours discovery_timeout{24};

/// "conclave://HOST:PORT,HOST:PORT/TOKEN", as `conclavectl discovery new` prints it.
struct DiscoveryUrl {
  std::vector<std::string> endpoints;
  std::string token;
  [[nodiscard]] std::string size_key() const { return "/conclave/discovery/" + token + "/size"; }
  [[nodiscard]] std::string members() const { return "/conclave/discovery/" + token + "/member/"; }
};

/// Requires a URL that the options have accepted.
DiscoveryUrl parse_discovery_url(const std::string& url) {
  const std::size_t hosts = url.find("//") + 2;
  const std::size_t slash = url.find('/', hosts);
  return {absl::StrSplit(url.substr(hosts, slash - hosts), ',', absl::SkipEmpty()), url.substr(slash + 1)};
}

/// The expected size of the cluster, and the lease that all keys of the discovery URL are attached to.
struct Discovery {
  std::size_t size = 0;
  LeaseId lease;
};

Result<Discovery> read_discovery(Client& client, const DiscoveryUrl& url) {
  const auto found = client.get(url.size_key());
  if (!found.has_value()) return fail(found.error());
  if (!found->kv)
    return fail(Errc::key_not_found,
                "the discovery URL is unknown or has expired; use --join ENDPOINT for an existing cluster, or `conclavectl "
                "discovery new` to get a URL for a new one");
  Discovery discovery{0, found->kv->lease};
  const std::string& text = found->kv->value;
  std::from_chars(text.data(), text.data() + text.size(), discovery.size);
  if (discovery.size == 0)
    return fail(Errc::malformed, "the discovery URL has no valid cluster size; create another with `conclavectl discovery new`");
  return discovery;
}

/// The registered members, in the order of their registration.
Result<std::vector<InitialMember>> registered_members(Client& client, const DiscoveryUrl& url) {
  RangeOp op;
  op.keys = Keys::prefix(url.members());
  op.sort_target = SortTarget::create;
  const auto found = client.range(op);
  if (!found.has_value()) return fail(found.error());
  std::vector<InitialMember> members;
  for (const KeyValue& kv : found->kvs) members.push_back({kv.key.substr(url.members().size()), kv.value});
  return members;
}

/// Blocks until a watch reports a change.
class Notifier {
 public:
  void notify() {
    const std::scoped_lock lock(mutex_);
    notified_ = true;
    changed_.notify_one();
  }
  /// Returns false on timeout.
  bool wait(std::chrono::steady_clock::time_point until) {
    std::unique_lock lock(mutex_);
    const bool notified = changed_.wait_until(lock, until, [&] { return notified_; });
    notified_ = false;
    return notified;
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool notified_ = false;
};

/// A member that is restarted finds its own entry, and succeeds.
Result<void> register_member(Client& client, const std::string& key, LeaseId lease, const Options& options) {
  PutOp put;
  put.key = key;
  put.value = options.advertise_peer;
  put.lease = lease;
  Txn txn;
  txn.when(Compare::missing(key)).then(std::move(put));
  if (const auto written = client.txn(std::move(txn)); !written.has_value()) return fail(written.error());
  const auto entry = client.get(key);
  if (!entry.has_value()) return fail(entry.error());
  if (!entry->kv || entry->kv->value == options.advertise_peer) return {};
  return fail(Errc::already_exists, "a member named " + options.name + " has already registered from " + entry->kv->value +
                                        "; give each member its own --name");
}

Result<std::vector<InitialMember>> await_members(Client& client, const DiscoveryUrl& url, const Options& options, LogSink& log) {
  const auto discovery = read_discovery(client, url);
  if (!discovery.has_value()) return fail(discovery.error());
  if (auto written = register_member(client, url.members() + options.name, discovery->lease, options); !written.has_value())
    return fail(written.error());
  Notifier notifier;
  const Watch watch = client.watch({.keys = Keys::prefix(url.members())}, [&notifier](const WatchNotice&) { notifier.notify(); });
  const auto until = std::chrono::steady_clock::now() + discovery_timeout;
  for (;;) {
    auto members = registered_members(client, url);
    if (!members.has_value()) return fail(members.error());
    log.info("members that have met", {{"there", std::uint64_t{members->size()}}, {"wanted", std::uint64_t{discovery->size}}});
    if (members->size() >= discovery->size) {
      members->resize(discovery->size);
      return members;
    }
    if (!notifier.wait(until)) return fail(Errc::timeout, "too few members registered within 24 hours");
  }
}

Result<void> discover_by_url(const Options& options, Identity& self, LogSink& log) {
  const DiscoveryUrl url = parse_discovery_url(options.discovery);
  auto client = join_client(options, url.endpoints);
  if (!client.has_value()) return fail(client.error());
  auto members = await_members(*client, url, options, log);
  if (!members.has_value()) return fail(members.error());
  std::string names;
  for (const InitialMember& member : *members) names += (names.empty() ? "" : ", ") + member.name;
  if (std::ranges::find(*members, options.name, &InitialMember::name) == members->end())
    return fail(Errc::wrong_cluster,
                "the cluster is already complete: " + names + " registered first; use --join ENDPOINT to add this member");
  self.members = std::move(*members);
  if (!options.token_given) self.token = url.token;
  return {};
}

/// A member is named after its host, with the port appended if several members share the host.
Result<void> discover_by_srv(const Options& options, Identity& self) {
  const auto records = find_service("_conclave-peer._tcp." + options.discovery_srv);
  if (!records.has_value()) return fail(records.error());
  for (const ServiceRecord& record : *records) {
    const bool alone = std::ranges::count(*records, record.host, &ServiceRecord::host) == 1;
    const std::string port = std::to_string(record.port);
    self.members.push_back({alone ? record.host : record.host + "-" + port, record.host + ":" + port});
  }
  const auto own = std::ranges::find(self.members, options.advertise_peer, &InitialMember::peer_address);
  if (own == self.members.end())
    return fail(Errc::wrong_member, "no SRV record matches --advertise-peer " + options.advertise_peer);
  self.name = own->name;
  return {};
}

}  // namespace

Result<Identity> discover(const Options& options, LogSink& log) {
  const bool by_url = options.mode == StartMode::discovery_url;
  Identity self{options.name, options.cluster_token};
  auto found = by_url ? discover_by_url(options, self, log) : discover_by_srv(options, self);
  if (!found.has_value()) return fail(found.error().code, (by_url ? "--discovery: " : "--discovery-srv: ") + found.error().context);
  std::ranges::sort(self.members, {}, &InitialMember::name);
  return self;
}

}  // namespace conclave::lifecycle
