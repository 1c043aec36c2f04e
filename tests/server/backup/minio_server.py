"""A real MinIO on a loopback port. Unlike the mocks it checks signatures and checksums as S3 does. Debian has no package of it."""
import contextlib
import os
import pathlib
import shutil
import subprocess

from harness import Group, Process, free_ports, http_get, report_skipped, require, wait_for
from harness.cache import MINIO, conda_programs
from scripted_aws import ScriptedAws

CREDENTIALS = {"AWS_ACCESS_KEY_ID": "conclave", "AWS_SECRET_ACCESS_KEY": "a/secret+with:signs", "AWS_REGION": "eu-north-1"}
NO_MINIO = "the checks against a real MinIO; put minio on PATH, or install micromamba so that the tests install it"


def find_minio():
    """The program from PATH, else conda-forge's, else None."""
    if found := shutil.which("minio"):
        return pathlib.Path(found)
    folder = conda_programs(*MINIO)
    return folder / "minio" if folder else None


@contextlib.contextmanager
def s3_server():
    """Yields the endpoint of a server with the bucket `backups`, and its Minio. Without MinIO that is None, and the server is ScriptedAws."""
    if program := find_minio():
        with Minio(program) as minio:
            minio.make_bucket("backups")
            yield minio.endpoint, minio
    else:
        report_skipped(NO_MINIO)
        with contextlib.closing(ScriptedAws()) as stand_in:
            yield stand_in.url, None


class Minio(Group):
    def __init__(self, program):
        require("curl")
        super().__init__()
        folder = self.directory
        port, = free_ports(1)
        self.endpoint = f"http://127.0.0.1:{port}"
        (folder / "data").mkdir(parents=True)
        # MINIO_UPDATE=off keeps it from asking its maker for a newer release. MINIO_CI_CD lets it use the root file system.
        environment = {"PATH": os.environ["PATH"], "HOME": str(folder), "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CI_CD": "on",
                       "MINIO_ROOT_USER": CREDENTIALS["AWS_ACCESS_KEY_ID"], "MINIO_ROOT_PASSWORD": CREDENTIALS["AWS_SECRET_ACCESS_KEY"],
                       "MINIO_SITE_REGION": CREDENTIALS["AWS_REGION"]}
        self.start_options["env"] = environment
        Process(self, "minio", [program, "server", "--quiet", "--address", f"127.0.0.1:{port}", folder / "data"])

    def await_ready(self):
        wait_for("MinIO is ready", lambda: self[0].check_runs() and http_get(f"{self.endpoint}/minio/health/cluster")[0] == 200)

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
