"""Draws a script from a seed. The episodes only put steps into an order that a real site could see; none aims at a known fault."""
import random
from collections.abc import Iterator

from script import CHOICES, IMPLIED, LANGUAGES, WORKERS, Script, Site, Step

WEIGHTS = {"members": (2, 1, 8, 1, 2), "release": (3, 1), "memory": (3, 1), "knows": (2, 1, 2), "backup": (1, 2), "users": (2, 1)}
EPISODES = 4


class Draw:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        chosen = {name: self.random.choices(values, WEIGHTS.get(name))[0] for name, values in CHOICES.items()}
        self.site = Site.of(**chosen | IMPLIED[chosen["start"]])
        self.has_lost_machines = False

    def script(self) -> Script:
        lines = []
        for episode in self.random.choices([self.outage, self.disaster, self.maintenance, self.load, self.mistake], (3, 2, 2, 2, 1), k=EPISODES):
            if self.site.allows("rollout") and (not lines or self.chance(0.3)):
                lines.append("rollout")
            for line in episode():
                lines.append(line)
                if self.has_lost_machines and self.chance(0.2):
                    lines.append("return")
                    self.has_lost_machines = False
        return Script(self.site, [Step.of(line) for line in lines + ["return"] * self.has_lost_machines])

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pick(self, *options: object) -> str:
        return str(self.random.choice(options))

    def verb(self, *verbs: str) -> str:
        return self.pick(*filter(self.site.allows, verbs))

    def members(self, spared: int = 0) -> str:
        """One member, a minority, a majority or all."""
        size = int(self.site.members)
        count = min(size - spared, self.random.choice([1, max(1, (size - 1) // 2), size // 2 + 1, size]))
        if count == size:
            return "all"
        if count == 1 and self.chance(0.3):
            return "leader"
        return ",".join(f"m{number}" for number in sorted(self.random.sample(range(1, size + 1), count)))

    def fault(self) -> str:
        verb = self.pick("kill", "power-off", "pause", "cut", "cut", "slow", "hang", "fill")
        others = LANGUAGES + WORKERS * (2 if self.site.fleet == "on" else 0)
        hosts = self.pick(*others) if verb in ("pause", "cut", "slow") and self.chance(0.3) else self.members()
        return f"{verb} {hosts} " + {"cut": self.pick("all", "all", self.members()), "slow": self.pick(8, 100)}.get(verb, "")

    def outage(self) -> Iterator[str]:
        for _ in range(self.random.choice([1, 1, 2])):
            yield self.fault()
            yield f"wait {self.pick(1, 3, 7, 12)}"
        if self.chance(0.4):
            yield self.pick("examine", self.burst(), f"{self.verb('restart', 'upgrade')} {self.members()}", self.verb("renew", "examine"))
        yield "heal"
        if self.chance(0.7):
            yield "doctor"

    def disaster(self) -> Iterator[str]:
        if self.site.allows("use-safe-copy") and self.chance(0.3):
            yield "use-safe-copy"
        verb = self.verb("wipe", "reinstall", "lose", "lose", "rollback")
        if verb == "rollback":
            yield from ("image", f"wait {self.pick(1, 5)}")
        yield f"{verb} {self.members(spared=verb == 'lose')}"
        self.has_lost_machines |= verb == "lose"
        if self.chance(0.35):
            yield f"restore {self.pick('at-start', 'by-tool')}"
        else:
            yield f"wait {self.pick(1, 5)}"
        yield "doctor"

    def mistake(self) -> Iterator[str]:
        verb = self.verb("restore-only", "restore-only", "restore-over", "damage-backup")
        if verb == "restore-only":
            yield f"{verb} {self.members(spared=1)} {self.pick('at-start', 'by-tool')}"
        else:
            yield f"{verb} {self.members() if verb == 'restore-over' else self.pick('empty', 'delete', 'truncate')}"
        yield from (f"wait {self.pick(1, 5)}", "doctor")

    def maintenance(self) -> Iterator[str]:
        for _ in range(2):
            verb = self.verb("restart", "upgrade", "hand-over", "replace", "renew", "revoke", "move-backup")
            yield f"{verb} {self.pick('all', self.members())}" if verb in ("restart", "upgrade", "hand-over", "replace") else verb

    def burst(self, client: str = "") -> str:
        """At 100 Mbit/s its bytes need at most a third of the timeout."""
        kilobytes = self.random.choice([1, 30, 400, 1000])
        count = min(300, 2700 * int(self.site.timeout) // kilobytes)
        return f"burst {client or self.pick(*LANGUAGES)} {self.pick('put', 'get')} {count} {kilobytes}"

    def load(self) -> Iterator[str]:
        if self.chance(0.5):
            yield self.pick(f"watch {self.pick('cpp', 'python', 'etcd')} {self.pick(20, 200)}", f"crowd {self.pick(30, 300)}")
            yield f"publish {self.pick(1, 100, 1000)}"
            return
        clients = self.random.sample(LANGUAGES, 2)
        if self.chance(0.5):
            yield f"slow {','.join(clients)} 100"
        yield from map(self.burst, clients)
        yield "heal"
