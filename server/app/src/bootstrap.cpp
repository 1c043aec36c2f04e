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
  const bool by_url = options.mode == StartMode::discovery_url;
  auto found = by_url ? discover_by_url(options, log) : discover_by_srv(options);
  if (!found.has_value()) return fail(found.error().code, (by_url ? "--discovery: " : "--discovery-srv: ") + found.error().context);
  std::ranges::sort(options.initial_cluster, {}, &InitialMember::name);
  options.mode = StartMode::initial_cluster;
  return {};
}

namespace start = lifecycle::start;

/// A follower may not have heard yet that this member was added.
constexpr Duration addition_timeout = seconds(10);
constexpr Duration addition_retry = milliseconds(200);

Result<start::DirectStep> decide(const Options& options, std::span<const peering::PeerAnswer> answers, ClusterId only_cluster) {
  const lifecycle::StartPlan plan({.token = options.cluster_token,
                                   .name = options.name,
                                   .incarnation = {},
                                   .members = options.initial_cluster,
                                   .mode = options.mode,
                                   .peer_address = options.advertise_peer,
                                   .data_dir = options.data_dir,
                                   .only_cluster = only_cluster});
  return plan.decide(answers);
}

/// Returns the member list as the response to a probe, which members of 0.1.0 do not give. Sets the cluster token.
Result<peering::PeerAnswer> read_member_list(Client& client, Options& options) {
  const auto cluster = client.members();
  if (!cluster.has_value()) return fail(cluster.error());
  const auto status = client.status();
  if (!status.has_value()) return fail(status.error());
  if (cluster->cluster_token.empty())
    return fail(Errc::unsupported, "cannot join: the cluster runs an older version, or --join-user lacks the root role");
  options.cluster_token = cluster->cluster_token;
  peering::PeerAnswer answer{.name = status->name, .cluster = status->cluster, .membership_index = status->committed};
  PeerReport& report = answer.report.emplace();
  for (const conclave::Member& member : cluster->members) {
    if (member.voter) report.voters.push_back({Incarnation(), member.name, member.peer_address, member.client_address, member.id});
    if (member.name != options.name) continue;
    report.asker_listed = true;
    report.asker_id = member.id;
    answer.known_address = member.peer_address;
  }
  return answer;
}

Result<FirstStart> join_at_endpoint(Options& options, LogSink& log) {
  auto client = join_client(options, options.join_endpoints);
  if (!client.has_value()) return fail(client.error());
  for (std::optional<Instant> until;;) {
    const auto step = read_member_list(*client, options).and_then([&](const auto& list) {
      return decide(options, {&list, 1}, {});
    });
    if (!step.has_value()) return fail(step.error());
    if (const auto* join = std::get_if<start::Join>(&*step)) return join_cluster(options, *join, Incarnation(), log);
    if (!until) {
      const Result<void> requested = std::get<start::RequestAdmission>(*step).move
                                         ? client->member_update(options.name, options.advertise_peer)
                                         : add_self(*client, options);
      if (!requested.has_value()) return fail(requested.error());
      until = transport::Transport::clock() + addition_timeout;
    } else if (transport::Transport::clock() < *until) {
      std::this_thread::sleep_for(addition_retry);
    } else {
      return fail(Errc::timeout, "the cluster added " + options.name + ", but does not list it; start it again");
    }
  }
}

Result<start::DirectStep> probe_and_decide(const Options& options, ClusterId only_cluster) {
  return transport::probe_peers(inquiry_settings(options, Incarnation()), other_members(options, options.initial_cluster),
                                probe_timeout)
      .and_then([&](const auto& answers) { return decide(options, answers, only_cluster); });
}

Result<FirstStart> start_from_list(Options& options, LogSink& log) {
  const auto is_final = [](const Result<start::DirectStep>& step) { return !step || std::holds_alternative<start::Join>(*step); };
  const ClusterId only_cluster = options.as_etcd && options.mode == StartMode::initial_cluster ? cluster_id(options) : ClusterId();
  // An import has conclave's default token unless it was given one, while etcd's flags still have the old one.
  Options imported = options;
  imported.cluster_token = Options().cluster_token;
  for (const Instant until = transport::Transport::clock() + addition_timeout;; std::this_thread::sleep_for(addition_retry)) {
    auto step = probe_and_decide(options, only_cluster);
    if (!is_final(step) && options.as_etcd && options.cluster_token != imported.cluster_token) {
      if (auto other = probe_and_decide(imported, only_cluster); is_final(other)) {
        options.cluster_token = imported.cluster_token;
        step = std::move(other);
      }
    }
    if (!step.has_value()) return fail(step.error());
    if (const auto* join = std::get_if<start::Join>(&*step)) return join_cluster(options, *join, Incarnation(), log);
    if (std::holds_alternative<start::AssumeList>(*step)) return FirstStart{};
    if (transport::Transport::clock() >= until)
      return fail(Errc::wrong_member, "cannot join the existing cluster (" + std::get<start::Wait>(*step).reason +
                                          "); run `etcdctl member add` with the peer URL of " + options.advertise_peer +
                                          " first, and pass the cluster's --initial-cluster-token");
  }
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

Result<void> add_self(Client& client, const Options& options) {
  const auto added =
      client.submit(Ask{Ask::MemberAdd{options.name, options.advertise_peer, options.standby, options.replica}}).get();
  return added ? Result<void>() : fail(added.error());
}

FirstStart join_cluster(Options& options, const start::Join& step, Incarnation incarnation, LogSink& log) {
  log.info("joining",
           {{"cluster", to_string(step.cluster)}, {"token", options.cluster_token}, {"standby", options.standby ? "yes" : "no"}});
  options.cluster = step.cluster;
  options.let_in_at = step.let_in_at;
  options.member = step.self;
  return FirstStart{incarnation, step.bootstrap};
}

Result<FirstStart> find_cluster(Options& options, MetricsPort* metrics_port, Doctor& doctor, LogSink& log) {
  if (auto finished = storage::finish_replacement(options.data_dir); !finished.has_value()) return fail(finished.error());
  doctor.prepare(options, set_aside_copy(options, log));
  if (auto recovered = recover_if_due(options, metrics_port, doctor, log); !recovered.has_value()) return fail(recovered.error());
  if (auto checked = set_aside_if_replaced(options, log); !checked.has_value()) return fail(checked.error());
  doctor.prepare(options, set_aside_copy(options, log));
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
  if (options.mode == StartMode::discovery_url || options.mode == StartMode::discovery_srv) {
    if (auto found = discover(options, log); !found.has_value()) return fail(found.error());
  }
  if (options.mode == StartMode::alone) return bootstrap_alone(options);
  if (options.mode == StartMode::members) return start_as_listed(options, metrics_port, doctor, log);
  if (options.mode != StartMode::join_endpoint) return start_from_list(options, log);
  return join_at_endpoint(options, log).map_error([](const Error& why) { return Error{why.code, "--join: " + why.context}; });
}

}  // namespace conclave::app
