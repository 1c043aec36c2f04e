#!/usr/bin/env python3
"""kubeadm_test.py BIN_DIR: conclaved runs with the arguments of kubeadm's manifest for etcd, and kubeadm accepts it as external store.

It runs in namespaces of its own: the network has only loopback, on which every port is free, and /run and /var/lib are empty.
"""
import json
import os
import re
import ssl
import subprocess
import sys

from harness import TIMEOUT, Group, TestCase, http_get, main, require, require_modules, wait_for
from standin.programs import KUBERNETES, provide

NODE = "192.0.2.1"  # a second address of the loopback interface, because kubeadm advertises none of 127.0.0.0/8
ISOLATED = ["unshare", "--user", "--map-root-user", "--net", "--mount", "sh", "-c",
            f'ip link set lo up && ip address add {NODE}/32 dev lo && mount -t tmpfs none /run && mount -t tmpfs none /var/lib && exec "$@"', "sh"]


class Kubeadm(TestCase):
    def kubeadm(self, etcd, *phase):
        version = subprocess.run(["kubeadm", "version", "-o", "short"], capture_output=True, text=True, timeout=TIMEOUT, check=True).stdout.strip()
        api = "kubeadm.k8s.io/v1beta4"
        documents = [{"apiVersion": api, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": NODE},
                      "nodeRegistration": {"name": "localhost", "criSocket": f"unix://{self.folder}/no-runtime"}},
                     {"apiVersion": api, "kind": "ClusterConfiguration", "kubernetesVersion": version, "etcd": etcd,
                      "certificatesDir": str(self.folder / "pki")}]
        (self.folder / "kubeadm.yaml").write_text("\n---\n".join(map(json.dumps, documents)))
        return subprocess.run(["kubeadm", "init", "phase", *phase, "--config", self.folder / "kubeadm.yaml"], text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=2 * TIMEOUT,
                              env={"PATH": os.environ["PATH"], "KUBEADM_INIT_DRYRUN_DIR": str(self.folder / "generated")})

    def setUp(self):
        import yaml
        super().setUp()
        local = {"local": {"dataDir": str(self.folder / "data")}}
        # A dry run writes the manifest to the given directory instead of /etc/kubernetes.
        for phase in (["certs", "all"], ["etcd", "local", "--dry-run"]):
            ran = self.kubeadm(local, *phase)
            self.assertEqual(ran.returncode, 0, ran.stdout)
        (manifest,) = (self.folder / "generated").rglob("etcd.yaml")
        (self.container,) = yaml.safe_load(manifest.read_text())["spec"]["containers"]
        program, *arguments = self.container["command"]
        self.assertEqual(program, "etcd")
        self.member = self.own(Group()).spawn("etcd", [self.programs / "conclaved", "--as-etcd", *arguments])
        pki = self.folder / "pki"
        self.files = {"caFile": f"{pki}/etcd/ca.crt", "certFile": f"{pki}/apiserver-etcd-client.crt", "keyFile": f"{pki}/apiserver-etcd-client.key"}
        self.tls = ssl.create_default_context(cafile=self.files["caFile"])
        self.tls.load_cert_chain(self.files["certFile"], self.files["keyFile"])
        self.await_success(f"https://{NODE}:2379/health")

    def await_success(self, url):
        wait_for(f"{url} succeeds", lambda: self.member.check_runs() and http_get(url, self.tls)[0] == 200)

    def test_both_client_urls_demand_a_certificate(self):
        for host in ("127.0.0.1", NODE):
            self.await_success(f"https://{host}:2379/health")
            self.assertEqual(http_get(f"https://{host}:2379/health", ssl.create_default_context(cafile=self.files["caFile"]))[0], 0)

    def test_the_probes_of_the_manifest_pass(self):
        ports = {port["name"]: port["containerPort"] for port in self.container.get("ports", [])}
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            probe = self.container[kind]["httpGet"]
            self.await_success(f"{probe['scheme'].lower()}://{probe['host']}:{ports.get(probe['port'], probe['port'])}{probe['path']}")

    def test_preflight_accepts_conclave_as_external_store(self):
        external = {"external": {"endpoints": [f"https://{NODE}:2379"], **self.files}}
        preflight = ["preflight", "--dry-run"]  # runs all checks, and pulls no images

        def failed_checks():
            output = self.kubeadm(external, *preflight).stdout
            return set(re.findall(r"\[ERROR ([^\]]+)\]", output)), output

        # This machine is no node: the checks for its kernel, runtime and kubelet may fail.
        of_machine, output = failed_checks()
        self.assertEqual([name for name in of_machine if "Etcd" in name], [], output)
        ran = self.kubeadm(external, *preflight, *(f"--ignore-preflight-errors={name}" for name in of_machine))
        self.assertEqual(ran.returncode, 0, ran.stdout)
        self.member.stop()
        self.assertIn("ExternalEtcdVersion", *failed_checks())  # so the store was checked


if __name__ == "__main__":
    provide(KUBERNETES, "kubeadm")
    require("unshare", "ip")
    require_modules(yaml="python3-yaml")
    if os.environ.get("CONCLAVE_TEST_ISOLATED") != "yes":
        os.execvpe(ISOLATED[0], [*ISOLATED, sys.executable, *sys.argv], {**os.environ, "CONCLAVE_TEST_ISOLATED": "yes"})
    main()
