#include "dns_packet.hpp"

#include <algorithm>

#include "dns_wire.hpp"

namespace conclave::discovery {
namespace {

constexpr std::uint8_t edns_bad_version = 1;  // the upper bits of the code 16

/// A reply with only a header, for a packet that ldns cannot parse.
std::string bare_reply(std::string_view packet, ResponseCode code) {
  std::string reply(packet.substr(0, wire::header_bytes));
  const auto flags = static_cast<unsigned char>(reply[2]);
  reply[2] = static_cast<char>((flags & 0x79U) | 0x80U);  // set QR; keep the opcode and RD
  reply[3] = static_cast<char>(code);
  std::fill(reply.begin() + 4, reply.end(), '\0');
  return reply;
}

/// Appends a field to the record. Returns false if the field is null.
bool push(ldns_rr* record, ldns_rdf* field) { return field != nullptr && ldns_rr_push_rdf(record, field); }

struct PushData {
  ldns_rr* record;
  RecordType type;
  std::uint32_t negative_ttl;

  bool operator()(const std::string& address) const {
    const auto kind = type == RecordType::a ? LDNS_RDF_TYPE_A : LDNS_RDF_TYPE_AAAA;
    return push(record, ldns_rdf_new_frm_data(kind, address.size(), address.data()));
  }
  bool operator()(const std::vector<std::string>& words) const {
    if (type != RecordType::txt) return push(record, wire::name_from(words));
    for (const std::string& word : words) {
      const std::string text = static_cast<char>(word.size()) + word;
      if (!push(record, ldns_rdf_new_frm_data(LDNS_RDF_TYPE_STR, text.size(), text.data()))) return false;
    }
    return true;
  }
  bool operator()(const SrvData& srv) const {
    return push(record, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, 1)) &&
           push(record, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, srv.weight)) &&
           push(record, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, srv.port)) && push(record, wire::name_from(srv.target));
  }
  bool operator()(const SoaData& soa) const {
    bool done = push(record, wire::name_from(soa.server)) && push(record, wire::name_from(soa.contact)) &&
                push(record, ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, soa.serial));
    // Refresh, retry and expire matter only to secondary servers, and this zone has none.
    for (const std::uint32_t period : {3600U, 600U, 86400U, negative_ttl})
      done = done && push(record, ldns_native2rdf_int32(LDNS_RDF_TYPE_PERIOD, period));
    return done;
  }
};

/// Omits a record that cannot be encoded because a name is too long.
void add_record(ldns_pkt* reply, ldns_pkt_section section, const DnsRecord& record, const ldns_rdf* asked, const DnsTtls& ttls) {
  ldns_rdf* const owner = record.owner ? wire::name_from(*record.owner) : ldns_rdf_clone(asked);
  if (owner == nullptr) return;
  ldns_rr* const rr = ldns_rr_new();
  ldns_rr_set_owner(rr, owner);
  ldns_rr_set_type(rr, static_cast<ldns_rr_type>(record.type));
  ldns_rr_set_class(rr, LDNS_RR_CLASS_IN);
  ldns_rr_set_ttl(rr, record.type == RecordType::soa ? ttls.negative : ttls.records);
  if (!std::visit(PushData{rr, record.type, ttls.negative}, record.data) || !ldns_pkt_push_rr(reply, section, rr)) ldns_rr_free(rr);
}

std::string write(const ldns_pkt* query, const DnsAnswer& answer, const DnsTtls& ttls, bool truncated) {
  const wire::Packet reply = wire::reply_to(query, answer.code, answer.authoritative);
  ldns_pkt_set_tc(reply.get(), truncated);
  const ldns_rdf* const asked = ldns_rr_owner(ldns_rr_list_rr(ldns_pkt_question(query), 0));
  for (const DnsRecord& record : answer.answers) add_record(reply.get(), LDNS_SECTION_ANSWER, record, asked, ttls);
  for (const DnsRecord& record : answer.authority) add_record(reply.get(), LDNS_SECTION_AUTHORITY, record, asked, ttls);
  for (const DnsRecord& record : answer.additional) add_record(reply.get(), LDNS_SECTION_ADDITIONAL, record, asked, ttls);
  return wire::bytes_of(reply.get());
}

