#!/usr/bin/env python3
"""options_test.py BIN_DIR: `conclaved --as-etcd` runs with the flags and variables that were written for etcd."""
import json
import os
import re
import socket
import subprocess

from harness import TIMEOUT, Certificates, Stream, encode, free_ports, http_get, main, require, wait_for
from harness.etcd import kubeadm_arguments
from like_etcd import LikeEtcd, etcdctl, local_urls, until_done


class AsEtcd(LikeEtcd):
    def test_every_option_of_the_installed_etcd_is_known(self):
        text = subprocess.run(["etcd", "--help"], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        flags = set(re.findall(r"^  (--[a-z][a-z0-9-]+)", text.stdout + text.stderr, re.M))
        self.assertGreater(len(flags), 70)
        # All flags are read before any value is judged, so the error is about the last word only if the others are known.
        ran = subprocess.run([*self.program, *(f"{flag}=1" for flag in flags), "last"], capture_output=True, text=True, timeout=TIMEOUT)
        self.assertIn("unexpected argument 'last'", ran.stderr)

    def test_the_arguments_of_kubeadm(self):
        certificates = Certificates(self.folder, "apiserver")
        certificates.issue("node", "IP:127.0.0.1,IP:127.0.0.2")
        client, peer, metrics = free_ports(3)
        member = self.start("node", *kubeadm_arguments("node", "127.0.0.2", self.folder, (client, peer, metrics)),
                            f"--initial-cluster=node=https://127.0.0.2:{peer}")
        tls = ["--cacert", certificates.ca, "--cert", certificates.certificate("apiserver"), "--key", certificates.key("apiserver")]
        until_done(f"https://127.0.0.1:{client}", *tls, "put", "k", "v")
        self.assertEqual(until_done(f"https://127.0.0.2:{client}", *tls, "get", "k"), "k\nv\n")
        listed = f"node, https://127.0.0.2:{peer}, https://127.0.0.2:{client}"
        wait_for("the member is listed", lambda: listed in until_done(f"https://127.0.0.1:{client}", *tls, "member", "list"))
        for host in ("127.0.0.1", "127.0.0.2"):
            self.assertEqual(http_get(f"https://{host}:{client}/version", certificates.client_context())[0], 0)
        self.assertEqual(re.findall(r'"configuration","what":"(\S+)', member.output()), ["--feature-gates"])
        for probe in ("livez", "readyz"):
            wait_for(f"/{probe} succeeds", lambda: http_get(f"http://127.0.0.1:{metrics}/{probe}")[0] == 200)

    def test_every_metrics_url_is_served(self):
        urls = local_urls(2)
        self.start_alone("--listen-metrics-urls", ",".join(urls))
        for url in urls:
            wait_for(f"{url} is ready", lambda: http_get(f"{url}/readyz")[0] == 200)

    def test_an_authority_demands_certificates_on_https_only_and_logs_nobody_in(self):
        certificates = Certificates(self.folder, "server")
        certificates.issue("root", subject="/CN=other/CN=root")  # etcd takes the last common name
        plain, secure, peer = local_urls(3)
        secure = secure.replace("http", "https")
        flags = ["--listen-client-urls", f"{plain},{secure}", "--listen-peer-urls", peer, "--trusted-ca-file", certificates.ca,
                 "--cert-file", certificates.certificate("server"), "--key-file", certificates.key("server"), "--log-level", "error"]
        member = self.start("mixed", *flags)
        self.assertIn(f"{plain} is served without TLS", member.output())
        self.assertEqual(http_get(f"{secure}/version", certificates.client_context())[0], 0)
        self.assertEqual(http_get(f"{secure}/version", certificates.client_context("root"))[0], 200)
        until_done(plain, "put", "k", "v")
        for words in ("user add root:secret", "role add root", "user grant-role root root", "auth enable"):
            self.assertEqual(etcdctl(plain, *words.split()).returncode, 0, words)
        get = ["--cacert", certificates.ca, "--cert", certificates.certificate("root"), "--key", certificates.key("root"), "get", "k"]

        def native_get():
            endpoint = re.search(r"ready: \S+ clients (\S+)", member.output())[1]
            return subprocess.run([self.programs / "conclavectl", "--endpoints", endpoint, "--timeout", "30s", *get],
                                  capture_output=True, text=True, timeout=TIMEOUT, check=False)

        self.assertIn("user name is empty", etcdctl(secure, *get).stderr)
        self.assertIn("unauthenticated", native_get().stderr)
        member.stop()
        member = self.start("mixed", *flags, "--client-cert-auth")
        self.assertEqual(until_done(secure, *get), "k\nv\n")
        self.assertEqual(native_get().returncode, 0)

    def start_cluster(self, names, **variables):
        """The members are configured as Debian's unit does it, and reached at the second of their peer URLs."""
        urls = {name: local_urls(3) for name in names}
        for name, (client, unused, peer) in urls.items():
            self.start(name, ETCD_NAME=name, ETCD_LISTEN_CLIENT_URLS=client, ETCD_ADVERTISE_CLIENT_URLS=client,
                       ETCD_LISTEN_PEER_URLS=f"{unused},{peer}", ETCD_INITIAL_ADVERTISE_PEER_URLS=peer, ETCD_INITIAL_CLUSTER_STATE="new",
                       ETCD_INITIAL_CLUSTER=",".join(f"{other}={its[2]}" for other, its in urls.items()), **variables)
        return [client for client, _, _ in urls.values()]

    def test_members_on_one_host_form_a_cluster_that_outlives_them(self):
        first, second, third = self.start_cluster("abc", ETCD_HEARTBEAT_INTERVAL=50, ETCD_ELECTION_TIMEOUT=1000)
        until_done(first, "put", "k", "v")
        for client in (second, third):
            self.assertEqual(until_done(client, "get", "k"), "k\nv\n")
            wait_for("all client URLs are listed", lambda: all(url in until_done(client, "member", "list") for url in (first, second, third)))
        self.group.stop()
        ran = subprocess.run([self.programs / "conclave-restore", "--from", self.group.directory / "a.etcd", "--data-dir", self.folder / "new",
                              "--cluster-token", "second"], capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(ran.returncode, 0, ran.stderr)

    def test_a_member_joins_with_the_variables_of_member_add(self):
        (first,) = self.start_cluster("a")
        until_done(first, "put", "k", "v")
        client, peer = local_urls(2)
        added = until_done(first, "member", "add", "b", "--peer-urls", peer)
        variables = dict(re.findall(r'^(ETCD_\w+)="(.*)"$', added, re.M))
        self.assertEqual(variables["ETCD_INITIAL_CLUSTER_STATE"], "existing")
        for _ in ("first start", "restart"):
            member = self.start("b", "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, **variables)
            self.assertEqual(until_done(client, "get", "k"), "k\nv\n")
            member.stop()

    def test_restore_from_works_beside_the_flags_of_etcd(self):
        client, member = self.start_alone()
        until_done(client, "put", "k", "v")
        until_done(client, "snapshot", "save", self.folder / "backup.db")
        member.stop()
        client, _ = self.start_alone("--name", "restored", "--restore-from", self.folder / "backup.db")
        self.assertEqual(until_done(client, "get", "k"), "k\nv\n")

    def test_an_incomplete_import_starts_no_second_cluster(self):
        self.save_snapshot()
        peers = dict(zip("abc", local_urls(3)))
        self.import_into("a")
        self.import_into("b", "--members", ",".join(f"{name}={url.removeprefix('http://')}" for name, url in peers.items()))
        self.start("b", *self.flags_of("b", peers, *local_urls(1)))
        for name, message in (("a", "restored for a cluster of one member"), ("c", "b has the data of a cluster that lists c")):
            member = self.spawn(name, *self.flags_of(name, peers, *local_urls(1)))
            self.assertEqual(member.process.wait(TIMEOUT), 1)
            self.assertIn(message, member.output())

    def test_a_member_with_the_old_token_joins_after_an_import_without_it(self):
        self.save_snapshot()
        first, second, *urls = local_urls(4)
        peers = dict(zip("ab", urls))
        self.import_into("a", "--members", f"a={peers['a'].removeprefix('http://')}")
        self.start("a", *self.flags_of("a", {"a": peers["a"]}, first))
        until_done(first, "member", "add", "b", "--learner", "--peer-urls", peers["b"])
        self.start("b", *self.flags_of("b", peers, second), "--initial-cluster-state", "existing")
        self.assertEqual(until_done(second, "get", "k"), "k\nv\n")

    def test_progress_notifications_come_at_the_given_interval(self):
        client, _ = self.start_alone("--experimental-watch-progress-notify-interval=100ms")
        until_done(client, "put", "k", "v")
        watch = Stream(int(client.rpartition(":")[2]), "/v3/watch")
        self.addCleanup(watch.socket.close)
        watch.send(json.dumps({"create_request": {"key": encode("k"), "progress_notify": True}}).encode())
        self.assertIn('"created":true', watch.read(1))
        messages = []
        # At the default of ten seconds, these would outlast the wait.
        wait_for("ten notifications", lambda: messages.append(json.loads(watch.read(1))) or len(messages) == 10)
        self.assertEqual({tuple(message["result"]) for message in messages}, {("header",)})

    def test_under_the_name_etcd_it_notifies_systemd(self):
        self.program = [self.folder / "etcd"]
        self.program[0].symlink_to(self.programs / "conclaved")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.bind(str(self.folder / "notify"))
            systemd.settimeout(TIMEOUT)
            client, _ = self.start_alone(NOTIFY_SOCKET=self.folder / "notify")
            self.assertEqual([systemd.recv(100), systemd.recv(100)], [b"STATUS=starting: loading the data", b"READY=1\nSTATUS=running"])
        self.assertEqual(http_get(f"{client}/version")[0], 200)

    def test_a_data_directory_of_etcd_is_left_untouched(self):
        (self.folder / "member/snap").mkdir(parents=True)
        client, peer = local_urls(2)
        member = self.spawn("old", "--data-dir", self.folder, "--listen-client-urls", client, "--listen-peer-urls", peer)
        self.assertEqual(member.process.wait(TIMEOUT), 1)
        self.assertIn("is a data directory of etcd", member.output())
        self.assertEqual(os.listdir(self.folder), ["member"])

    def test_etcd_refuses_the_directory_of_a_member(self):
        def check_refused(name):
            directory = self.group.directory / f"{name}.etcd"
            client, peer = local_urls(2)
            etcd = self.group.spawn("etcd", ["etcd", "--data-dir", directory, *self.flags_of(name, {name: peer}, client)])
            wait_for("etcd exits or serves", lambda: not etcd.runs() or http_get(f"{client}/health")[0] == 200)
            self.assertFalse(etcd.runs(), f"etcd serves on the directory of {name}")
            self.assertRegex(etcd.output(), f"{directory}/member.*not a directory")

        self.save_snapshot()
        check_refused("default")
        self.import_into("imported")
        check_refused("imported")
        (self.group.directory / "default.etcd/member").unlink()  # as 0.6.0 has left it
        client, member = self.start_alone()
        self.assertEqual(until_done(client, "get", "k"), "k\nv\n")
        member.stop()
        check_refused("default")

    def test_without_the_flag_a_variable_causes_a_warning(self):
        self.program.remove("--as-etcd")
        member = self.start("own", "--listen-client=127.0.0.1:0", "--listen-peer=127.0.0.1:0", ETCD_CLIENT_CERT_AUTH="true")
        self.assertIn("ETCD_CLIENT_CERT_AUTH is ignored", member.output())


if __name__ == "__main__":
    require("etcd", "etcdctl")
    main()
