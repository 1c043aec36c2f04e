#include "bootstrap.hpp"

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
#include <thread>
#include <tuple>

#include "conclave/app/identity.hpp"
#include "conclave/engine/member_id.hpp"
#include "conclave/storage/replacement.hpp"
#include "conclave/storage/storage.hpp"
#include "conclave/transport/transport.hpp"
#include "rejoin.hpp"
#include "settings.hpp"

namespace conclave::app {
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

Result<void> discover_by_url(Options& options, LogSink& log) {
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
  options.initial_cluster = std::move(*members);
  if (!options.token_given) options.cluster_token = url.token;
  return {};
}

/// A member is named after its host, with the port appended if several members share the host.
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

/// Fills in `initial_cluster` and, unless it was given, the cluster token.
Result<void> discover(Options& options, LogSink& log) {
  auto found = options.discovery.empty() ? discover_by_srv(options) : discover_by_url(options, log);
  if (!found.has_value())
    return fail(found.error().code,
                std::string(options.discovery.empty() ? "--discovery-srv: " : "--discovery: ") + found.error().context);
  std::ranges::sort(options.initial_cluster, {}, &InitialMember::name);
  options.cluster_given = true;
  return {};
}

Result<void> submit_and_wait(Client& client, Ask ask) {
  auto reply = client.submit(std::move(ask)).get();
  if (!reply.has_value()) return fail(reply.error());
  return {};
}

/// A member that takes the entry which etcd's API has added for its address keeps that id. The member that responds may lag, but
/// then it has that entry still, unless the cluster has replaced the id.
MemberId id_in(const std::vector<conclave::Member>& members, const Options& options, MachineVersion version) {
  const auto named = std::ranges::find(members, options.name, &conclave::Member::name);
  if (named != members.end()) return named->id;
  const auto nameless = std::ranges::find(members, options.advertise_peer, &conclave::Member::name);
  return nameless != members.end() && version >= engine::stable_ids_since ? nameless->id : MemberId();
}

/// Adds this member, or updates its address. Does nothing if an operator has already added it with this address.
Result<void> add_self(Client& client, const Options& options, const std::vector<conclave::Member>& members) {
  const auto known = std::ranges::find(members, options.name, &conclave::Member::name);
  if (known == members.end())
    return submit_and_wait(client, Ask{Ask::MemberAdd{options.name, options.advertise_peer, options.standby, options.replica}});
  if (known->voter || known->peer_address == options.advertise_peer) return {};
  return client.member_update(options.name, options.advertise_peer);
}

Result<void> join(Options& options, LogSink& log) {
  auto client = join_client(options, options.join_endpoints);
  if (!client.has_value()) return fail(client.error());
  const auto cluster = client->members();
  if (!cluster.has_value()) return fail(cluster.error());
  const auto status = client->status();
  if (!status.has_value()) return fail(status.error());
  if (cluster->cluster_token.empty()) {
    return fail(Errc::unsupported, "cannot join: the cluster runs an older version, or --join-user lacks the root role");
  }
  options.cluster = status->cluster;
  options.cluster_token = cluster->cluster_token;
  options.initial_cluster.clear();
  for (const conclave::Member& member : cluster->members) {
    if (member.voter && member.name != options.name)
      options.initial_cluster.push_back({member.name, member.peer_address, member.id});
  }
  if (options.initial_cluster.empty())
    return fail(Errc::wrong_member, "the cluster's only voter is also named " + options.name + "; choose another --name");
  log.info(
      "joining",
      {{"cluster", to_string(options.cluster)}, {"token", options.cluster_token}, {"standby", options.standby ? "yes" : "no"}});
  if (auto known = add_self(*client, options, cluster->members); !known.has_value()) return known;
  const auto joined = client->members();
  if (!joined.has_value()) return fail(joined.error());
  options.member = id_in(joined->members, options, MachineVersion(status->machine_version));
  if (const auto now = client->status(); now.has_value()) options.let_in_at = now->committed;
  return {};
}

/// The id of a cluster that was restored or founded with --members does not follow from --initial-cluster. A member that has been
/// added to it, or replaced, learns the id from the others. `reasons` gets what each of them has said otherwise.
FirstStart join_if_expected(Options& options, std::string& reasons) {
  const auto answers = transport::probe_peers(inquiry_settings(options, Incarnation()),
                                              other_members(options, options.initial_cluster), probe_timeout);
  reasons = answers.has_value() ? "" : answers.error().context;
  if (!answers.has_value()) return {};  // the start reports the certificate error
  for (const engine::PeerAnswer& answer : *answers) {
    reasons += (reasons.empty() ? "" : "; ") + answer.name + ": " +
               (answer.failure.empty() ? "expects no such new member" : answer.failure);
    if (!answer.report || answer.report->empty || !answer.report->asker_listed) continue;
    const bool votes = std::ranges::count(answer.report->voters, options.name, &PeerReport::Voter::name) != 0;
    const bool lost = !answer.known_incarnation.is_zero();
    if (lost) {  // so that the start probes this cluster as that member, and is rejected
      options.cluster = answer.cluster;
      options.member = answer.report->asker_id;
    }
    if (lost || votes) continue;
    auto bootstrap = engine::joining_membership(options.cluster_token, *answer.report, options.name);
    if (!bootstrap.has_value()) continue;
    options.cluster = answer.cluster;
    options.let_in_at = answer.membership_index;
    options.member = answer.report->asker_id;
    return {Incarnation(), std::move(*bootstrap)};
  }
  return {};
}

/// An import has conclave's default token unless it was given one, while etcd's flags still have the old one.
std::vector<std::string> tokens_to_try(const Options& options) {
  const std::string imported = Options().cluster_token;
  if (options.cluster_token == imported) return {imported};
  return {options.cluster_token, imported};
}

/// With etcd's flags, members without data bootstrap a cluster. Beside a member that has imported the data, that would be a second,
/// empty one.
Result<void> check_no_other_cluster(const Options& options) {
  Options asking = options;
  for (const std::string& token : tokens_to_try(options)) {
    asking.cluster_token = token;
    const auto answers = transport::probe_peers(inquiry_settings(asking, Incarnation()),
                                                other_members(asking, asking.initial_cluster), probe_timeout);
    if (!answers.has_value()) return fail(answers.error());
    for (const engine::PeerAnswer& answer : *answers) {
      if (!answer.report || answer.report->empty || answer.cluster == cluster_id(options)) continue;
      if (std::ranges::count(answer.report->voters, options.name, &PeerReport::Voter::name) == 0) continue;
      return fail(Errc::wrong_cluster, options.data_dir + " is empty, but " + answer.name +
                                           " has the data of a cluster that lists " + options.name +
                                           "; import the same file here with conclave-restore, or, if this member has lost " +
                                           "its data, run `etcdctl member remove` and `member add`");
    }
  }
  return {};
}

/// etcd's list for a running cluster has today's members, so no cluster id follows from it: without a peer that expects this
/// member, no directory may be made. A follower may not have heard of the addition yet.
Result<FirstStart> join_existing(Options& options) {
  constexpr Duration timeout = seconds(10);
  const Instant until = transport::Transport::clock() + timeout;
  const std::vector<std::string> tokens = tokens_to_try(options);
  std::vector<std::string> reasons(tokens.size());
  do {
    for (std::size_t i = 0; i < tokens.size(); ++i) {
      options.cluster_token = tokens[i];
      FirstStart first = join_if_expected(options, reasons[i]);
      if (!options.cluster.is_zero()) return first;
    }
    std::this_thread::sleep_for(milliseconds(200));
  } while (transport::Transport::clock() < until);
  return fail(Errc::wrong_member, "cannot join the existing cluster (" + reasons.front() +
                                      "); run `etcdctl member add` with the peer URL of " + options.advertise_peer +
                                      " first, and pass the cluster's --initial-cluster-token");
}

Result<FirstStart> bootstrap_alone(Options& options) {
  const auto incarnation = storage::reserve_incarnation(options.data_dir);
  if (!incarnation.has_value()) return fail(incarnation.error());
  options.cluster = engine::drawn_cluster_id(options.cluster_token, *incarnation);
  return FirstStart{*incarnation};
}

}  // namespace