/// Keeps as many answers as fit into `most` bytes, given the record offsets of the whole reply. An SRV record stays only with the
/// addresses of its target: HAProxy replaces its servers with each partial answer, and would have none until it had resolved them.
void keep_what_fits(DnsAnswer& answer, const std::vector<std::size_t>& offsets, std::size_t most) {
  const auto offset = [&](std::size_t record) { return offsets[std::min(record, offsets.size() - 1)]; };
  const std::size_t first_additional = answer.answers.size() + answer.authority.size();
  std::size_t answers = 0, additional = 0;
  for (; answers < answer.answers.size(); ++answers) {
    std::size_t needed = additional;
    if (const auto* const srv = std::get_if<SrvData>(&answer.answers[answers].data))
      while (needed < answer.additional.size() && answer.additional[needed].owner == srv->target) ++needed;
    if (offset(answers + 1) + offset(first_additional + needed) - offset(first_additional) <= most) {
      additional = needed;
    } else if (answers > 0 || offset(1) > most) {
      break;
    }
  }
  answer.answers.resize(answers);
  answer.authority.clear();
  answer.additional.resize(additional);
}

/// Shrinks a reply that is too large, first by dropping the additional section, and then by dropping answers.
std::string fit(const ldns_pkt* query, DnsAnswer answer, const DnsTtls& ttls, DnsTransport transport) {
  const std::size_t most = wire::bytes_max(query, transport);
  std::string reply = write(query, answer, ttls, false);
  if (reply.size() <= most) return reply;
  const std::vector<std::size_t> offsets = wire::record_offsets(reply);
  const std::size_t room = most - wire::opt_bytes(query), required = answer.answers.size() + answer.authority.size();
  if (required < offsets.size() && offsets[required] <= room) {
    answer.additional.clear();
    reply = write(query, answer, ttls, false);
    if (reply.size() <= most) return reply;
  }
  keep_what_fits(answer, offsets, room);
  // Any random sample of the addresses is a whole answer. HAProxy, which uses EDNS, discards addresses that come with TC and does
  // not retry over TCP. Clients without EDNS get TC, so that they can fetch more than 512 bytes hold.
  const RecordType type = answer.answers.empty() ? RecordType::soa : answer.answers.front().type;
  const bool is_sample = ldns_pkt_edns(query) && (type == RecordType::a || type == RecordType::aaaa);
  reply = write(query, answer, ttls, answer.answers.empty() || (transport == DnsTransport::udp && !is_sample));
  // The sizes are wrong if a record could not be encoded.
  return reply.size() <= most ? reply : write(query, {answer.code, answer.authoritative, {}, {}, {}}, ttls, true);
}

}  // namespace

std::string dns_reply(std::string_view packet, DnsTransport transport, const DnsTtls& ttls, const Resolve& resolve) {
  const bool is_query = packet.size() >= wire::header_bytes && (static_cast<unsigned char>(packet[2]) & 0x80U) == 0;
  if (!is_query) return {};  // answering a reply could make two servers loop forever
  if ((static_cast<unsigned char>(packet[2]) & 0x78U) != 0) return bare_reply(packet, ResponseCode::not_implemented);
  const wire::Packet query = wire::read(packet);
  if (!query || ldns_pkt_qdcount(query.get()) != 1) return bare_reply(packet, ResponseCode::malformed);
  if (ldns_pkt_edns(query.get()) && ldns_pkt_edns_version(query.get()) != 0) {
    const wire::Packet reply = wire::reply_to(query.get(), ResponseCode::ok, false);
    ldns_pkt_set_edns_extended_rcode(reply.get(), edns_bad_version);
    return wire::bytes_of(reply.get());
  }
  const ldns_rr* const question = ldns_rr_list_rr(ldns_pkt_question(query.get()), 0);
  if (!wire::is_answered(question)) return wire::bytes_of(wire::reply_to(query.get(), ResponseCode::refused, false).get());
  if (transport == DnsTransport::udp_truncated) {
    const wire::Packet reply = wire::reply_to(query.get(), ResponseCode::ok, false);
    ldns_pkt_set_tc(reply.get(), true);
    return wire::bytes_of(reply.get());
  }
  const auto type = static_cast<std::uint16_t>(ldns_rr_get_type(question));
  return fit(query.get(), resolve(wire::labels_of(ldns_rr_owner(question)), type), ttls, transport);
}

}  // namespace conclave::discovery
