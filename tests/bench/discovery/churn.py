"""Many instances that change all the time: whether DNS stays right and how soon, how often `render` reloads, and what memory both take."""
import argparse
import http.client
import itertools
import json
import pathlib
import statistics
import subprocess
import threading
import time
import typing

from harness import Failure, encode, free_ports, processes, resident

from .. import systems

PUTTERS = 16
INSTANCES_OF_A_SERVICE = 10
RELOAD_EVERY = 1.0
PATIENCE = 60


class Registrations:
    """What agents would write, through the HTTP interface of the members."""

    def __init__(self, members: systems.Conclave, count: int) -> None:
        self.members, self.count = members, count
        self.addresses = {number: self.address(number, 0) for number in range(count)}
        self.over = False
        self.changes = 0
        self.threads: list[threading.Thread] = []

    def address(self, number: int, version: int) -> str:
        return f"10.{version % 200}.{number // 250}.{number % 250 + 1}"

    def put_all(self, connection: http.client.HTTPConnection, numbers: typing.Iterable[int]) -> None:
        for number in numbers:
            value = json.dumps({"address": self.addresses[number], "port": 80})
            key = f"/conclave/service/s{number // INSTANCES_OF_A_SERVICE}//{number}"
            body = {"key": encode(key), "value": encode(value)}
            connection.request("POST", "/v3/kv/put", json.dumps(body))
            answer = connection.getresponse()
            if answer.status != 200:
                raise Failure(f"put: {answer.status} {answer.read()!r}")
            answer.read()

    def in_threads(self, work: typing.Callable[[http.client.HTTPConnection, int], None]) -> None:
        def run(part: int) -> None:
            connection = http.client.HTTPConnection("127.0.0.1", self.members[part % 3].http, timeout=30)
            work(connection, part)
            connection.close()
        self.threads = [threading.Thread(target=run, args=(part,)) for part in range(PUTTERS)]
        for thread in self.threads:
            thread.start()

    def register(self) -> None:
        self.in_threads(lambda connection, part: self.put_all(connection, range(part, self.count, PUTTERS)))
        self.join()

    def change(self, a_second: float) -> None:
        """Instances get new addresses until join()."""
        def work(connection: http.client.HTTPConnection, part: int) -> None:
            begin = time.monotonic()
            for done in itertools.count():
                if self.over:
                    return
                number = (done * PUTTERS * 7 + part) % self.count
                number -= (number - part) % PUTTERS  # each thread has instances of its own
                self.addresses[number] = self.address(number, done + 1)
                self.put_all(connection, [number])
                self.changes += 1
                time.sleep(max(0.0, begin + (done + 1) * PUTTERS / a_second - time.monotonic()))
        self.in_threads(work)

    def join(self) -> None:
        self.over = True
        for thread in self.threads:
            thread.join()
        self.over = False


class Questions:
    def __init__(self, port: int, directory: pathlib.Path) -> None:
        self.port, self.directory = port, directory

    def ask(self, services: typing.Iterable[int]) -> dict[int, set[str]]:
        """The addresses of each service, in one run of dig."""
        names = self.directory / "names"
        names.write_text("".join(f"s{service}.service.conclave. A\n" for service in services), encoding="ascii")
        said = subprocess.run(["dig", "@127.0.0.1", "-p", str(self.port), "+noall", "+answer", "+tries=1", "+time=2", "-f", str(names)],
                              capture_output=True, text=True, timeout=60, check=False).stdout
        found: dict[int, set[str]] = {}
        for line in said.splitlines():
            words = line.split()
            if len(words) == 5 and words[3] == "A":
                found.setdefault(int(words[0].partition(".")[0][1:]), set()).add(words[4])
        return found

    def until_right(self, registrations: Registrations, services: list[int]) -> float:
        """Seconds until the addresses are those that were put last."""
        begin = time.monotonic()
        while True:
            wanted = {service: {registrations.addresses[service * INSTANCES_OF_A_SERVICE + i] for i in range(INSTANCES_OF_A_SERVICE)}
                      for service in services}
            if self.ask(services) == wanted:
                return time.monotonic() - begin
            if time.monotonic() > begin + PATIENCE:
                raise Failure(f"DNS answers are still wrong after {PATIENCE} s")


def measure(directory: str, options: argparse.Namespace) -> None:
    place = pathlib.Path(directory)
    reloads = place / "reloads"
    with systems.Conclave(directory, options.programs, http=True) as members:
        registrations = Registrations(members, options.churn_instances)
        registrations.register()
        port = free_ports(1)[0]
        program = [members.program("conclave-discovery"), "--endpoints", members.endpoints()]
        with open(place / "churn.log", "ab") as log:
            how: dict[str, typing.Any] = {"stdout": log, "stderr": log, "start_new_session": True}
            dns = processes.start([*program, "dns", "--listen", f"127.0.0.1:{port}", "--rate", "0"], **how)
            render = processes.start([*program, "render", "--template", "haproxy", "--tag", "*", "--output", place / "haproxy.cfg",
                                      "--interval", RELOAD_EVERY, "--reload", f"date +%s.%N >> {reloads}"], **how)
        try:
            questions = Questions(port, place)
            every = list(range(options.churn_instances // INSTANCES_OF_A_SERVICE))
            questions.until_right(registrations, every)
            registrations.change(options.churn)
            begin = time.monotonic()
            delays: list[float] = []
            while time.monotonic() < begin + options.churn_seconds:
                delays.append(questions.until_right(registrations, every[len(delays) % len(every):][:1]))
            changes = registrations.changes / (time.monotonic() - begin)
            registrations.join()
            last = questions.until_right(registrations, every)
            times = [float(line) for line in reloads.read_text(encoding="ascii").split()]
            gaps = [after - before for before, after in zip(times, times[1:])]
            print(f"\n{options.churn_instances:,} instances, {changes:.0f} changes a second for {options.churn_seconds:g} s\n")
            print("| | |\n|---|---|")
            print(f"| a service's addresses in DNS were right after, p50 and most | {statistics.median(delays):.3f} s, {max(delays):.3f} s |")
            print(f"| all addresses right after the last change | {last:.2f} s |")
            print(f"| reloads, least time between two | {len(times)}, {min(gaps, default=0):.2f} s |")
            print(f"| memory of dns, render | {resident(dns.pid, peak=True) / 1e6:.0f} MB, {resident(render.pid, peak=True) / 1e6:.0f} MB |")
        finally:
            processes.kill_all([dns, render])
