#!/usr/bin/env python3
"""certificates_test.py BIN_DIR: conclave admits the certificates that etcd admits, and no others. SEED draws other setups."""
import collections
import os
import random
import ssl
import subprocess

from harness import TIMEOUT, http_get, main, require, wait_for
from like_etcd import LikeEtcd, local_urls, until_done

CA = "basicConstraints=critical,CA:true"
HOST = "subjectAltName=IP:127.0.0.1"
# name: issuer, extensions
AUTHORITIES = {"root": (None, CA), "mid": ("root", CA), "sub": ("mid", CA), "sister": ("root", CA),
               "for-servers": ("root", f"{CA}\nextendedKeyUsage=serverAuth"), "for-any": ("root", f"{CA}\nextendedKeyUsage=anyExtendedKeyUsage"),
               "cannot-sign": ("root", f"{CA}\nkeyUsage=digitalSignature"), "no-ca": ("root", "basicConstraints=CA:false"),
               "unconstrained": ("root", "keyUsage=keyCertSign"), "last": ("root", f"{CA},pathlen:0"), "too-deep": ("last", CA),
               "expired": ("root", CA), "elsewhere": ("root", f"{CA}\nnameConstraints=critical,permitted;IP:10.0.0.0/255.0.0.0"),
               "unconstrained-root": (None, "keyUsage=keyCertSign")}
USAGES = ["", "extendedKeyUsage=clientAuth", "extendedKeyUsage=serverAuth", "extendedKeyUsage=anyExtendedKeyUsage", "extendedKeyUsage=codeSigning",
          "keyUsage=keyEncipherment", "keyUsage=digitalSignature", "nsCertType=server", "1.2.3.4=critical,ASN1:NULL"]


def secure_urls(count):
    return [url.replace("http", "https") for url in local_urls(count)]


