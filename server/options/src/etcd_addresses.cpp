#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "conclave/base/address.hpp"
#include "conclave/base/name_hash.hpp"
#include "conclave/http/unix_socket.hpp"
#include "etcd_translation.hpp"
#include "option_table.hpp"

// The part of EtcdTranslation for URLs, their TLS, and the initial cluster.
namespace conclave::options {
namespace {

std::vector<std::string> comma_separated(const std::string& list) { return absl::StrSplit(list, ',', absl::SkipWhitespace()); }

/// Go binds localhost to 127.0.0.1, where the system's resolver may prefer ::1.
std::string address_to_bind(const std::string& address) {
  constexpr std::string_view localhost = "localhost:";
  return address.starts_with(localhost) ? "127.0.0.1:" + address.substr(localhost.size()) : address;
}

bool is_wildcard_address(const std::string& address) { return parse_address(address, true).transform(is_wildcard).value_or(false); }

}  // namespace

Result<EtcdTranslation::Url> EtcdTranslation::parse_url(std::string_view flag, std::string_view text) const {
  const std::string url(absl::StripAsciiWhitespace(std::string(text)));
  if (url.starts_with("unix:") || url.starts_with("unixs:")) {
    if (flag.find("-client-") == std::string_view::npos)
      return refusal(flag, "'" + url + "': Unix sockets are supported only for clients");
    const std::string scheme = url.substr(0, url.find(':'));
    const std::string path = url.substr(scheme.size() + (url.starts_with(scheme + "://") ? 3 : 1));
    if (path.empty()) return refusal(flag, "'" + url + "' is invalid; expected unix://PATH");
    return Url{std::string(http::unix_prefix) + (path.starts_with('/') ? "" : "./") + path, scheme == "unixs",
               scheme + "://" + path};
  }
  const bool tls = url.starts_with("https://");
  if (tls || url.starts_with("http://")) {
    std::string address = url.substr(url.find("//") + 2);
    const bool listens = flag.starts_with("listen-");
    if (parse_address(address, listens || flag == "advertise-client-urls"))
      return Url{listens ? address_to_bind(address) : std::move(address), tls};
  }
  return refusal(flag, "'" + url + "' is invalid; expected http://HOST:PORT or https://HOST:PORT");
}

Result<EtcdTranslation::Urls> EtcdTranslation::urls_of(std::string_view flag, std::string_view otherwise) const {
  Urls urls;
  for (const std::string& text : comma_separated(text_of(flag, otherwise))) {
    auto url = parse_url(flag, text);
    if (!url) return fail(url.error());
    if (std::ranges::find(urls, *url) == urls.end()) urls.push_back(std::move(*url));
  }
  if (urls.empty() && find(flag) != nullptr) return wrong_value(flag, "URLs, separated by commas");
  return urls;
}

/// A member has one address of each kind: `preferred` if it is among the URLs or there are none, else the first with its scheme.
Result<EtcdTranslation::Url> EtcdTranslation::choose_advertised(std::string_view flag, const Urls& urls, const Url& preferred) {
  if (urls.empty()) return preferred;
  auto chosen = std::ranges::find(urls, preferred);
  if (chosen == urls.end()) chosen = std::ranges::find(urls, preferred.tls, &Url::tls);
  if (chosen == urls.end())
    return refusal(flag, preferred.tls ? "has no https URL, but the member listens with TLS"
                                       : "has no http URL, but the member listens without TLS");
  if (urls.size() > 1)
    warnings_.push_back(find(flag)->origin + ": a member advertises one URL; using the one with " + chosen->address);
  return *chosen;
}

void EtcdTranslation::ignore_tls(std::initializer_list<std::string_view> flags, std::string_view reason) {
  for (const std::string_view flag : flags) {
    if (text_of(flag) != "false") ignore(flag, reason);
    given_.erase(std::string(flag));
  }
}

Result<void> EtcdTranslation::translate_client_urls() {
  auto listen = urls_of("listen-client-urls", "http://localhost:2379");
  if (!listen) return fail(listen.error());
  const auto http_only = urls_of("listen-client-http-urls");
  if (!http_only) return fail(http_only.error());
  if (!http_only->empty()) {
    // With its JSON gateway etcd serves the whole API on these URLs too; without it, they give no access to keys.
    if (text_of("enable-grpc-gateway", "true") != "true")
      return refusal("listen-client-http-urls", "conclave would serve its whole API there; use --listen-metrics-urls");
    warnings_.push_back(find("listen-client-http-urls")->origin + ": conclave serves both gRPC and HTTP on every client URL");
    listen->insert(listen->end(), http_only->begin(), http_only->end());
  }
  std::ranges::stable_sort(*listen, {}, [](const Url& url) { return std::pair(!url.tls, !url.unix_url.empty()); });
  const Url& first = listen->front();
  for (const Url& url : *listen) {
    if (!url.address.ends_with(":0") && std::ranges::count(*listen, url.address, &Url::address) > 1)
      return refusal("listen-client-urls", url.address + " is listed twice; one port serves either http or https");
    (url.tls == first.tls ? http_ : plain_http_).push_back(url.address);
  }
  given_["listen-http"] = first.unix_url.empty() ? first.address : "127.0.0.1:0";  // adjust() sets the whole list
  advertised_url_ = first.unix_url;
  if (auto secured = translate_client_tls(*listen); !secured) return secured;

  const auto urls = urls_of("advertise-client-urls", find("listen-client-urls") == nullptr ? "http://localhost:2379" : "");
  if (!urls) return fail(urls.error());
  if (urls->empty() && is_wildcard_address(first.address))
    return refusal("advertise-client-urls", "is required, because " + first.address + " is a wildcard address");
  if (urls->empty()) return {};
  const bool tls = first.tls && (plain_http_.empty() || std::ranges::any_of(*urls, &Url::tls));
  const auto advertised = choose_advertised("advertise-client-urls", *urls, {{}, tls});
  if (!advertised) return fail(advertised.error());
  const bool is_tcp = advertised->unix_url.empty();
  const bool is_ordinary = is_tcp && tls == first.tls && !advertised->address.ends_with(":0");
  given_["advertise-http"] = is_ordinary ? advertised->address : "localhost:2379";  // adjust() sets any other
  advertised_url_ = is_tcp && !is_ordinary ? (tls ? "https://" : "http://") + advertised->address : advertised->unix_url;
  return {};
}

Result<void> EtcdTranslation::translate_client_tls(const Urls& listen) {
  const bool has_plain = !listen.back().tls;
  const std::vector<std::string> hosts = comma_separated(text_of("host-whitelist", "*"));
  if (has_plain && !hosts.empty() && std::ranges::find(hosts, "*") == hosts.end()) return refusal("host-whitelist");
  ignore("host-whitelist", "conclave checks the Host header only for browsers");
  const bool has_certificate = given_.contains("cert-file");
  if (!listen.front().tls) {
    if (has_certificate && given_.contains("listen-client") && !given_["listen-client"].starts_with("127."))
      return refusal("cert-file", "no client URL is https, so --listen-client would have no TLS either; add an https URL");
    ignore_tls({"cert-file", "key-file", "trusted-ca-file", "client-cert-auth", "client-crl-file", "client-cert-allowed-hostname",
                "auto-tls"},
               "no client URL is https, so clients connect without TLS, as with etcd");
    return {};
  }
  if (!has_certificate && text_of("auto-tls") != "true") return refusal("cert-file", "is required, because a client URL is https");
  if (has_certificate) ignore_tls({"auto-tls"}, "--cert-file is set");
  if (!has_certificate) client_self_signed_for_ = use_self_signed("client", listen);
  const bool verifies = given_.contains("trusted-ca-file") || text_of("client-cert-auth") == "true";
  if (verifies) given_["client-cert-auth"] = "true";
  for (const std::string& address : plain_http_)
    warnings_.push_back((address.starts_with(http::unix_prefix) ? "" : "http://") + address +
                        " is served without TLS or client certificates, as with etcd");
  return {};
}

Result<void> EtcdTranslation::translate_metrics_urls() {
  const auto urls = urls_of("listen-metrics-urls");
  if (!urls) return fail(urls.error());
  std::vector<std::string> addresses;
  for (const Url& url : *urls) {
    if (url.tls) return refusal("listen-metrics-urls", "https is not supported; every https client URL serves the same pages");
    addresses.push_back(url.address);
  }
  if (!addresses.empty()) given_["listen-metrics"] = absl::StrJoin(addresses, ",");
  return {};
}

Result<void> EtcdTranslation::translate_peer_urls() {
  constexpr std::string_view advertise_flag = "initial-advertise-peer-urls";
  const auto listen = urls_of("listen-peer-urls", "http://localhost:2380");
  if (!listen) return fail(listen.error());
  const Url& first = listen->front();
  std::vector<std::string> addresses;
  for (const Url& url : *listen) {
    if (url.tls != first.tls) return refusal("listen-peer-urls", "mixes http and https; members use TLS on all URLs or on none");
    addresses.push_back(url.address);
  }
  given_["listen-peer"] = absl::StrJoin(addresses, ",");
  if (auto secured = translate_peer_tls(*listen); !secured) return secured;

  auto members = initial_members(first.tls);
  if (!members) return fail(members.error());
  const auto urls = urls_of(advertise_flag);
  if (!urls) return fail(urls.error());
  if (std::ranges::count(*urls, !first.tls, &Url::tls) != 0)
    return refusal(advertise_flag, "every URL must have the scheme of --listen-peer-urls");
  Url preferred = first;
  if (find("listen-peer-urls") == nullptr || is_wildcard_address(first.address))
    preferred.address = "localhost" + first.address.substr(first.address.rfind(':'));
  if (const auto listed = members->find(text_of("name", "default")); listed != members->end()) preferred = listed->second;
  const auto advertised = choose_advertised(advertise_flag, *urls, preferred);
  if (!advertised) return fail(advertised.error());
  // conclaved's own ways to start have their own defaults and errors, and so has port 0.
  const bool starts_own_way = given_.contains("members") || given_.contains("join");
  if (!urls->empty() || (!starts_own_way && !advertised->address.ends_with(":0"))) given_["advertise-peer"] = advertised->address;
  return translate_cluster(std::move(*members));
}

/// The files are where etcd has them, for the clients that are pointed at them.
std::vector<std::string> EtcdTranslation::use_self_signed(const std::string& side, const Urls& listen) {
  const std::string directory = given_["data-dir"] + "/fixtures/" + side;
  given_[side == "peer" ? "peer-cert-file" : "cert-file"] = directory + "/cert.pem";
  given_[side == "peer" ? "peer-key-file" : "key-file"] = directory + "/key.pem";
  std::vector<std::string> hosts(1, "localhost");
  for (const Url& url : listen)
    if (const auto address = parse_address(url.address, true)) hosts.push_back(address->host);
  return hosts;
}

Result<void> EtcdTranslation::translate_peer_tls(const Urls& listen) {
  if (!listen.front().tls) {
    ignore_tls(
        {"peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-client-cert-auth", "peer-crl-file",
         "peer-cert-allowed-cn", "peer-cert-allowed-hostname", "peer-auto-tls", "peer-client-cert-file", "peer-client-key-file"},
        "no peer URL is https, so members connect without TLS, as with etcd");
    return {};
  }
  const bool has_certificate = given_.contains("peer-cert-file");
  if (!has_certificate && text_of("peer-auto-tls") == "true") {
    ignore_tls({"peer-trusted-ca-file", "peer-client-cert-auth", "peer-crl-file", "peer-cert-allowed-cn",
                "peer-cert-allowed-hostname", "peer-client-cert-file", "peer-client-key-file"},
               "with --peer-auto-tls members do not verify each other, as with etcd");
    peer_self_signed_for_ = use_self_signed("peer", listen);
    given_["peer-trusted-ca-file"] = given_["peer-cert-file"];  // conclaved's own options demand one; adjust() drops it
    return {};
  }
  if ((find("peer-client-cert-file") == nullptr) != (find("peer-client-key-file") == nullptr))
    return refusal("peer-client-cert-file", "must be set together with --peer-client-key-file");
  if (!has_certificate) return refusal("peer-cert-file", "is required, because the peer URLs are https");
  ignore_tls({"peer-auto-tls"}, "--peer-cert-file is set");
  if (text_of("peer-client-cert-auth") == "false") ignore("peer-client-cert-auth", "TLS between members is always mutual");
  return {};
}

Result<EtcdTranslation::Members> EtcdTranslation::initial_members(bool tls) {
  constexpr std::string_view flag = "initial-cluster";
  Members members;
  for (const std::string& entry : comma_separated(text_of(flag))) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string::npos) return refusal(flag, "'" + entry + "' is invalid; expected NAME=URL");
    const auto url = parse_url(flag, entry.substr(equals + 1));
    if (!url) return fail(url.error());
    if (url->tls != tls) return refusal(flag, "'" + entry + "' must have the scheme of --listen-peer-urls");
    const std::string name(absl::StripAsciiWhitespace(entry.substr(0, equals)));
    // `etcdctl member add` prints other members that have not started yet without a name.
    if (name.empty() && text_of("initial-cluster-state") == "existing") continue;
    const auto [known, is_new] = members.emplace(name, *url);
    if (is_new || known->second == *url) continue;
    known->second = std::min(known->second, *url);  // every member must choose the same one, whatever the order of its list
    warnings_.push_back(find(flag)->origin + ": a member has one peer URL; using " + known->second.address + " for " + name);
  }
  if (members.empty() && find(flag) != nullptr) return wrong_value(flag, "NAME=URL entries, separated by commas");
  return members;
}

