#!/usr/bin/env python3
"""second_year.py BIN_DIRECTORY: what happens to a cluster from `setup` after its first day, with the manual's commands on the machines of fleet.py."""
import json
import re
import sys

from fleet import Machine, Operator, blocks, main
from harness import eventually, wait_for

_, PACKAGES, CREATE, _, _, ADD_SHOP, _, _ = blocks("start/production.md")
ADD_N4, REMOVE, _, ADD_MAILER, ADD_SITE = blocks("operate/setup.md")
[RESTORE] = (block for block in blocks("operate/restore.md") if "--config" in block)
INSTALL_OVER = "conclavectl setup install bundle --replace && rm -r bundle"


class SecondYear:
    def __init__(self, site):
        *self.members, self.n4 = (Machine(site, name, number) for name, number in (("n1", 1), ("n2", 2), ("n3", 3), ("n4", 5)))
        self.own, self.written = Operator(site, "own", 100), []
        for step in (self.first_day, self.add_programs, self.revoke_one, self.replace_a_member, self.renew_from_the_first_copy,
                     self.add_a_revoked_worker_again, self.restore, self.lose_all_machines,
                     self.let_a_certificate_run_out, self.lose_every_copy, self.adopt_a_cluster_made_by_hand):
            print(step.__name__, flush=True)
            step()
            self.own.await_healthy()
            assert self.own.as_root("conclavectl get --prefix --keys-only steps/").split() == sorted(self.written)
            self.written.append(f"steps/{step.__name__}")
            self.revision = json.loads(self.own.as_root(f"conclavectl -w json put {self.written[-1]} done"))["header"]["revision"]

    def on_members(self, script):
        for member in self.members:
            member.run(script)

    def check_logins(self):
        self.own.run("conclavectl --connection shop put k v; conclavectl --connection cluster/users/shop put k v")
        self.own.check_revoked("mailer", self.members)

    def first_day(self):
        self.on_members(PACKAGES)
        self.own.run(CREATE)
        self.own.run("cp -a cluster first-day")
        self.own.deliver(self.members)

    def add_programs(self):
        self.own.as_root("{ echo max-request-bytes = 4096; conclavectl cluster show; } >small.toml; conclavectl cluster apply small.toml")  # below the inventory
        for block in ADD_SHOP, ADD_MAILER, ADD_SITE:
            self.own.run(block)
        self.own.run("cp -a cluster/users/* .; cp -a cluster second-day")
        self.own.run("conclavectl --connection shop lock migrate -- sh -c 'conclavectl --connection mailer lock migrate --try -- true; test $? = 3'")
        register = "conclavectl --connection site register {} one --address 10.0.0.9:80"
        pid = self.own.run(register.format("www") + " >/dev/null 2>&1 & echo $!")
        wait_for("root sees the instance", lambda: "10.0.0.9" in self.own.as_root("conclavectl discover www || true"))
        self.own.run(f"kill {pid}")
        self.own.fails(register.format("www2"), "permission denied")
        self.own.fails("conclavectl setup user cluster shop --service web", "shares with mailer, stay behind")
        assert "may use the reboot groups racks/a" in self.own.run("conclavectl setup user cluster site --reboot-group racks/a")
        assert json.loads((self.own.folder / "cluster/cluster.json").read_text())["reboot_groups"] == {"site": ["racks/a"]}
        assert "racks/a" in self.own.run("conclavectl setup user cluster site")
        self.own.as_root("conclavectl reboot budget racks/a 1; conclavectl reboot pause racks/a")
        take = "conclavectl --connection site reboot take {} --wait 1s"
        self.own.fails(take.format("racks/a"), "paused")
        self.own.fails(take.format("racks/ab"), "permission denied")
        self.own.as_root("conclavectl reboot resume racks/a")
        self.own.run(take.format("racks/a") + "; conclavectl --connection site reboot release racks/a --boot next")

    def revoke_one(self):
        self.before_revocation = self.revision, list(self.written)
        assert "Every member now refuses" in self.own.run("conclavectl setup revoke cluster mailer")
        self.check_logins()
        # A copy that cannot reach the cluster gives the revoked key a certificate that no revocation list has.
        assert "not reached" in self.own.run("unshare --net conclavectl --timeout 50ms setup renew second-day")
        self.own.run("cp second-day/users/mailer/* mailer")
        self.check_logins()
        # A key that such a copy makes is revoked as soon as the cluster learns of it.
        self.own.run("rm -r second-day/users/mailer; unshare --net conclavectl --timeout 50ms setup renew second-day; cp -a second-day/users/mailer unknown")
        assert "mailer" not in self.own.run("conclavectl setup renew second-day")
        self.own.check_revoked("unknown", self.members)
        self.own.fails("conclavectl --connection cluster doctor", "lacks its newest bundle; run `conclavectl setup add")
        self.own.run("conclavectl setup add cluster n1 n2 n3")
        self.own.deliver(self.members)

    def replace_a_member(self):
        eventually("n1 leads", lambda: self.own.as_root("conclavectl move-leader n1"))
        self.own.as_root(REMOVE.replace("n4", "n2") + "\n" + ADD_N4)
        self.n4.run(PACKAGES)
        self.members[1] = self.n4
        self.own.deliver(self.members)
        wait_for("n4 votes", lambda: re.search(r"n4 .*voter", self.own.as_root("conclavectl member list")))

    def renew_from_the_first_copy(self):
        printed = self.own.run("rm -r cluster; cp -a first-day cluster; conclavectl setup renew cluster")
        assert re.findall(r"Wrote cluster/\w+/(\w+)", printed) == ["n1", "n3", "n4", "shop", "site"], printed
        assert "Warning" not in printed, printed
        self.n4.run("systemctl stop conclaved")
        assert "no revocation list could be read from n4 (" in self.own.run("conclavectl setup renew cluster")
        self.n4.run("systemctl start conclaved")
        # Unlike systemd, the stand-in would signal a member that is still starting.
        eventually("n4 serves", lambda: self.own.as_root(f"conclavectl --endpoints {self.n4.address}:7400 get k"))
        self.own.deliver(self.members)
        self.check_logins()

    def add_a_revoked_worker_again(self):
        def programs():
            return json.loads((self.own.folder / "cluster/cluster.json").read_text())["machines"]["w1"]["programs"]

        self.own.run("conclavectl setup add cluster w1=10.0.0.11 --run discovery,scheduler")
        assert "also runs the scheduler" in self.own.run("conclavectl setup add cluster w1 --run scheduler-agent")
        for asked, kept in ("locksmith", ["scheduler"]), ("scheduler-agent", []):
            self.own.run(f"conclavectl setup revoke cluster w1; conclavectl setup add cluster w1=10.0.0.11 --run {asked}")
            assert programs() == ["discovery", "locksmith", *kept, "scheduler-agent"], programs()
        self.own.run("conclavectl setup revoke cluster w1")
        self.own.deliver(self.members)

    def restore(self):
        revision, self.written = self.before_revocation
        self.on_members("systemctl stop conclaved; mv /var/lib/conclave/data /var/lib/conclave/before")
        self.on_members(RESTORE.replace("60", str(revision)))
        self.on_members("systemctl start conclaved")
        self.check_logins()

    def lose_all_machines(self):
        self.own.await_healthy()  # the backup has the last write
        self.on_members("systemctl stop conclaved; rm -r /var/lib/conclave /etc/conclave\n" + PACKAGES)
        self.own.run("conclavectl --timeout 300ms setup renew cluster")
        self.own.deliver(self.members)
        wait_for("the doctor advises a recovery", lambda: re.search(r"Next: .* recover", self.own.as_root("conclavectl doctor 2>&1 || true")))
        self.own.as_root("conclavectl recover --yes")
        self.own.await_healthy()
        self.check_logins()

    def let_a_certificate_run_out(self):
        self.own.run("""cp -a shop expiring; touch index; echo 01 >serial
            printf '[ca]\\ndefault_ca=ca\\ndatabase=index\\nserial=serial\\npolicy=names\\n[names]\\ncommonName=supplied\\n' >ca.cnf
            openssl req -new -key shop/client.key -subj /CN=shop -out request
            openssl ca -batch -config ca.cnf -md sha256 -outdir . -cert cluster/ca.pem -keyfile cluster/ca/1.key -in request -notext \\
              -startdate $(date -d '1 year ago' +%Y%m%d000000Z) -days 3 -out expiring/client.pem""")
        connected = "conclavectl --connection expiring lock night -- "
        self.own.fails(connected + "conclavectl --connection cluster doctor", "CN=shop")
        metrics = self.own.run(connected + "curl -s " + " ".join(f"{member.address}:2381/metrics" for member in self.members))
        assert re.search(r"^conclave_certificate_expiry_timestamp_seconds.*CN=shop", metrics, re.M), metrics
        # A short life stands in for a year that has nearly passed.
        self.own.run("conclavectl setup renew cluster --days 20")
        self.own.deliver(self.members)
        self.own.run("conclavectl setup renew cluster --days 365")
        self.own.deliver(self.members[1:])
        self.own.fails("conclavectl --connection cluster doctor", "n1 lacks its newest bundle; copy")
        self.own.deliver(self.members[:1])

    def lose_every_copy(self):
        """The steps of "Adopt a cluster"."""
        n1, create = self.members[0], CREATE.splitlines()[0].replace("n2=10.0.0.2", "n4=10.0.0.5")
        self.own.run("rm -r cluster\n" + create)
        self.own.deliver([n1], "(! conclavectl setup install bundle --replace 2>&1) | grep 'could not read'; rm -r bundle")
        self.own.run(f"rm -r cluster; mkdir cluster; cp {n1.folder}/etc/conclave/{{backup.key,tls/conclaved/root.password}} cluster\n" + create)
        self.own.deliver(self.members, INSTALL_OVER)
        self.on_members("systemctl restart conclaved")
        self.own.run("conclavectl setup user cluster shop --force; cp cluster/ca.pem mailer")
        assert self.own.run("conclavectl --connection cluster/users/shop get k").split() == ["k", "v"]
        self.own.run("! conclavectl --connection mailer --timeout 1s put k v")

    def adopt_a_cluster_made_by_hand(self):
        """It has no TLS, users or backup."""
        self.on_members("systemctl stop conclaved; rm -r /var/lib/conclave /etc/conclave\n" + PACKAGES)
        for member in self.members:
            settings = {"name": member.name, "data-dir": "/var/lib/conclave/by-hand", "cluster-token": "by-hand", "listen-client": f"{member.address}:7400",
                        "listen-peer": f"{member.address}:7401", "members": ",".join(f"{one.name}={one.address}:7401" for one in self.members)}
            (member.folder / "etc/conclave/conclaved.toml").write_text("".join(f'{name} = "{value}"\n' for name, value in settings.items()))
        self.on_members("mkdir -p /etc/conclave/tls/conclaved; systemctl start conclaved")
        self.written = ["steps/by-hand"]
        self.own.run("conclavectl --endpoints 10.0.0.1:7400 --timeout 1m put steps/by-hand done")
        self.own.run("rm -r cluster\n" + re.sub(r"--backup-to \S+", r"\g<0>/adopted", CREATE.splitlines()[0].replace("n2=10.0.0.2", "n4=10.0.0.5")))
        self.own.deliver(self.members, INSTALL_OVER)
        self.on_members("systemctl restart conclaved")


if __name__ == "__main__":
    sys.exit(main(SecondYear))