class Chains(LikeEtcd):
    def setUp(self):
        super().setUp()
        self.issuers, self.serials = {}, {}
        self.issue("root", *AUTHORITIES["root"])
        self.issue("mid", *AUTHORITIES["mid"])

    def openssl(self, *words, **how):
        return subprocess.run(["openssl", *map(str, words)], cwd=self.group.directory, check=True, capture_output=True, timeout=TIMEOUT, **how).stdout

    def write(self, name, text):
        (self.group.directory / name).write_text(text)
        return self.group.directory / name

    def issue(self, name, issuer, extensions, key="ec -pkeyopt ec_paramgen_curve:prime256v1", serial=None):
        self.issuers[name], self.serials[name] = issuer, serial or 0x1000 + len(self.serials)
        request = self.openssl("req", "-new", "-newkey", *key.split(), "-nodes", "-subj", f"/CN={name}", "-keyout", f"{name}.key")
        self.write("request", request.decode())
        self.write("serial", f"{self.serials[name]:X}\n")
        dates = ["-startdate", "200101000000Z", "-enddate", "210101000000Z" if name == "expired" else "491231000000Z"]
        signer = ["-cert", f"{issuer}.pem", "-keyfile", f"{issuer}.key"] if issuer else ["-selfsign", "-keyfile", f"{name}.key"]
        self.run_ca("", *signer, *dates, "-in", "request", "-notext", "-out", f"{name}.pem", "-extfile", self.write("extensions", extensions))

    def run_ca(self, index, *words):
        self.write("index", index)
        self.write("ca.conf", "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ndefault_md=sha256\ndefault_crl_days=2\n"
                              "crl_extensions=crl\npolicy=any\n[any]\ncommonName=supplied\n[crl]\nauthorityKeyIdentifier=keyid\n")
        return self.openssl("ca", "-batch", "-config", "ca.conf", *words)

    def revoke(self, name):
        issuer = self.issuers[name]
        text = self.run_ca(f"R\t491231000000Z\t200101000000Z\t{self.serials[name]:X}\tunknown\t/CN=x\n",
                           "-gencrl", "-cert", f"{issuer}.pem", "-keyfile", f"{issuer}.key")
        self.openssl("crl", "-outform", "DER", "-out", "list.crl", input=text)
        return ["--client-crl-file", "list.crl"]

    def bundle(self, file, names):
        return self.write(file, "".join((self.group.directory / f"{name}.pem").read_text() for name in names))

    def above(self, name):
        return [self.issuers[name], *self.above(self.issuers[name])] if self.issuers[name] else []

    def serve(self, name, anchors, *flags):
        (client,), (peer,) = secure_urls(1), local_urls(1)
        flags = ["--name", name, "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
                 "--cert-file", "server.pem", "--key-file", "server.key", "--trusted-ca-file", self.bundle(f"{name}.ca", ["server", *anchors]),
                 "--client-cert-auth", "--heartbeat-interval=20", "--election-timeout=200", *flags]
        member = self.group.spawn(name, ["etcd", *flags]) if name.startswith("etcd") else self.spawn(name, *flags)
        wait_for(f"{name} serves", lambda: member.check_runs() and self.admits(client, ["server"]))
        return client

    def admits(self, url, chain):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(self.bundle("chain.pem", chain), self.group.directory / f"{chain[0]}.key")
        return http_get(f"{url}/version", context)[0] == 200

    def test_a_seeded_matrix(self):
        draw = random.Random(int(os.environ.get("SEED", "1")))
        self.issue("server", None, HOST)
        for name in list(AUTHORITIES)[2:]:
            self.issue(name, *AUTHORITIES[name])
        kinds = [(issuer, "") for issuer in AUTHORITIES] + [(draw.choice(["root", "mid", "sub"]), usage) for usage in 2 * USAGES]
        leaves = {f"leaf{number}": kind for number, kind in enumerate(kinds)}
        for name, (issuer, usage) in leaves.items():
            self.issue(name, issuer, f"{HOST}\n{usage}")
        for name in ("mid", "root"):
            self.issue(f"numbered-as-{name}", "mid", HOST, serial=self.serials[name])
        setups = [(["root"], "mid"), (["mid"], None), (["root"], None), (list(AUTHORITIES)[1:], None), (["sub"], "mid"),
                  (["root", "mid"], "numbered-as-mid"), (["root"], "numbered-as-root")]
        setups += [(draw.sample([*AUTHORITIES, "leaf0"], 4), draw.choice(["sub", "sister", "leaf1", "leaf2", None])) for _ in range(4)]
        verdicts, differences = collections.Counter(), []
        for number, (anchors, revoked) in enumerate(setups):
            flags = self.revoke(revoked) if revoked else []
            theirs, ours = (self.serve(f"{system}{number}", anchors, *flags) for system in ("etcd", "conclave"))
            for leaf in 2 * list(leaves):
                sent = [name for name in [*self.above(leaf), "sister"] if draw.random() < 0.75]
                draw.shuffle(sent)
                expected, found = self.admits(theirs, [leaf, *sent]), self.admits(ours, [leaf, *sent])
                verdicts[found] += 1
                # etcd overlooks a revoked authority that the client does not send.
                if found != expected and (found or revoked not in self.above(leaf)):
                    differences.append(f"{'only conclave' if found else 'only etcd'} admits {leaves[leaf]} with {sent}: {anchors=} {revoked=}")
            self.group.kill(*self.group.running())
        self.assertEqual(differences, [], "\n".join(differences))
        self.assertGreater(min(verdicts[True], verdicts[False]), 50)

    def test_revoking_a_client_with_its_authoritys_number_locks_out_only_those_that_etcd_would(self):
        self.issue("server", None, HOST)
        self.issue("old", "mid", HOST, serial=self.serials["mid"])
        self.issue("sub", *AUTHORITIES["sub"])
        self.issue("good", "sub", HOST)
        endpoint = local_urls(1)[0].removeprefix("http://")
        url = self.serve("a", ["sub", "mid", "root"], *self.revoke("old"), "--listen-client", endpoint)
        self.assertEqual([self.admits(url, chain) for chain in (["old"], ["good"], ["good", "sub", "mid"])], [False, True, False])
        subprocess.run([self.programs / "conclavectl", "--endpoints", endpoint, "--cacert", "a.ca", "--cert", "good.pem", "--key", "good.key",
                        "put", "k", "v"], cwd=self.group.directory, check=True, capture_output=True, timeout=TIMEOUT)
        self.revoke("mid")
        self.assertFalse(self.admits(url, ["good"]))

    def pair(self, prefix, *flags):
        peers, clients = dict(zip((f"{prefix}1", f"{prefix}2"), secure_urls(2))), local_urls(2)
        return clients, [self.spawn(name, *self.flags_of(name, peers, client), *flags) for name, client in zip(peers, clients)]

    @staticmethod
    def peer_flags(name, anchor="mid"):
        return ["--peer-cert-file", f"{name}.pem", "--peer-key-file", f"{name}.key", "--peer-trusted-ca-file", f"{anchor}.pem"]

    def test_members_form_a_cluster(self):
        self.issue("encipher", "mid", f"{HOST}\nkeyUsage=keyEncipherment", key="rsa:2048")
        self.issue("listens", "mid", f"{HOST}\nextendedKeyUsage=serverAuth")
        self.issue("calls", "mid", "extendedKeyUsage=clientAuth")
        self.issue("old", "mid", HOST, serial=self.serials["mid"])
        setups = {"revoked": [*self.peer_flags("encipher"), "--peer-crl-file", self.revoke("old")[1]],
                  "usage": self.peer_flags("encipher"), "auto": ["--peer-auto-tls"],
                  "two": [*self.peer_flags("listens"), "--peer-client-cert-file", "calls.pem", "--peer-client-key-file", "calls.key"]}
        for name, flags in setups.items():
            (first, second), members = self.pair(name, *flags)
            until_done(first, "put", "k", name)
            self.assertEqual(until_done(second, "get", "k"), f"k\n{name}\n")
            self.group.kill(*members)

    def test_what_cannot_work_stops_the_start(self):
        cases = {"listens": ("mid", f"{HOST}\nextendedKeyUsage=serverAuth", "lacks clientAuth"),
                 "calls": ("mid", f"{HOST}\nextendedKeyUsage=clientAuth", "lacks serverAuth"),
                 "other": ("mid", "subjectAltName=DNS:other", "another host"), "stranger": ("root", HOST, "untrusted"),
                 "expired": ("mid", HOST, "expired on")}
        for name, (issuer, extensions, reason) in cases.items():
            self.issue(name, issuer, extensions)
            for member in self.pair(name, *self.peer_flags(name))[1]:
                self.assertNotEqual(member.process.wait(TIMEOUT), 0)
                self.assertRegex(member.output(), f"would refuse {name}.pem.*{reason}")

    def test_a_certificate_that_clients_would_refuse_is_named(self):
        self.issue("server", "mid", "extendedKeyUsage=clientAuth")
        self.serve("a", ["mid"])
        self.assertIn("will refuse server.pem: its extended key usage lacks serverAuth", self.group["a"].output())

    def test_a_native_client_trusts_an_intermediate(self):
        self.issue("server", "mid", HOST)
        endpoint = local_urls(1)[0].removeprefix("http://")
        self.serve("a", ["mid"], "--listen-client", endpoint)
        subprocess.run([self.programs / "conclavectl", "--endpoints", endpoint, "--cacert", "mid.pem", "--cert", "server.pem", "--key", "server.key",
                        "put", "k", "v"], cwd=self.group.directory, check=True, capture_output=True, timeout=TIMEOUT)


if __name__ == "__main__":
    require("etcd", "etcdctl", "openssl")
    main()
