#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "conclave/base/ids.hpp"
#include "conclave/base/member_list.hpp"
#include "conclave/base/time.hpp"
#include "conclave/base/tls_rules.hpp"
#include "conclave/engine/request_limits.hpp"
#include "conclave/protocol/limits.hpp"

namespace conclave::net {
class ClientMemory;
}

namespace conclave::transport {

/// Files of one side of TLS, PEM. Empty: without TLS.
struct TlsFiles {
  std::string cert_file;
  std::string key_file;
  std::string trusted_ca_file;  ///< empty: the other side is not verified
  TlsRules rules{};
  std::string client_cert_file{};  ///< what a member presents when it connects; empty: `cert_file`
  std::string client_key_file{};
  [[nodiscard]] bool enabled() const { return !cert_file.empty(); }
  [[nodiscard]] TlsFiles for_connecting() const {
    return client_cert_file.empty() ? *this : TlsFiles{client_cert_file, client_key_file, trusted_ca_file, rules};
  }
};

/// Every bound of the transport.
struct Limits {
  std::size_t connections_max = 10'000;                                   ///< of clients; one more is told so and closed
  /// Further connections of clients, which end after `reserve_time`. Half of them are kept for conclavectl.
  std::size_t reserve_max = 0;
  std::size_t peer_connections_max = 256;                                 ///< accepted from members and strangers together
  std::size_t requests_in_flight_max = protocol::requests_in_flight_max;  ///< of one connection; beyond: refused as overloaded
  std::size_t queued_bytes_pause = 4 << 20;      ///< waiting for a slow client: only its renewals are served meanwhile
  std::size_t queued_bytes_max = 64 << 20;       ///< waiting for a slow client: it is closed
  std::size_t peer_queue_bytes_max = 64 << 20;   ///< waiting for a peer: frames are dropped
  std::size_t bulk_queue_bytes_max = 8 << 20;    ///< the same for snapshot chunks
  std::size_t read_bytes_per_pass = 256 * 1024;  ///< from one connection before others have their turn
  std::size_t write_bytes_per_pass = 1 << 20;

  Duration handshake_deadline = seconds(5);    ///< of a peer: from accept or connect until TLS and hellos are done
  Duration client_handshake_deadline = seconds(15);
  Duration reserve_time = seconds(20);
  Duration client_ping_interval = seconds(5);  ///< of silence before a ping
  Duration client_silence_max = seconds(20);   ///< then it is closed as half-open
  Duration peer_ping_interval = seconds(1);
  Duration peer_silence_max = seconds(5);
  Duration write_stall_max = seconds(30);     ///< without a byte accepted by the other side
  Duration reconnect_min = milliseconds(20);  ///< doubles up to reconnect_max, with jitter
  Duration reconnect_max = seconds(1);
  Duration bulk_idle_max = seconds(30);  ///< then the connection for snapshot chunks is closed
};

struct Config {
  MemberId self;
  MemberId id_of_name;  ///< what probes call this member, since they know only its name
  Incarnation incarnation;
  ClusterId cluster;
  std::uint64_t token_hash = 0;
  std::string name;
  std::string address;  ///< HOST:PORT where other members reach it
  /// The membership had this member in it by that index of the log, as it was told when it joined; zero: it was told nothing. Until
  /// the log says more, others learn from it that they are to let it in, or that it was removed since.
  Index let_in_at;
  std::vector<ListedMember> listed;  ///< --members: where to look for a peer that is not at its recorded address
  std::string listen_client;  ///< HOST:PORT; port 0: the system chooses; empty: clients come only through adopt_client()
  std::string listen_peer;
  std::vector<std::string> more_listen_peer;  ///< further addresses for members
  std::vector<std::string> client_addresses;  ///< HOST:PORT as advertised; a renewed certificate must stay valid for them
  TlsFiles client_tls;
  bool client_cert_auth = false;  ///< refuse clients without a certificate that client_tls.trusted_ca_file vouches for
  TlsFiles peer_tls;              ///< mutual
  Limits limits;
  net::ClientMemory* memory = nullptr;  ///< limits clients further, and outlives the transport; may be null
  engine::RequestLimits requests;  ///< unless the cluster settings have others
  std::uint64_t seed = 1;          ///< of the jitter
  Duration election_timeout{};     ///< only told to clients
};

}  // namespace conclave::transport
