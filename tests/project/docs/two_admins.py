#!/usr/bin/env python3
"""two_admins.py BIN_DIRECTORY [SEED]: random `setup` commands from three copies of a directory, with outages and restores between them.

Once the doctor's advice is followed in each copy, all copies must have one inventory, and no revoked key may work.
"""
import itertools
import json
import random
import re
import shutil
import sys

from fleet import Machine, Operator, blocks, main
from harness import eventually

SEED = int(sys.argv[2]) if len(sys.argv) > 2 else 1
STEPS, ROUNDS_MAX = 24, 6
COPIES, USERS, WORKERS = ("a", "b", "first-day"), ("shop", "etl", "books"), {"w1": "10.0.0.11", "w2": "10.0.0.12"}


class TwoAdmins:
    def __init__(self, site):
        self.random, self.numbers = random.Random(SEED), itertools.count(2)
        self.own, self.n1 = Operator(site, "own", 100), Machine(site, "n1", 1)
        self.keys, self.revoked = {}, set()  # each key that a copy has had, with its holder and a folder that logs in with it
        self.is_up, self.writes, self.abandoned = True, [], set()
        self.first_day()
        steps = {self.add_user: 4, self.add_worker: 2, self.add_alias: 1, self.revoke: 4, self.renew: 2, self.move_backup: 1, self.install: 2,
                 self.toggle_outage: 2, self.restore: 1, self.restore_snapshot: 0.5}
        for step in self.random.choices(list(steps), list(steps.values()), k=STEPS):
            step(self.random.choices(COPIES, (3, 3, 1))[0])
        self.follow_the_doctor()
        self.check_one_state()
        self.check_undisturbed()
        self.check_unreadable_list()
        self.check_refused_login()

    def attempt(self, machine, script):
        """Returns the exit code and the output."""
        *output, code = machine.run(f"({script}) 2>&1 && echo 0 || echo $?").splitlines()
        return int(code), "\n".join(output)

    def setup(self, copy, verb, *words):
        code, output = self.attempt(self.own, f"conclavectl --timeout {'1m' if self.is_up else '50ms'} setup {verb} {copy} {' '.join(words)}")
        print(f"setup {verb} {copy} {' '.join(words)}: {code}, {re.findall(r'Wrote [^/]+/(.*)', output) or output[:100]!r}", flush=True)
        assert code != 1 or not self.is_up, output
        for key in (self.own.folder / copy).glob("[mu]*/*/**/client.key"):
            if key.read_text() not in self.keys:
                folder = shutil.copytree(key.parent, self.own.folder / f"keys/{len(self.keys)}")
                (folder / "connection.toml").write_text((folder / "connection.toml").read_text().replace("tls_", ""))
                self.keys[key.read_text()] = key.relative_to(self.own.folder).parts[2], folder
        return code, output

    def as_root(self, words):
        return self.own.run(f"conclavectl --connection a {words}")

    def write(self):
        key = f"written/{next(self.numbers)}"
        self.writes.append(json.loads(self.as_root(f"-w json put {key} v"))["header"]["revision"])

    def first_day(self):
        self.n1.run(blocks("start/production.md")[1])
        self.own.run("conclavectl setup create a n1=10.0.0.1 --backup-to /mnt/backup/conclave/1; cp -a a first-day")
        self.install("a")
        for verb, name in ("user", "gone"), ("revoke", "gone"), ("user", "shop"):
            self.setup("a", verb, name)
        self.own.run("cp -a a b")
        self.as_root("snapshot save /mnt/backup/snapshot")
        self.follow_the_doctor()

    def add_user(self, copy):
        name, other = self.random.sample(USERS, 2)
        _, output = self.setup(copy, "user", name, self.random.choice(["", "", f"--with {other} --force", "--service www --force"]))
        assert set(re.findall(r"Wrote \S+/users/(.*)", output)) <= {name}, output

    def add_worker(self, copy):
        name = self.random.choice(list(WORKERS))
        self.setup(copy, "add", f"{name}={WORKERS[name]}", "--run", self.random.choice(["locksmith", "discovery"]))

    def add_alias(self, copy):
        self.setup(copy, "add", "n1", "--alias", f"name{next(self.numbers)}.example.test")

    def revoke(self, copy):
        name = self.random.choice([*USERS, *WORKERS])
        in_copy = {key.read_text() for key in (self.own.folder / copy).glob(f"[mu]*/{name}/**/client.key")}
        code, output = self.setup(copy, "revoke", name)
        assert code != 0 or self.is_up, output
        if code == 0:
            self.revoked |= {key for key, (holder, _) in self.keys.items() if holder == name}
            self.check_revoked(in_copy)
        elif code == 1:
            self.revoked |= in_copy

    def renew(self, copy):
        self.setup(copy, "renew")

    def move_backup(self, copy):
        location = f"/mnt/backup/conclave/{next(self.numbers)}"
        if self.random.random() < 0.5:
            self.setup(copy, "renew", "--backup-to", location)
        else:
            print(f"by hand: {location}", flush=True)
            self.n1.run(f"""sed -i 's,^backup-to = .*,backup-to = "{location}",' /etc/conclave/conclaved.toml""")
            self.restart()

    def install(self, copy, flags=""):
        """An outdated copy's bundle may be refused."""
        if self.is_up:
            shutil.copytree(self.own.folder / copy / "machines/n1", self.n1.folder / "bundle")
            code, output = self.attempt(self.n1, f"conclavectl setup install bundle {flags}")
            print(f"install {copy} {flags}: {code}", flush=True)
            shutil.rmtree(self.n1.folder / "bundle")
            assert code == 0 or "has a newer bundle" in output, output
            eventually("n1 serves", self.write)

    def restart(self):
        self.n1.run(("systemctl stop conclaved; " if self.is_up else "") + "systemctl start conclaved")
        self.is_up = True
        eventually("n1 serves", self.write)

    def toggle_outage(self, _):
        print("stop" if self.is_up else "start", flush=True)
        if not self.is_up:
            return self.restart()
        self.n1.run("systemctl stop conclaved")
        self.is_up = False

    def restore(self, _, source=""):
        self.follow_the_doctor()
        first = json.loads(self.as_root("-w json backup status"))["first_revision"]
        source = source or f"--to-revision {self.random.choice([revision for revision in self.writes if revision >= first])}"
        print(f"restore {source}", flush=True)
        self.n1.run(f"systemctl stop conclaved; rm -r /var/lib/conclave/data; conclave-restore --config /etc/conclave/conclaved.toml {source}")
        self.is_up, self.writes = False, []
        self.restart()
        self.follow_the_doctor()

    def restore_snapshot(self, copy):
        self.restore(copy, "--from /mnt/backup/snapshot --allow-unencrypted")

    def follow_the_doctor(self):
        if not self.is_up:
            self.restart()
        for _ in range(ROUNDS_MAX):
            if all([self.is_healthy_else_advised(copy) for copy in self.random.sample(COPIES, len(COPIES))]):
                self.write()
                return eventually("the backup has it", lambda: self.as_root("doctor"))
        raise AssertionError("the doctor's advice does not come to an end")

    def is_healthy_else_advised(self, copy):
        problems = json.loads(self.own.run(f"conclavectl --connection {copy} -w json doctor || true"))["problems"]
        for problem in problems:
            print(f"doctor {copy}: {problem}", flush=True)
            for verb, words in re.findall(r"run `conclavectl setup (renew|user|add) \S+?(| [^`]*)`", problem):
                assert self.setup(copy, verb, words)[0] == 0
            if "set backup-to to an empty location on" in problem:  # a snapshot file may be older than the backup's location
                self.setup(copy, "renew", "--backup-to", f"/mnt/backup/conclave/{next(self.numbers)}")
                self.abandoned.add(re.search(r"the backup /mnt/backup/conclave/(\d+)", problem)[1])
            if "with --replace" in problem or "set backup-to to an empty location on" in problem:
                self.install(copy, "--replace")
                self.restart()
            elif "lacks its newest bundle" in problem:
                self.install(copy)
        return not problems

    def files(self):
        return {path: path.read_bytes() for copy in COPIES for path in (self.own.folder / copy).rglob("*") if path.is_file()}

    def check_revoked(self, keys):
        for key in keys:
            self.own.check_revoked(self.keys[key][1], [self.n1])

    def check_one_state(self):
        def repeat_in_each_copy():
            for copy in COPIES:
                assert "Wrote" not in self.setup(copy, "revoke", "gone")[1]
            return self.files(), json.loads(self.as_root("-w json get k"))["header"]["revision"]

        repeat_in_each_copy()  # tells the cluster of certificates that were issued without it
        settled = repeat_in_each_copy()
        assert repeat_in_each_copy() == settled
        assert len({(self.own.folder / copy / "cluster.json").read_text() for copy in COPIES}) == 1
        self.check_revoked(self.revoked)
        used = json.loads(self.as_root("-w json backup status"))["place"]
        assert used.startswith(json.loads((self.own.folder / "a/cluster.json").read_text())["backup_to"])
        for other in (self.own.site.directory / "share/backup/conclave").iterdir():
            assert f"{used}/".startswith(f"/mnt/backup/conclave/{other.name}/") or list(other.rglob("discontinued")) or other.name in self.abandoned, other

    def check_undisturbed(self):
        """What one admin does, and installs, needs nothing from the other."""
        for verb, words in ("user", "last"), ("revoke", "last"), ("renew", ""):
            self.setup("b", verb, words)
        self.install("b")
        assert re.findall(r"Wrote (.*)", self.setup("a", "user", "other")[1]) == ["a/users/other"]
        assert all(map(self.is_healthy_else_advised, COPIES))

    def check_unreadable_list(self):
        self.n1.run("echo damaged | tee /etc/conclave/tls/conclaved/crl.pem /run/credentials/conclaved.service/tls_crl.pem")
        self.own.fails("conclavectl --connection b doctor", "the revocation list of n1 could not be read")
        self.install("b")
        assert self.is_healthy_else_advised("b")

    def check_refused_login(self):
        self.own.run("""echo another-password >new; conclavectl --connection a user password root --password-file new
                        cp a/root.password OLD; cp new a/root.password""")
        before = self.files()
        self.own.fails("conclavectl setup revoke b other", "refuses root's login")
        assert self.files() == before
        self.own.run("conclavectl setup create foreign n1=10.0.0.1 --backup-to /mnt/backup/none")
        self.own.fails("conclavectl --timeout 1s setup renew foreign", "ca.pem accepts")
        self.own.fails("conclavectl --connection foreign --timeout 5s doctor", "setup new-ca")
        # As after a restore to before the change.
        self.own.run("conclavectl --connection a user password root --password-file OLD")
        self.own.run(re.search(r"run `(.*user password.*)`", self.attempt(self.own, "conclavectl --connection a doctor")[1])[1])
        assert self.setup("a", "revoke", "other")[0] == 0


if __name__ == "__main__":
    sys.exit(main(TwoAdmins))
