"""A certificate authority for one test."""
import base64
import hashlib
import pathlib
import ssl
import subprocess

from .checks import TIMEOUT, require
from .processes import Folder

NEW = ("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2")


class Certificates:
    """Writes ca.pem to `directory`, and NAME.pem and NAME.key for each name. All are valid for 127.0.0.1 and localhost."""

    def __init__(self, directory: Folder, *names: str) -> None:
        require("openssl")
        self.directory = pathlib.Path(directory)
        self.ca = self.certificate("ca")
        self._openssl(*NEW, "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.pem", "-addext", "keyUsage=critical,keyCertSign,cRLSign")
        for name in names:
            self.issue(name)

    def issue(self, name: str, hosts: str = "IP:127.0.0.1,DNS:localhost", subject: str = "") -> None:
        self._openssl(*NEW, "-subj", subject or f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", "-CA", "ca.pem", "-CAkey", "ca.key",
                      "-addext", f"subjectAltName={hosts}", "-addext", "basicConstraints=CA:FALSE")

    def revocation_list(self, *names: str, form: str = "PEM") -> bytes:
        """A list that revokes these certificates, as PEM or DER."""
        serials = [self._openssl("x509", "-in", f"{name}.pem", "-noout", "-serial").decode().strip().removeprefix("serial=") for name in names]
        (self.directory / "index").write_text("".join(f"R\t491231000000Z\t200101000000Z\t{serial}\tunknown\t/CN=x\n" for serial in serials))
        (self.directory / "ca.conf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\ndefault_crl_days=2\n")
        self._openssl("ca", "-config", "ca.conf", "-gencrl", "-cert", "ca.pem", "-keyfile", "ca.key", "-out", "ca.crl")
        return self._openssl("crl", "-in", "ca.crl", "-outform", form)

    def _openssl(self, *words: str) -> bytes:
        return subprocess.run(["openssl", *words], cwd=self.directory, check=True, capture_output=True, timeout=TIMEOUT).stdout

    def certificate(self, name: str) -> str:
        return str(self.directory / f"{name}.pem")

    def key(self, name: str) -> str:
        return str(self.directory / f"{name}.key")

    def member_flags(self, name: str) -> list[str]:
        """The flags of conclaved for TLS with clients and with peers."""
        files = {"cert-file": self.certificate(name), "key-file": self.key(name), "trusted-ca-file": self.ca}
        return [f"--{side}{flag}={file}" for side in ("", "peer-") for flag, file in files.items()]

    def encryption_flags(self, name: str) -> list[str]:
        """Like member_flags, but without a CA for clients, who then need neither a certificate nor a password."""
        return [flag for flag in self.member_flags(name) if not flag.startswith("--trusted-ca-file")]

    def client_flags(self, name: str) -> list[str]:
        """The flags with which conclavectl and etcdctl present the certificate `name`."""
        return ["--cacert", self.ca, "--cert", self.certificate(name), "--key", self.key(name)]

    def client_context(self, name: str | None = None) -> ssl.SSLContext:
        """Trusts the authority, and presents the certificate `name` if there is one."""
        context = ssl.create_default_context(cafile=self.ca)
        if name:
            context.load_cert_chain(self.certificate(name), self.key(name))
        return context

    def browser_flag(self, name: str) -> str:
        """Makes Chromium accept this one certificate."""
        digest = hashlib.sha256(self._openssl("pkey", "-in", f"{name}.key", "-pubout", "-outform", "der")).digest()
        return "--ignore-certificate-errors-spki-list=" + base64.b64encode(digest).decode()
