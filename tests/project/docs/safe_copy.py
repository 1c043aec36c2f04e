#!/usr/bin/env python3
"""safe_copy.py BIN_DIRECTORY: all machines are lost, and the only copy of the directory knows neither of a moved backup nor of a replaced member."""
import re
import sys

from fleet import Machine, Operator, blocks, main
from harness import wait_for

_, PACKAGES, CREATE, *_ = blocks("start/production.md")
MOVE = "conclavectl --timeout 1s setup renew cluster --backup-to /mnt/backup/conclave/2"
INSTALL_OVER = "conclavectl setup install bundle --replace && rm -r bundle"


def recover_with_the_safe_copy(site):
    def await_advice(pattern):
        def advice():
            return own.as_root("conclavectl doctor --timeout 10s 2>&1 || true")
        return wait_for(f"the doctor says {pattern}", lambda: re.search(f"(?s).*{pattern}.*", advice()), details=advice)[0]

    n1, n2, n3, n4 = machines = [Machine(site, f"n{number}", number) for number in range(1, 5)]
    own = Operator(site, "own", 100)
    for machine in machines:
        machine.run(PACKAGES)
    own.run(CREATE)
    own.run("cp -a cluster safe-copy")
    own.deliver([n1, n2, n3])
    own.await_healthy()
    own.as_root("conclavectl move-leader n1")  # the leader cannot be removed
    own.as_root("conclavectl member remove n2; conclavectl setup revoke cluster n2; conclavectl setup add cluster n4=10.0.0.4 --run member")
    own.run(MOVE.replace("1s", "1m"))
    own.deliver([n1, n3, n4], INSTALL_OVER)
    wait_for("n4 votes", lambda: re.search(r"n4 .*voter", own.as_root("conclavectl member list")))
    for member in n1, n3:
        member.run("systemctl stop conclaved; systemctl start conclaved; conclavectl --connection /etc/conclave/connection.toml health")
    own.run("""conclavectl setup user cluster leaked; cp -a cluster/users/leaked .; conclavectl setup revoke cluster leaked
               conclavectl --connection cluster put moved yes""")
    own.deliver([n1, n3, n4])
    own.await_healthy()

    for machine in machines:
        machine.run("systemctl stop conclaved || true; rm -r /var/lib/conclave /etc/conclave\n" + PACKAGES)
    own.run("rm -r cluster; mv safe-copy cluster")
    own.deliver([n1, n2, n3])
    advice = await_advice("was moved from /mnt/backup/conclave/1 to /mnt/backup/conclave/2")
    assert "Next" not in advice, advice
    own.fails("conclavectl --connection cluster --timeout 3s recover --yes", "was moved")

    own.run(MOVE)
    own.deliver([n1, n2, n3], "systemctl stop conclaved; " + INSTALL_OVER)
    await_advice("Next: .* recover")
    own.as_root("conclavectl recover --yes >recovery.txt 2>&1 &")
    progress = (own.folder / "recovery.txt").read_text
    # The recovery first waits for n4, and then for n2, whose key the recovered data revokes.
    wait_for("recover says what it waits for", lambda: re.search(r"leads the cluster.*n2", progress()), 200, details=progress)
    print(progress())
    assert "yes" in own.as_root("conclavectl get moved")
    own.check_revoked("leaked", [n1, n3])


if __name__ == "__main__":
    sys.exit(main(recover_with_the_safe_copy))