Result<void> EtcdTranslation::translate_cluster(Members members) {
  const std::string token = text_of("initial-cluster-token", "etcd-cluster");
  given_.try_emplace("cluster-token", is_name(token) ? token : "etcd-" + std::to_string(NameHash().add(token).value()));
  const std::string state = text_of("initial-cluster-state", "new");
  if (state != "new" && state != "existing") return wrong_value("initial-cluster-state", "new or existing");
  if (given_.contains("members") || given_.contains("join")) {
    for (const std::string_view flag : {"initial-cluster", "initial-cluster-state"}) ignore(flag, "--members or --join is set");
    return {};
  }
  const std::string name = text_of("name", "default");
  const bool restores = given_.contains("restore-from");
  if (state == "existing") {
    if (restores) return refusal("initial-cluster-state", "--restore-from makes a new cluster; use 'new', or set --members");
    members.erase(name);
    if (members.empty() && is_first_start(given_["data-dir"]))
      return refusal("initial-cluster-state", "'existing' requires the other members in --initial-cluster, or a data directory");
    cluster_exists_ = !members.empty();
    if (cluster_exists_) given_["join"] = "true";
  }
  if (members.empty() && restores && given_.contains("advertise-peer")) members[name] = {given_["advertise-peer"]};
  std::vector<std::string> entries;
  for (const auto& [member, url] : members) entries.push_back(member + "=" + url.address);
  // Like etcd, --initial-cluster starts with a majority. Only --members can begin with a backup.
  if (!entries.empty()) given_[restores ? "members" : "initial-cluster"] = absl::StrJoin(entries, ",");
  return {};
}

}  // namespace conclave::options
