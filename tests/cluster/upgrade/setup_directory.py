#!/usr/bin/env python3
"""setup_directory.py BIN VERSION [--record | --newest-lost]: a release's setup directory, with its member's files and data, goes on with the programs in BIN.

With --newest-lost, the only copy of the directory is older than a revocation. In a cluster of 0.4.0, only the member's own list knows of that.
With --record, BIN has the programs of VERSION, which write the archive. Its keys protect nothing, and its certificates last 3,000 days.
"""
import pathlib
import sys

from fleet import Machine, Operator, blocks, main, shell

VERSION = sys.argv[2]
ARCHIVE = pathlib.Path(__file__).resolve().parent / f"testdata/setup-{VERSION}.tar.xz"


def boot(site):
    own, n1 = Operator(site, "own", 100), Machine(site, "n1", 1)
    n1.run(blocks("start/production.md")[1])
    return own, n1


def record(site):
    own, n1 = boot(site)
    own.run("conclavectl setup create cluster n1=10.0.0.1 --backup-to /mnt/backup/conclave/1 --days 3000")
    own.deliver([n1])
    own.run("""conclavectl setup add cluster w1=10.0.0.2 --run discovery,scheduler
        for user in shop leaked; do conclavectl setup user cluster $user; done
        conclavectl --connection cluster/users/shop/connection.toml put order paid
        cp -a cluster safe-copy; conclavectl setup revoke cluster leaked""")
    own.deliver([n1])
    own.await_healthy()
    n1.run("systemctl stop conclaved")
    shell(f"tar -cJf '{ARCHIVE}' -C '{site.directory}' own/cluster own/safe-copy n1/etc/conclave n1/lib/conclave share/backup")


def upgrade(site):
    own, n1 = boot(site)
    shell(f"tar -xf '{ARCHIVE}' -C '{site.directory}'")
    w1 = Machine(site, "w1", 2)
    w1.run("apt install -y conclave-discovery conclave-scheduler")
    own.deliver([n1, w1])
    w1.run("systemctl enable --now conclave-scheduler conclave-scheduler-agent")
    submit = "conclave-scheduler --connection /etc/conclave/tls/{} submit --wait -- true"
    assert "paid" in own.run("conclavectl --connection cluster/users/shop get order")
    if VERSION == "0.4.0":
        w1.run(submit.format("conclave-scheduler-agent"))
        assert "no record of the revoked keys of leaked" in own.as_root("! conclavectl doctor")
    else:
        own.await_healthy()

    if "--newest-lost" not in sys.argv:
        own.run("conclavectl setup renew cluster")
    own.run("cp -a safe-copy/users/leaked .; rm -r cluster; mv safe-copy cluster")
    if "--newest-lost" in sys.argv and VERSION == "0.4.0":
        assert "no record of the revoked keys of leaked" in own.as_root("! conclavectl doctor")
    assert "leaked" not in own.run("conclavectl setup renew cluster")
    own.deliver([n1, w1])
    own.check_revoked("leaked", [n1])
    w1.run(submit.format("conclave-scheduler"))
    for command in submit.format("conclave-scheduler-agent"), "conclavectl --connection /etc/conclave/tls/conclave-discovery-agent put /conclave/drain/x x":
        assert "permission denied" in w1.run(f"! {command} 2>&1")
    own.await_healthy()


if __name__ == "__main__":
    sys.exit(main(record if "--record" in sys.argv else upgrade))
