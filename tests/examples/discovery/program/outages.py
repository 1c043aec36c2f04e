#!/usr/bin/env python3
"""The instances of agents that vanish together stay in render, DNS and the skydns mirror.

    outages.py BIN_DIRECTORY [TEST...]
"""
import json
import re

from harness import decode, encode, free_ports, http_get, main, require, wait_for
from maintenance import MachinesTest

ADDRESSES = {"a": "127.0.0.2", "b": "127.0.0.3", "c": "127.0.0.4"}


class OutageTest(MachinesTest):
    def start_fleet(self, *flags):
        require("dig")
        for host, address in ADDRESSES.items():
            self.write(host, "web", address=address)
            self.start_agent(host)
        (self.folder / "template").write_text("{{#instances}}{{address}} {{/instances}}")
        self.ports = dict(zip(("render", "dns"), free_ports(2)))
        self.world.start_verb("render", "render", "--template", self.folder / "template", "--output", self.folder / "out", "--interval", "0", "--settle", "0",
                              "--reload", f'wc -w <"$FILE" >>"{self.folder}/sizes"', "--metrics", f"127.0.0.1:{self.ports['render']}", *flags)
        self.world.start_verb("dns", "dns", "--listen", f"127.0.0.1:{self.world.dns_port}", "--skydns-prefix", "/skydns",
                              "--metrics", f"127.0.0.1:{self.ports['dns']}", *flags)
        self.await_served("abc", kept=0)

    def rows(self, prefix):
        return self.cluster.call(0, "/v3/kv/range", {"key": encode(prefix), "range_end": encode(prefix + "~")}, timeout=60).get("kvs", [])

    def lose(self, hosts):
        """Ends the leases without waiting for their TTL; readers cannot tell the difference."""
        for host in hosts:
            self.world.kill(host)
            self.cluster.call(0, "/v3/lease/revoke", {"ID": self.rows(f"/conclave/service/web//{host}")[0]["lease"]}, timeout=60)

    def served(self):
        tree = http_get(f"{self.cluster[0].url}/v2/keys/skydns?recursive=true")[1]
        lists = [(self.folder / "out").read_text().split(), self.world.dig("web.service.conclave."), re.findall(r"127\.0\.0\.\d", tree),
                 [json.loads(decode(row["value"]))["host"] for row in self.rows("/skydns/") if "lease" in row]]
        gauges = [re.findall(rf"(?m)^conclave_discovery_{name}_kept_instances (\d+)", http_get(f"http://127.0.0.1:{port}/metrics")[1]) for name, port in self.ports.items()]
        return [sorted(one) for one in lists] + gauges

    def await_served(self, hosts, kept, rendered=None):
        expected = [[ADDRESSES[host] for host in names] for names in (rendered or hosts, hosts, hosts, hosts)] + [[str(kept)]] * 2
        wait_for(f"'{hosts}' are served", lambda: self.served() == expected, ignore=OSError, details=self.served)

    def test_one_machine_leaves_and_many_stay_until_they_return(self):
        self.start_fleet()
        (self.folder / "sizes").write_text("")
        self.lose("a")
        self.await_served("bc", kept=0)
        self.lose("bc")
        self.await_served("abc", kept=3)
        for host in "abc":
            self.world[host].start()
        self.await_served("abc", kept=0)

        # This time render learns of the loss only afterwards.
        self.world["render"].pause()
        self.lose("abc")
        self.world["render"].resume()
        self.await_served("abc", kept=3)
        self.assertEqual(min((self.folder / "sizes").read_text().split()), "2")

    def test_dns_serves_them_only_while_too_few_are_live_and_until_they_are_forgotten(self):
        self.start_fleet()
        wait_for("the roster is complete", lambda: len(self.rows("/conclave/service-roster/")) == 3)
        self.lose("ab")
        self.await_served("c", kept=2, rendered="abc")
        self.write("c", "web", "min_available = 2", address=ADDRESSES["c"])
        self.await_served("abc", kept=2)
        self.lose("c")
        self.operate("forget", "a")
        self.await_served("bc", kept=2)

    def test_an_old_primary_is_not_served_beside_the_new_one(self):
        self.start_fleet()
        for host in "bc":
            (self.folder / host / "web.alive").unlink()
        self.await_served("a", kept=0)
        self.lose("ab")
        self.await_served("a", kept=2)
        (self.folder / "c/web.alive").touch()
        self.await_served("c", kept=2)
        self.lose("c")
        self.await_served("c", kept=3)

    def test_they_leave_after_the_grace_period(self):
        self.start_fleet("--outage-grace", "3s")
        self.world["render"].pause()  # so that it sees the losses together, however slow this machine is
        self.lose("abc")
        self.world["render"].resume()
        self.world["render"].await_output("many agents have vanished together")
        self.await_served("", kept=0)


if __name__ == "__main__":
    main()