std::vector<InitialMember> known_members(const Options& options) {
  std::vector<InitialMember> members = options.initial_cluster;
  if (!options.recover_from.name.empty() && std::ranges::count(members, options.recover_from) == 0)
    members.push_back(options.recover_from);
  return members;
}

std::optional<TlsOptions> client_tls_of(const Options& options) {
  if (options.client_tls.cert_file.empty()) return std::nullopt;
  return TlsOptions{options.client_tls.trusted_ca_file, options.client_tls.cert_file, options.client_tls.key_file, {}};
}

Result<Client> join_client(const Options& options, const std::vector<std::string>& endpoints) {
  ClientOptions client;
  client.endpoints = endpoints;
  client.name = options.name;
  client.request_timeout = std::chrono::seconds(30);
  client.user = options.join_user;
  client.password_file = options.join_password_file;
  client.tls = client_tls_of(options);
  return Client::open(std::move(client));
}

Result<FirstStart> find_cluster(Options& options, MetricsPort* metrics_port, LogSink& log) {
  if (auto finished = storage::finish_replacement(options.data_dir); !finished.has_value()) return fail(finished.error());
  if (auto recovered = recover_if_due(options, metrics_port, log); !recovered.has_value()) return fail(recovered.error());
  if (auto checked = set_aside_if_replaced(options, log); !checked.has_value()) return fail(checked.error());
  const auto owner = storage::owner_of(options.data_dir);
  if (!owner.has_value()) return fail(owner.error());
  if (owner->has_value()) {
    // The cluster was determined when the directory was created. Its members may have other names and addresses by now.
    if (!options.token_given) options.cluster_token = (*owner)->cluster_token;
    if (options.cluster_token == (*owner)->cluster_token) options.cluster = (*owner)->cluster;
    if (!options.name_given) options.name = (*owner)->name;
    if (options.cluster_token == (*owner)->cluster_token && options.name == (*owner)->name) options.member = (*owner)->member;
    if (!options.restore_from.empty()) log.info("--restore-from is not used: this member has data");
    return FirstStart{};
  }
  if (options.members_given) return start_as_listed(options, metrics_port, log);
  if (!options.join_endpoints.empty()) {
    if (auto joined = join(options, log); !joined.has_value())
      return fail(joined.error().code, "--join: " + joined.error().context);
    return FirstStart{};
  }
  if (!options.discovery.empty() || !options.discovery_srv.empty()) {
    if (auto found = discover(options, log); !found.has_value()) return fail(found.error());
  }
  if (options.cluster_exists) return join_existing(options);
  if (options.as_etcd && options.cluster_given) {
    if (auto alone = check_no_other_cluster(options); !alone.has_value()) return fail(alone.error());
  }
  std::string reasons;
  return options.cluster_given ? join_if_expected(options, reasons) : bootstrap_alone(options);
}

}  // namespace conclave::app
