/* ThreadSanitizer holds a signal back until its thread leaves a futex wait, which SA_RESTART prevents. With this file linked into a
 * program, SIGURG ends such a wait. */
#ifndef __cplusplus
#define _POSIX_C_SOURCE 200809L
#endif
#include <signal.h>

static void on_interruption(int number) { (void)number; }

__attribute__((constructor)) static void handle_interruptions(void) {
  static struct sigaction action;
  action.sa_handler = on_interruption;
  sigaction(SIGURG, &action, 0);
}
