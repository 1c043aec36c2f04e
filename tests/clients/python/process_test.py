#!/usr/bin/env python3
"""A forked child and the interpreter's exit neither hang nor crash, and only the process that holds something gives it back."""
import signal
import textwrap

from harness import main
from scenario import Scenario

# The TTL is longer than any wait of the test, so a key that disappears was deleted by the client.
# A stall of the machine looks like an outage, which is not logged here.
IMPORTS = """
import asyncio, contextlib, gc, logging, multiprocessing, os, sys, threading, time
import conclave, conclave.aio
TTL = 600
logging.getLogger("conclave").addFilter(lambda record: "no member is reachable" not in record.getMessage())
"""
HOLD = """
client = conclave.Client()
client.queue("jobs").push("job")
held = [client.lock("lock", ttl=TTL).acquire(), client.election("election", ttl=TTL).campaign().acquire(), client.queue("jobs", ttl=TTL).take()]
registration = client.register("web", ttl=TTL)
registration.ready()
lease = client.lease(TTL)
client.put("/conclave/leased", "", lease=lease)
watch = client.watch("busy")
"""
DAEMONS = """
def repeat(call):
    with contextlib.suppress(conclave.ClosedError, conclave.UnknownOutcomeError):
        while True:
            call()

for call in (lambda: client.lock("lock", ttl=TTL).acquire(), lambda: client.queue("empty", ttl=TTL).take(), lambda: list(watch),
             lambda: held[0].lost.wait(), lambda: client.put("busy", "x"), lambda: client.get("busy")):
    threading.Thread(target=repeat, args=[call], daemon=True).start()
while not client.lock("lock").line().waiters:
    time.sleep(0.01)
"""
FORK = """
def in_child(work):
    pid = os.fork()
    if pid == 0:
        work()
        sys.exit(0)
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0

def refused(call):
    try:
        call()
    except conclave.ClosedError as error:
        assert "fork" in str(error), error
    else:
        raise AssertionError("the child used its parent's object")

def use_own_client(number=0):
    with conclave.Client() as own, own.lock("child", ttl=TTL):
        return own.counter("children").add()
"""


