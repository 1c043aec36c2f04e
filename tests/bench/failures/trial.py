"""The course of a run: steady load, a fault, and the recovery."""
import concurrent.futures
import re
import subprocess
import time
from collections.abc import Callable

from harness import Failure

from .clients import NativeClient
from .figures import Figures, Times, by_client
from .testbed import Testbed

SECONDS_BEFORE, SECONDS_AFTER = 2, 6
LEASES_AT_EACH_MEMBER = 6


def timer_noise_ms(seconds: int) -> int:
    """How late a timer is at worst during that time."""
    step, worst, end = 0.02, 0.0, time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        time.sleep(step)
        worst = max(worst, time.monotonic() - start - step)
    return round(worst * 1e3)


def diagnose(bed: Testbed) -> Figures:
    """Runs an operator's checks, all at once, after two thirds of the fault."""
    def ctl(*words: str) -> int:
        with (bed.logs / f"{words[0]}.log").open("w") as log:
            return subprocess.call([bed.options.bin / "conclavectl", "--endpoints", bed.endpoints, "--timeout", "3s", *words], stdout=log, stderr=log)

    time.sleep(bed.options.seconds * 2 / 3)
    checks: Figures = {}
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        readiness = pool.map(lambda member: str(member.request("/readyz")[0]), bed.members.values())
        if bed.is_conclave:
            health, doctor = pool.submit(ctl, "health"), pool.submit(ctl, "doctor", "--accept", "no-backup")
            pool.submit(ctl, "status", "--cluster")
            metrics = "".join(pool.map(lambda member: member.request("/metrics")[1], bed.members.values()))
            alarms = set(re.findall(r'^conclave_alarm\{alarm="(.*)"\} 1$', metrics, re.M))
            checks = {"health": health.result(), "doctor": doctor.result(), "alarms": ",".join(sorted(alarms)) or "none"}
        return {"readyz": ",".join(readiness), **checks}


def under_load(bed: Testbed, fault: Callable[[], object]) -> Figures:
    native = NativeClient(bed.endpoints, bed.logs) if bed.is_conclave else None
    bed.go.start("steady", bed.roles, LEASES_AT_EACH_MEMBER)
    time.sleep(SECONDS_BEFORE)
    if bed.leader() != "L":
        raise Failure("the leader changed before the fault; the machine may be too busy")
    term, failed = bed.term(), time.time()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        noise, checks = pool.submit(timer_noise_ms, bed.options.seconds), pool.submit(diagnose, bed)
        fault()
        noise_ms, healed = noise.result(), time.time()
        bed.heal()
        time.sleep(SECONDS_AFTER)
        times = Times(failed, healed, time.time())
        records = (native.finish() if native else []) + bed.go.finish()
    return {"elections": bed.term() - term, "leader": bed.leader(), "noise": noise_ms, **checks.result(),
            "exited": "".join(role for role, member in bed.members.items() if member.process.poll() is not None),
            "roles": ",".join(f"{role}:{member.name}" for role, member in bed.members.items()),
            "times": times._asdict(), "clients": by_client(records, bed.roles, times)}
