// Delays the flushes of a command. It uses seccomp_unotify(2), which needs no root and, unlike a preloaded library, also sees
// the system calls of Go programs such as etcd. harness/disk.py controls it.
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static const char usage[] =
    "Usage: conclave-slow-disk MICROSECONDS COMMAND...\n"
    "       conclave-slow-disk --control FILE COMMAND...\n\n"
    "Delay every fsync and fdatasync of a command and its children. Other processes are not affected.\n\n"
    "  MICROSECONDS    Delay of each flush, at most one second\n"
    "  --control FILE  Read the delay from FILE, which may be replaced at any time. Its first line is\n"
    "                  'MICROSECONDS TEXT' and applies to paths that contain TEXT. The name of the thread\n"
    "                  of each delayed flush is appended to FILE\n\n"
    "Example: conclave-slow-disk 150 ./dev bench --quick\n"
    "Exit codes: the command's own; 126 the command could not be started; 2 wrong usage.\n";

enum { wrong_usage = 2, not_started = 126, flushes_max = 256, fixed_delay_us_max = 1000000, reread_us = 5000 };

typedef struct {
  long long delay_us;
  char path_part[64];
  FILE* report;  // the control file that has this rule, if there is one
  bool is_new;   // no thread has been appended to that file yet
} Rule;

typedef struct {
  struct seccomp_notif call;
  long long start_us;
  bool is_reported;
} Flush;

static long long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

// Without the file, nothing is delayed.
static Rule read_rule(const char* control) {
  Rule rule = {.report = fopen(control, "r+")};
  char line[128];
  if (rule.report == NULL || fgets(line, sizeof line, rule.report) == NULL) return rule;
  sscanf(line, "%lld %63s", &rule.delay_us, rule.path_part);
  rule.is_new = fgetc(rule.report) == EOF;
  fseek(rule.report, 0, SEEK_END);
  return rule;
}

static bool applies(const Rule* rule, const Flush* flush) {
  if (rule->path_part[0] == '\0') return true;
  char link[64];
  char path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/%u/fd/%d", flush->call.pid, (int)flush->call.data.args[0]);
  return readlink(link, path, sizeof path - 1) > 0 && strstr(path, rule->path_part) != NULL;
}

static void report_thread(const Rule* rule, Flush* flush) {
  if (rule->report == NULL || (flush->is_reported && !rule->is_new)) return;
  char text[64];
  snprintf(text, sizeof text, "/proc/%u/comm", flush->call.pid);
  FILE* name = fopen(text, "r");
  if (name == NULL) return;
  if (fgets(text, sizeof text, name) != NULL) fputs(text, rule->report);
  fclose(name);
  flush->is_reported = true;
}

// Returns the microseconds until the next check.
static long long release_due(int listener, const Rule* rule, Flush* flushes, int* count) {
  long long next_us = reread_us;
  for (int i = *count - 1; i >= 0; --i) {
    const long long left_us = flushes[i].start_us + rule->delay_us - now_us();
    if (left_us > 0 && applies(rule, &flushes[i])) {
      report_thread(rule, &flushes[i]);
      if (left_us < next_us) next_us = left_us;
    } else {
      struct seccomp_notif_resp response = {.id = flushes[i].call.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
      ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);  // fails if the caller was killed
      flushes[i] = flushes[--*count];
    }
  }
  return next_us;
}

// Returns when no process is left that could flush.
static void delay_flushes(int listener, const char* control, long long fixed_delay_us) {
  prctl(PR_SET_TIMERSLACK, 1UL, 0UL, 0UL, 0UL);  // the default of 50 us would distort short delays
  Flush flushes[flushes_max];
  int count = 0;
  for (;;) {
    const Rule rule = control != NULL ? read_rule(control) : (Rule){.delay_us = fixed_delay_us};
    const struct timespec timeout = {0, 1000 * release_due(listener, &rule, flushes, &count)};
    if (rule.report != NULL) fclose(rule.report);
    struct pollfd ready = {listener, count < flushes_max ? POLLIN : 0, 0};
    if (ppoll(&ready, 1, count > 0 ? &timeout : NULL, NULL) < 0 && errno != EINTR) return;
    if (ready.revents & (POLLHUP | POLLNVAL)) return;
    if (ready.revents & POLLIN) {
      flushes[count] = (Flush){.start_us = now_us()};
      if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &flushes[count].call) == 0) ++count;
    }
  }
}

