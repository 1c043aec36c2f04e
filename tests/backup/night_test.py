#!/usr/bin/env python3
"""night_test.py BIN_DIR: the commands that docs/operations.md has for lost members, as they stand there, on three machines that are folders."""
import pathlib
import re
import subprocess

from real import BackupTest, Members, main, wait_until

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/operations.md"
# `ssh HOST COMMAND` runs it with that host's files; `systemctl` starts and stops its member.
SSH = """#!/bin/bash
host=$1; shift
export HOST_FOLDER="$HOSTS/$host"
command=$(sed -e "s|/etc/conclave|$HOST_FOLDER/etc|g; s|/var/lib/conclave|$HOST_FOLDER/var|g; s|/mnt/backup|$HOSTS/backup|g" <<<"$*")
exec bash -c "$command"
"""
SYSTEMCTL = """#!/bin/bash
pid=$HOST_FOLDER/pid
if [ "$1" = stop ]; then
  [ -f "$pid" ] || exit 0
  kill "$(cat "$pid")"; tail --pid="$(cat "$pid")" -f /dev/null; rm "$pid"
else
  mkdir -p "$HOST_FOLDER/var"
  conclaved --config "$HOST_FOLDER/etc/conclaved.toml" >>"$HOST_FOLDER/log" 2>&1 </dev/null &
  echo $! >"$pid"
fi
"""


def commands_under(heading):
    """The blocks of a section, in order."""
    section = re.search(f"^### {heading}$(.*?)^##", PAGE.read_text(encoding="utf-8"), re.M | re.S)[1]
    found = re.findall("^```sh$(.*?)^```$", section, re.M | re.S)
    assert found, f"no commands under {heading}"
    return found


class NightTest(BackupTest):
    def setUp(self):
        super().setUp()
        tools = self.folder / "tools"
        tools.mkdir()
        for name, script in (("ssh", SSH), ("systemctl", SYSTEMCTL)):
            (tools / name).write_text(script)
            (tools / name).chmod(0o755)
        self.cluster = Members(self.programs, self.folder, token="production")
        self.environment = {**self.cluster.environment, "HOSTS": str(self.folder), "PATH": f"{tools}:{self.programs}:{self.cluster.environment['PATH']}"}
        for name in self.cluster.names:
            (self.folder / name / "etc").mkdir(parents=True)
            (self.folder / name / "etc/conclaved.toml").write_text("\n".join([
                f'name = "{name}"', f'data-dir = "{self.folder}/{name}/var/data"', 'cluster-token = "production"',
                f'listen-client = "127.0.0.1:{self.cluster.client_ports[name]}"', f'listen-peer = "127.0.0.1:{self.cluster.peer_ports[name]}"',
                f'initial-cluster = "{self.cluster.initial_cluster}"', f'backup-to = "{self.folder}/backup"', ""]))
        self.addCleanup(self.run_shell, "for n in n1 n2 n3; do ssh $n 'systemctl stop conclaved'; done")
        self.run_shell("for n in n1 n2 n3; do ssh $n 'systemctl start conclaved'; done")
        wait_until(lambda: self.cluster.ctl("put", "k", "v", code=None).returncode == 0, "a cluster that serves")

    def run_shell(self, script):
        """With the addresses of this machine in place of the page's."""
        for number, name in enumerate(self.cluster.names, 1):
            script = script.replace(f"10.0.0.{number}:7400", f"127.0.0.1:{self.cluster.client_ports[name]}")
            script = script.replace(f"10.0.0.{number}:7401", f"127.0.0.1:{self.cluster.peer_ports[name]}")
        ran = subprocess.run(["bash", "-e", "-c", script], env=self.environment, capture_output=True, text=True, timeout=240)
        self.assertEqual(ran.returncode, 0, f"{script}\n{ran.stdout}{ran.stderr}")
        return ran.stdout

    def lose(self, *names):
        for name in names:
            self.run_shell(f"ssh {name} 'systemctl stop conclaved; rm -rf /var/lib/conclave/data'")

    def value(self, name="n1"):
        return self.cluster.ctl("get", "k", "--print-value-only", endpoints=f"127.0.0.1:{self.cluster.client_ports[name]}", code=None).stdout

    def test_one_member(self):
        self.run_shell("\n".join(commands_under("One member is lost")))
        wait_until(lambda: self.cluster.ctl("member", "list", code=None).stdout.count("voter") == 3, "three voters")
        self.assertEqual(self.value("n3"), "v\n")

    def test_the_majority(self):
        looks, makes = commands_under("A majority is lost")
        wait_until(lambda: self.value("n1") == "v\n", "the key at n1")
        self.lose("n2", "n3")
        self.assertIn("n3", self.run_shell(looks))
        self.run_shell(makes)
        wait_until(lambda: self.value("n1") == "v\n", "the key in the new cluster")
        self.assertEqual(self.cluster.ctl("put", "k", "on", endpoints=f"127.0.0.1:{self.cluster.client_ports['n1']}").returncode, 0)

    def test_everything(self):
        self.cluster.ctl("put", "k", "newest")
        self.await_shipped(self.folder / "backup", self.cluster.revision())
        self.lose("n1", "n2", "n3")
        self.run_shell("\n".join(commands_under("All members are lost")))
        wait_until(lambda: self.value("n2") == "newest\n", "the key in the new cluster")


if __name__ == "__main__":
    main()
