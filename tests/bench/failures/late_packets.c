/* late_packets MILLISECONDS: hands each packet of the tun device "late" back to the kernel after that time. Not every kernel has
 * netem. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { packets_max = 65536, packet_bytes_max = 70000, second_ns = 1000000000 };

struct Packet {
  int64_t due_ns;
  size_t size;
  char* bytes;
};

static struct Packet ring[packets_max];
static size_t received, sent;

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (int64_t)now.tv_sec * second_ns + now.tv_nsec;
}

/* Returns how long the caller may wait before the next call. */
static int64_t send_due(int device) {
  for (; sent != received; ++sent) {
    const struct Packet* packet = &ring[sent % packets_max];
    const int64_t left_ns = packet->due_ns - now_ns();
    if (left_ns > 0) return left_ns;
    if (write(device, packet->bytes, packet->size) < 0) perror("late_packets: write");
    free(packet->bytes);
  }
  return second_ns;
}

/* Drops the packet if there is no room, as a router does. */
static void receive(int device, int64_t delay_ns) {
  static char buffer[packet_bytes_max];
  const ssize_t size = read(device, buffer, sizeof buffer);
  if (size <= 0 || received - sent == packets_max) return;
  char* bytes = malloc(size);
  if (bytes == NULL) return;
  memcpy(bytes, buffer, size);
  ring[received++ % packets_max] = (struct Packet){now_ns() + delay_ns, size, bytes};
}

int main(int argc, char** argv) {
  if (argc != 2) {
    fputs("usage: late_packets MILLISECONDS\n", stderr);
    return 2;
  }
  const int64_t delay_ns = atof(argv[1]) * 1e6;
  /* With offloading, 64 KB of a TCP stream pass as one packet, which saves most of the processor time. */
  struct ifreq request = {.ifr_name = "late", .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
  const int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) != 0 || ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0) {
    perror("late_packets: /dev/net/tun");
    return 1;
  }
  puts("ready");
  fflush(stdout);
  for (;;) {
    const int64_t wait_ns = send_due(device);
    const struct timespec timeout = {wait_ns / second_ns, wait_ns % second_ns};
    struct pollfd readable = {device, POLLIN, 0};
    if (ppoll(&readable, 1, &timeout, NULL) > 0) receive(device, delay_ns);
  }
}
