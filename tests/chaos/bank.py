"""Workers in five languages move money between shared accounts through two queues, whose quota a producer keeps full."""
import collections
import itertools
import pathlib
import random
import subprocess
import sys
import threading
from collections.abc import Iterator

from harness import Process
from harness.golang import module_environment
from liveness import Liveness
from world import World

ACCOUNTS = ("ann", "bob", "cyd")
QUEUES = ("debits", "credits")
QUOTA_BYTES = 20_000
WORKERS = pathlib.Path(__file__).with_name("bank_workers")
RETRY_DELAY_SECONDS = 10  # of the worker loops


def check_books(balances: dict[str, int], receipts: dict[tuple[str, str], int], dead_credits: set[str]) -> Iterator[str]:
    """`receipts` has the amount by account and item. A debit and its credit have the same id."""
    for account, balance in balances.items():
        if (booked := sum(amount for (name, _), amount in receipts.items() if name == account)) != balance:
            yield f"{account} has {balance}, but receipts for {booked}"
    by_item = collections.defaultdict(list)
    for (_, item), amount in receipts.items():
        by_item[item].append(amount)
    for item, amounts in by_item.items():
        if item not in dead_credits and (len(amounts) != 2 or sum(amounts) != 0):
            yield f"the transfer {item} was booked as {amounts}"


class Bank:
    def __init__(self, world: World, liveness: Liveness) -> None:
        self.world, self.journal, self._liveness = world, world.journal, liveness
        self._workers: list[Process] = []
        self._pushed: list[str] = []  # the ids of the transfers whose push has succeeded
        self._refusals = 0
        self._closing = threading.Event()
        self._producer = threading.Thread(target=self._produce, daemon=True)

    def bank(self) -> None:
        """The workers start when the quota is full."""
        world, tools = self.world, self.world.programs.tools
        go_worker = world.others.directory / "go-worker"
        subprocess.run(["go", "build", "-o", go_worker, "."], cwd=WORKERS, env=module_environment(tools.parent), check=True)
        for queue in QUEUES:
            world.cluster.ctl("quota", "set", f"/conclave/queue/{queue}//", "--bytes", QUOTA_BYTES)
        self._producer.start()
        if not self._liveness.wait(self._liveness.limit, lambda: self._refusals):
            self.journal.report("broken-test", "test", "the transfers have not filled the quota")
        commands = {"cpp": [tools / "examples/recipes_bank"], "c": [tools / "examples/c_bank"], "go": [go_worker],
                    "js": ["node", WORKERS / "worker.mjs"], "python": [sys.executable, WORKERS / "worker.py"]}
        for (language, command), queue in itertools.product(commands.items(), QUEUES):
            host = world.clients["cpp" if language == "c" else language].host
            wrapped = host.wrap("env", f"CONCLAVE_CONNECTION={world.cluster.application}", *command, queue)
            self._workers.append(world.others.spawn(f"bank-{language}-{queue}", wrapped))

    def close(self) -> None:
        if not self._workers:
            return
        self._closing.set()
        self._producer.join()
        if not self._liveness.wait(2 * self._liveness.limit + RETRY_DELAY_SECONDS, lambda: not self._waiting()):
            return self.journal.report("stuck-item", "cluster", f"no worker books {min(self._waiting(), default='')}")
        for worker in self._workers:
            if not worker.runs():
                self.journal.report("died", worker.name, worker.log()[-500:])
        balances = {key.split("/")[1]: int(row.value) for key, row in self.world.read("accounts/").items()}
        receipts = {(key.split("/")[1], key.split("/")[2]): int(row.value) for key, row in self.world.read("receipts/").items()}
        for text in check_books(balances, receipts, self._ids("credits", "dead")):
            self.journal.report("wrong-history", "bank", text)
        dead = self._ids("debits", "dead")
        for item in set(self._pushed) - {item for _, item in receipts} - dead:
            self.journal.report("lost-item", "bank", f"the transfer {item} is neither booked nor dead")
        self.journal.note(f"checked {len(receipts)} bookings; {self._refusals} pushes found the quota full, and {len(dead)} debits are dead")

    def _ids(self, queue: str, part: str) -> set[str]:
        return {key.rsplit("/", 1)[1] for key in self.world.read(f"/conclave/queue/{queue}//{part}/")}

    def _waiting(self) -> set[str]:
        return {item for queue in QUEUES for item in self._ids(queue, "item") - self._ids(queue, "dead")}

    def _produce(self) -> None:
        driver = self.world.clients["cpp"].driver
        while not self._closing.wait(0.2):
            calls = [driver.send("push", name="debits", body=f"{payer} {-random.randint(1, 99)} {payee}")
                     for payer, payee in (random.sample(ACCOUNTS, 2) for _ in range(20))]
            for call in calls:
                call.done.wait()
                self._refusals += "no space" in call.response.get("message", "")
                if not call.error:
                    self._pushed.append(call.response["item"])