// From now on, each flush of this process and its descendants waits for the holder of the returned descriptor.
static int intercept_flushes(void) {
  struct sock_filter rules[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 2, 0),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 1, 0),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
  };
  const struct sock_fprog program = {sizeof rules / sizeof rules[0], rules};
  if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) err(not_started, "prctl");
  // As on a real disk, only a fatal signal ends the wait. Kernels before 5.19 lack that flag.
  const unsigned flags = SECCOMP_FILTER_FLAG_NEW_LISTENER;
  long listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &program);
  if (listener < 0 && errno == EINVAL) listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
  if (listener < 0 && errno == EBUSY) errx(not_started, "cannot run under another seccomp supervisor, such as this program");
  if (listener < 0) err(not_started, "seccomp");
  return (int)listener;
}

// Sends `descriptor`, or receives one if it is negative. Returns the descriptor, or -1 on failure.
static int pass_descriptor(int socket, int descriptor) {
  char byte = 0;
  struct iovec data = {&byte, 1};
  _Alignas(struct cmsghdr) char space[CMSG_SPACE(sizeof descriptor)] = {0};
  struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = space, .msg_controllen = sizeof space};
  struct cmsghdr* header = CMSG_FIRSTHDR(&message);
  *header = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof descriptor), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
  memcpy(CMSG_DATA(header), &descriptor, sizeof descriptor);
  if ((descriptor < 0 ? recvmsg(socket, &message, 0) : sendmsg(socket, &message, 0)) != 1) return -1;
  memcpy(&descriptor, CMSG_DATA(header), sizeof descriptor);
  return descriptor;
}

// The delayer is an orphan, so that the command keeps this process id and has no child that it does not know.
// Returns the socket on which the delayer expects the listener.
static int start_delayer(const char* control, long long fixed_delay_us) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) err(not_started, "socketpair");
  const pid_t child = fork();
  if (child < 0) err(not_started, "fork");
  if (child > 0) {
    close(ends[0]);
    waitpid(child, NULL, 0);
    return ends[1];
  }
  if (fork() != 0) _exit(0);
  setsid();  // a command that is interrupted at a terminal still flushes
  close(ends[1]);
  const int listener = pass_descriptor(ends[0], -1);
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) close(stream);  // a reader of a pipe waits for all writers
  if (listener >= 0) delay_flushes(listener, control, fixed_delay_us);
  _exit(0);
}

// Returns 0 for an invalid delay.
static long long parse_delay(const char* text) {
  char* end = NULL;
  const long long delay_us = strtoll(text, &end, 10);
  return *end == '\0' && delay_us > 0 && delay_us <= fixed_delay_us_max ? delay_us : 0;
}

int main(int argc, char** argv) {
  if (argc == 2 && strcmp(argv[1], "--help") == 0) return fputs(usage, stdout) < 0;
  const char* control = argc > 3 && strcmp(argv[1], "--control") == 0 ? argv[2] : NULL;
  const long long fixed_delay_us = argc > 2 ? parse_delay(argv[1]) : 0;
  if (control == NULL && fixed_delay_us == 0) {
    fputs(usage, stderr);
    return wrong_usage;
  }
  const int delayer = start_delayer(control, fixed_delay_us);
  if (pass_descriptor(delayer, intercept_flushes()) < 0) err(not_started, "sendmsg");
  char** command = argv + (control != NULL ? 3 : 2);
  execvp(command[0], command);
  err(not_started, "%s", command[0]);
}