class Process(Scenario):
    def script(self, *parts):
        ignore_fork_warning = "ignore:This process:DeprecationWarning"  # Python 3.12 and later warn of any fork with threads
        return self.python("script", "-W", ignore_fork_warning, "-c", IMPORTS + "".join(map(textwrap.dedent, parts)))

    def assert_everything_was_given_back(self):
        self.assertEqual([key for key in self.stored("/conclave/") if "/jobs//item/" not in key and "/jobs//ready/" not in key
                          and not key.startswith("/conclave/counter/")], [])
        self.assertEqual([record.get("attempts", 0) for record in self.item_records("jobs", "ready")], [0])

    def test_exit_gives_back_what_is_held(self):
        self.assertEqual(self.await_exit(self.script(HOLD)), "")
        self.assert_everything_was_given_back()

    def test_exit_with_daemon_threads_that_wait_and_call(self):
        for _ in range(3):
            self.assertEqual(self.await_exit(self.script(HOLD, DAEMONS, "sys.exit(5)"), 5), "")
            self.assert_everything_was_given_back()
            self.cluster.ctl("queue", "purge", "jobs")

    def test_ctrl_c_ends_a_wait_and_the_program(self):
        script = self.script("import signal; signal.signal(signal.SIGINT, signal.default_int_handler)", HOLD, 'client.lock("lock", ttl=TTL).acquire()')
        self.await_keys("/conclave/lock/lock//", 2)
        self.assertEqual(script.stop(signal.SIGINT), -signal.SIGINT)
        self.assertEqual(script.output().splitlines()[-1], "KeyboardInterrupt")
        self.assert_everything_was_given_back()

    def test_exit_with_an_asyncio_client_whose_loop_is_closed(self):
        script = self.script("""
            async def hold():
                client = conclave.aio.Client()
                await client.queue("jobs").push("job")
                held = [await client.lock("lock", ttl=TTL).acquire(), await client.queue("jobs", ttl=TTL).take(), await client.watch("busy")]
                waiter = asyncio.create_task(client.lock("lock", ttl=TTL).acquire())
                while not (await client.lock("lock").line()).waiters:
                    await asyncio.sleep(0.01)
                return client, held, waiter

            kept = asyncio.run(hold())
            """)
        self.assertEqual(self.await_exit(script), "")
        self.assert_everything_was_given_back()

    def test_a_thread_that_outlives_the_main_thread_keeps_its_client(self):
        script = self.script(HOLD, """
            def finish():
                threading.main_thread().join()
                client.put("last", "words", guard=held)

            threading.Thread(target=finish).start()
            """)
        self.assertEqual(self.await_exit(script), "")
        self.assertEqual(self.stored("last"), {"last": "words"})
        self.assert_everything_was_given_back()

    def test_exit_while_no_member_responds(self):
        script = self.script(HOLD, DAEMONS, f"""
            print("holding")
            while not os.path.exists({str(self.folder / "exit")!r}):
                time.sleep(0.01)
            """)
        self.await_output(script, "holding")
        self.cluster[0].pause()
        (self.folder / "exit").touch()
        self.assertNotIn("Traceback", self.await_exit(script))

    def test_children_of_a_busy_parent_open_their_own_clients(self):
        script = self.script(HOLD, DAEMONS, FORK, """
            def child():
                for call in (held[0].release, lease.revoke, lambda: watch.next(60), held[2].acknowledge):
                    refused(call)
                assert not held[0].is_held
                use_own_client()

            for _ in range(10):
                in_child(child)
            in_child(client.close)
            in_child(lambda: (held.clear(), gc.collect()))
            with multiprocessing.get_context("fork").Pool(2) as pool:
                assert sorted(pool.map(use_own_client, range(4))) == [11, 12, 13, 14]
            client.put("parent", "holds", guard=held)
            assert client.get("/conclave/leased") and client.count(conclave.prefix("/conclave/service/")) == 1
            """)
        self.assertEqual(self.await_exit(script), "")
        self.assert_everything_was_given_back()

    def test_a_client_and_its_recipes_connect_anew_in_a_child(self):
        script = self.script(HOLD, FORK, """
            slots, both = client.semaphore("slots", 3, ttl=TTL), client.multi_lock(["a", "b"], ttl=TTL)
            parents = slots.acquire()

            def child(generations=2):
                assert not client.closed and not parents.is_held and client.cluster.members()
                refused(slots.release)
                own = slots.acquire()
                assert slots.line().holders[-1].owner.endswith(f":{os.getpid()}")
                if generations > 1:
                    in_child(lambda: child(generations - 1))
                with both:
                    client.put("child", "holds", guard=own)
                slots.release()

            def closes_first():
                client.close()
                with contextlib.suppress(conclave.ClosedError):
                    client.get("k")
                assert client.closed

            in_child(child)
            in_child(closes_first)
            client.put("parent", "holds", guard=parents)
            slots.release()
            slots.remove()
            """)
        self.assertEqual(self.await_exit(script), "")
        self.assert_everything_was_given_back()

    def test_a_child_that_leaves_its_parents_blocks_gives_nothing_back(self):
        script = self.script(FORK, """
            with conclave.Client() as client, client.lock("lock", ttl=TTL) as held, client.register("web", ttl=TTL), client.lease(TTL) as lease:
                client.queue("jobs").push("job")
                with client.queue("jobs", ttl=TTL).take() as item:
                    in_child(use_own_client)
                    client.put("parent", "holds", guard=[held, item], lease=lease)
                    assert client.count(conclave.prefix("/conclave/service/")) == 1
                    item.release()
            """)
        self.assertEqual(self.await_exit(script), "")
        self.assert_everything_was_given_back()

    def test_a_child_of_an_asyncio_program_leaves_its_parent_working(self):
        script = self.script(FORK, """
            async def own_loop():
                async with conclave.aio.Client() as own:
                    await own.put("from-child", "hello")

            def child(client):
                assert asyncio.run(client.lock("lock").try_acquire()) is None
                asyncio.run(client.close())
                asyncio.run(own_loop())

            async def parent():
                async with conclave.aio.Client() as client, client.lock("lock", ttl=TTL) as held, client.watch("from-child") as watch:
                    process = multiprocessing.get_context("fork").Process(target=child, args=[client])
                    process.start()
                    process.join()
                    assert process.exitcode == 0
                    assert (await watch.next(60)).value == b"hello"
                    await client.queue("jobs").push("job")
                    await client.put("parent", "holds", guard=held)

            asyncio.run(parent())
            """)
        self.assertEqual(self.await_exit(script), "")
        self.assert_everything_was_given_back()


if __name__ == "__main__":
    main()
