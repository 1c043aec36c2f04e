#!/usr/bin/env python3
"""Keeps a stand-in cluster with a MinIO running, to try the chart by hand."""
import argparse
import os
import pathlib
import shlex
import signal
import sys
import time

from standin import bucket, isolation, programs
from standin.cluster import TREE, StandIn
from standin.nodes import NAME_DELAY, ZONES
from standin.pod import LOGS, LOST

USAGE = """The cluster runs for {minutes:g} minutes, or until you end this process; nothing of it stays. Its zones are {zones}.
As root in another terminal, this runs a command inside it, or without one a shell:

  {enter} [COMMAND...]

There, kubectl, helm and conclavectl are on PATH, and the names and addresses of Services and pods work. Every image named conclave
is the one of this build. For example:

  helm install conclave deploy/helm/conclave --wait
  kubectl exec conclave-0 -- conclavectl member list
  kubectl logs conclave-0        # those of deleted pods are in {logs}
  kubectl annotate nodes --overwrite -l topology.kubernetes.io/zone=zone-a {lost}=true     # false brings the zone back
  kubectl annotate namespace kube-system --overwrite {delay}=20                      # DNS lags behind by 20 s

For backups: --set backup.to=s3://{bucket}/one,backup.endpoint={endpoint},backup.credentialsSecret={secret}
The Secret {secret} is in the namespace default, and has {credentials}.
There is no kubectl port-forward, and kubectl exec has no terminal."""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path, metavar="BIN_DIR")
    parser.add_argument("minutes", type=float, nargs="?", default=60, help="how long the cluster runs (default: 60)")
    options = parser.parse_args()
    if not isolation.is_inside():
        isolation.require_namespaces()
        programs.provide_kubernetes()
        programs.provide_minio()
        return isolation.rerun_inside()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    with StandIn(options.programs.resolve()) as cluster:
        bucket.start_bucket(cluster)
        variables = {**cluster.variables, "PATH": f"{options.programs.resolve()}:{os.environ['PATH']}", "no_proxy": "*", "NO_PROXY": "*"}
        script = isolation.STATE / "enter"
        script.write_text(f'#!/bin/sh\nexport {shlex.join(f"{name}={value}" for name, value in variables.items())}\n'
                          f'cd {shlex.quote(str(TREE))} && exec "${{@:-bash}}"\n')
        script.chmod(0o755)
        print(USAGE.format(minutes=options.minutes, zones=", ".join(ZONES), enter=f"{isolation.entry_command()} {script}", logs=LOGS, lost=LOST,
                           delay=NAME_DELAY, bucket=bucket.BUCKET, endpoint=bucket.ENDPOINT, secret=bucket.SECRET,
                           credentials=" and ".join(f"{name}={value}" for name, value in bucket.CREDENTIALS.items())), flush=True)
        end = time.monotonic() + 60 * options.minutes
        while time.monotonic() < end and cluster.check_runs():
            time.sleep(1)
    return 0


if __name__ == "__main__":
    sys.exit(main())
