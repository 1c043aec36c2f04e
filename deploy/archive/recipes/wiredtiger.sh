# shellcheck shell=bash
# WiredTiger 3.2.1 lacks memory barriers that arm64 needs, and on x86-64 it counts for up to a second in each new process. This recipe
# mends both. docs/internals/arm64.md explains which threads depend on the barriers. The numbers are those of WiredTiger's bug tracker.

# edit FILE LINES PATTERN REPLACEMENT: no test would show a missing barrier, so a source that differs from the reviewed one is refused.
edit() {
  local found
  found=$(grep -cE "$3" "$1" || true)
  if [ "$found" != "$2" ]; then
    echo "cannot patch WiredTiger: $found lines of $1 match '$3' instead of $2; review this version of WiredTiger and update the recipe" >&2
    exit 1
  fi
  sed -i -E "s/$3/$4/" "$1"
}
acquire='\1__atomic_load_n(\&(\2), __ATOMIC_ACQUIRE)'

# WT-10461 and WT-10584: a thread that has seen a new key on one level of a skip list must also see it on the levels below.
edit src/btree/row_srch.c 2 '( = )(\*insp|ins->next\[i\])' "$acquire"
edit src/include/serial.i 2 '(old_ins = )(\*ins_stack\[i\])' "$acquire"
edit src/btree/bt_curprev.c 1 'if \(ins->next\[i\] != current\)' 'WT_INSERT *successor = ins->next[i]; if (successor != current)'
edit src/btree/bt_curprev.c 1 ' ins = ins->next\[i\]' ' ins = successor'
edit src/btree/bt_curprev.c 3 '( = )(cbt->ins_head->head\[i\]|ins->next\[i\])' "$acquire"
# WT-11894: a thread must have finished with a page before it lets the eviction threads free the page.
edit src/support/hazard.c 3 'hp->ref = NULL' '__atomic_store_n(\&hp->ref, NULL, __ATOMIC_RELEASE)'
# WT-11280 and WT-12166: the same holds for memory that a generation protects, and the write barrier must also order reads.
edit src/support/generation.c 1 '(oldest = )(conn->generations\[which\])' "$acquire"
edit src/include/gcc.h 1 '"dsb st"' '"dmb ish"'

# The count calibrates the processor's tick counter. Without it WiredTiger times its intervals with the wall clock, as it does on arm64.
# Its eviction gets more aggressive by such an interval, and would wait for a wall clock that was set back, so it gets the monotonic one.
edit src/support/global.c 1 '^#if defined\(__i386\) \|\| defined\(__amd64\)$' '#if 0'
edit src/include/misc.i 1 '__wt_epoch\(session, &tsp\);' '(void)session; (void)clock_gettime(CLOCK_MONOTONIC, \&tsp);'

# A cross build cannot run two probes and would assume the worst. WiredTiger's timed waits would then follow the wall clock.
./configure --host="$HOST" --disable-shared --with-pic --disable-dependency-tracking \
  ax_cv_func_posix_memalign_works=yes wt_cv_pthread_cond_monotonic=yes wt_pthread_cond_monotonic=yes
grep '^#define HAVE_PTHREAD_COND_MONOTONIC 1' wiredtiger_config.h
# Debian's patches touch the sources of the Makefile, but nothing in them concerns the static library.
make -j "$JOBS" --old-file=Makefile libwiredtiger.la
cp .libs/libwiredtiger.a "$PREFIX/lib"
install -D -m 644 wiredtiger.h "$PREFIX/include/wiredtiger.h"
# The slow tests load this in the place of Debian's library, also into the programs of old releases.
mkdir "$PREFIX/shared"
# shellcheck disable=SC2086  # a list of words
"$CC" $LDFLAGS -shared -pthread -Wl,-soname,libwiredtiger.so.0,--no-undefined -o "$PREFIX/shared/libwiredtiger.so.0" \
  -Wl,--whole-archive .libs/libwiredtiger.a -Wl,--no-whole-archive
