"""A real MinIO on a loopback port. Unlike the mocks it checks signatures and checksums as S3 does."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import urllib.request

from real import free_ports, wait_until

CREDENTIALS = {"AWS_ACCESS_KEY_ID": "conclave", "AWS_SECRET_ACCESS_KEY": "a/secret+with:signs", "AWS_REGION": "eu-north-1"}
INSTALL_SECONDS = 300
SKIPPED = 77  # SKIP_RETURN_CODE in tests/CMakeLists.txt


def find_minio(build):
    """The program from PATH, else conda-forge's, installed once below `build`. Without either the test is skipped, or fails in CI."""
    if found := shutil.which("minio"):
        return pathlib.Path(found)
    folder = pathlib.Path(build) / "minio"
    program = folder / "bin/minio"
    if not program.exists() and shutil.which("micromamba"):
        shutil.rmtree(folder, ignore_errors=True)  # an installation that was interrupted
        subprocess.run(["micromamba", "create", "--quiet", "--yes", "--prefix", folder, "--override-channels", "--channel", "conda-forge",
                        "minio-server"], timeout=INSTALL_SECONDS, check=True)
    if program.exists():
        return program
    required = os.environ.get("CI", "").lower() in ("true", "1")
    print(f"{'FAILED' if required else 'SKIPPED'}: this test needs minio on PATH, or micromamba to install conda-forge's minio-server")
    sys.exit(1 if required else SKIPPED)


class Minio:
    def __init__(self, program, folder):
        port, = free_ports(1)
        self.endpoint = f"http://127.0.0.1:{port}"
        (folder / "data").mkdir(parents=True)
        # MINIO_UPDATE=off keeps it from asking its maker for a newer release. MINIO_CI_CD lets it use the root file system.
        environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CI_CD": "on",
                       "MINIO_ROOT_USER": CREDENTIALS["AWS_ACCESS_KEY_ID"], "MINIO_ROOT_PASSWORD": CREDENTIALS["AWS_SECRET_ACCESS_KEY"],
                       "MINIO_SITE_REGION": CREDENTIALS["AWS_REGION"]}
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen([program, "server", "--quiet", "--address", f"127.0.0.1:{port}", folder / "data"],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment)
        try:
            wait_until(lambda: self.process.poll() is not None or self.is_ready(), "MinIO")
            assert self.process.poll() is None, (folder / "log").read_text()
        except BaseException:
            self.close()
            raise

    def is_ready(self):
        with contextlib.suppress(OSError), urllib.request.urlopen(f"{self.endpoint}/minio/health/cluster", timeout=5):
            return True
        return False

    def make_bucket(self, name, object_lock=False):
        self.request(name, "-H", f"x-amz-bucket-object-lock-enabled: {str(object_lock).lower()}")
        if object_lock:
            self.request(f"{name}?object-lock=", "--data-binary",
                         "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Mode>GOVERNANCE</Mode>"
                         "<Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")

    def request(self, path, *options):
        subprocess.run(["curl", "--silent", "--show-error", "--fail-with-body", "-X", "PUT", "--aws-sigv4", f"aws:amz:{CREDENTIALS['AWS_REGION']}:s3",
                        "--user", f"{CREDENTIALS['AWS_ACCESS_KEY_ID']}:{CREDENTIALS['AWS_SECRET_ACCESS_KEY']}",
                        "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *options, f"{self.endpoint}/{path}"], timeout=30, check=True)

    def close(self):
        self.process.kill()
        self.process.wait()
