#include "datagrams.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "conclave/base/assert.hpp"

namespace conclave::discovery {

Datagrams::Datagrams(int descriptor) : descriptor_(descriptor) {
  for (std::size_t i = 0; i < batch_size; ++i) {
    packet_buffers_[i] = {packets_[i].data(), packet_bytes_max};
    received_[i].msg_hdr.msg_iov = &packet_buffers_[i];
    received_[i].msg_hdr.msg_iovlen = 1;
    received_[i].msg_hdr.msg_name = &senders_[i];
    replied_[i].msg_hdr.msg_iov = &reply_buffers_[i];
    replied_[i].msg_hdr.msg_iovlen = 1;
  }
}

std::size_t Datagrams::receive() {
  for (mmsghdr& one : received_) one.msg_hdr.msg_namelen = sizeof(sockaddr_storage);
  const int count = recvmmsg(descriptor_, received_.data(), batch_size, MSG_DONTWAIT, nullptr);
  // An error means that no packet is waiting, or that an earlier reply was undeliverable.
  return static_cast<std::size_t>(std::max(count, 0));
}

asio::ip::udp::endpoint Datagrams::sender(std::size_t number) const {
  asio::ip::udp::endpoint endpoint;
  const std::size_t size = std::min<std::size_t>(received_[number].msg_hdr.msg_namelen, endpoint.capacity());
  std::memcpy(endpoint.data(), &senders_[number], size);
  endpoint.resize(size);
  return endpoint;
}

void Datagrams::reply(std::size_t number, std::string_view text) {
  CONCLAVE_ASSERT(text.size() >= 2 && text.size() <= reply_bytes_max);
  CONCLAVE_ASSERT(reply_count_ < batch_size);
  std::array<char, reply_bytes_max>& bytes = replies_[reply_count_];
  std::copy_n(packets_[number].data(), 2, bytes.data());
  std::copy(text.begin() + 2, text.end(), bytes.begin() + 2);
  reply_buffers_[reply_count_] = {bytes.data(), text.size()};
  msghdr& header = replied_[reply_count_].msg_hdr;
  header.msg_name = &senders_[number];
  header.msg_namelen = received_[number].msg_hdr.msg_namelen;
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

}  // namespace conclave::discovery
