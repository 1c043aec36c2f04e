#include "datagrams.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "conclave/base/assert.hpp"

namespace conclave::discovery {
namespace {

/// Turns the control message of a received packet into that of its reply. It keeps the address, and leaves the interface to the
/// routing table, except for a link-local address, which exists on one interface only.
void reverse_control(msghdr& received) {
  cmsghdr* const message = CMSG_FIRSTHDR(&received);
  if (message == nullptr) return;
  if (message->cmsg_level == IPPROTO_IP) {
    in_pktinfo info{};
    std::memcpy(&info, CMSG_DATA(message), sizeof(info));
    info.ipi_ifindex = 0;
    std::memcpy(CMSG_DATA(message), &info, sizeof(info));
    return;
  }
  in6_pktinfo info{};
  std::memcpy(&info, CMSG_DATA(message), sizeof(info));
  if (IN6_IS_ADDR_MULTICAST(&info.ipi6_addr)) info.ipi6_addr = in6addr_any;
  if (!IN6_IS_ADDR_LINKLOCAL(&info.ipi6_addr)) info.ipi6_ifindex = 0;
  std::memcpy(CMSG_DATA(message), &info, sizeof(info));
}

void address_to(Datagrams::Route& route, msghdr& header) {
  header.msg_name = route.client.data();
  header.msg_namelen = static_cast<socklen_t>(route.client.size());
  header.msg_control = route.control_bytes == 0 ? nullptr : route.control.data();
  header.msg_controllen = route.control_bytes;
}

}  // namespace

std::error_code Datagrams::report_destinations(int descriptor, bool is_v6) {
  // On a dual-stack socket, the IPv6 option also covers IPv4 packets, with mapped addresses.
  const int on = 1;
  if (setsockopt(descriptor, is_v6 ? int{IPPROTO_IPV6} : int{IPPROTO_IP}, is_v6 ? IPV6_RECVPKTINFO : IP_PKTINFO, &on, sizeof(on)) ==
      0)
    return {};
  return {errno, std::system_category()};
}

Datagrams::Datagrams(int descriptor) : descriptor_(descriptor) {
  for (std::size_t i = 0; i < batch_size; ++i) {
    packet_buffers_[i] = {packets_[i].data(), packet_bytes_max};
    received_[i].msg_hdr.msg_iov = &packet_buffers_[i];
    received_[i].msg_hdr.msg_iovlen = 1;
    received_[i].msg_hdr.msg_name = routes_[i].client.data();
    received_[i].msg_hdr.msg_control = routes_[i].control.data();
    replied_[i].msg_hdr.msg_iov = &reply_buffers_[i];
    replied_[i].msg_hdr.msg_iovlen = 1;
  }
}

std::size_t Datagrams::receive() {
  for (mmsghdr& one : received_) {
    one.msg_hdr.msg_namelen = sizeof(sockaddr_in6);
    one.msg_hdr.msg_controllen = sizeof(Route::control);
  }
  // An error means that no packet is waiting, or that an earlier reply was undeliverable.
  const auto count =
      static_cast<std::size_t>(std::max(recvmmsg(descriptor_, received_.data(), batch_size, MSG_DONTWAIT, nullptr), 0));
  for (std::size_t i = 0; i < count; ++i) {
    routes_[i].control_bytes = received_[i].msg_hdr.msg_controllen;
    reverse_control(received_[i].msg_hdr);
  }
  return count;
}

void Datagrams::reply(std::size_t number, std::string_view text) {
  CONCLAVE_ASSERT(text.size() >= 2 && text.size() <= reply_bytes_max);
  CONCLAVE_ASSERT(reply_count_ < batch_size);
  std::array<char, reply_bytes_max>& bytes = replies_[reply_count_];
  std::copy_n(packets_[number].data(), 2, bytes.data());
  std::copy(text.begin() + 2, text.end(), bytes.begin() + 2);
  reply_buffers_[reply_count_] = {bytes.data(), text.size()};
  address_to(routes_[number], replied_[reply_count_].msg_hdr);
  ++reply_count_;
}

void Datagrams::send() {
  for (std::size_t sent = 0; sent < reply_count_;) {
    const int count = sendmmsg(descriptor_, replied_.data() + sent, static_cast<unsigned int>(reply_count_ - sent), MSG_DONTWAIT);
    if (count < 0 && errno == EINTR) continue;
    sent += static_cast<std::size_t>(std::max(count, 1));
  }
  reply_count_ = 0;
}

void Datagrams::send(Route route, std::string text) const {
  iovec buffer{text.data(), text.size()};
  msghdr header{};
  header.msg_iov = &buffer;
  header.msg_iovlen = 1;
  address_to(route, header);
  (void)sendmsg(descriptor_, &header, MSG_DONTWAIT);  // UDP allows a reply to be lost
}

}  // namespace conclave::discovery
