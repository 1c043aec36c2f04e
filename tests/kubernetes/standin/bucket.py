"""A MinIO beside the cluster, for backups."""
from harness import http_get

from .cluster import StandIn
from .isolation import STATE
from .network import GATEWAY

ENDPOINT = f"http://{GATEWAY}:9000"
BUCKET = "backups"
SECRET = "minio"  # in the namespace `default`, for the chart's backup.credentialsSecret
CREDENTIALS = {"AWS_ACCESS_KEY_ID": "conclave", "AWS_SECRET_ACCESS_KEY": "only-for-tests"}


def start_bucket(cluster: StandIn) -> None:
    """Does nothing if an earlier test has started it."""
    data = STATE / "minio"
    if data.exists():
        return
    (data / BUCKET).mkdir(parents=True)  # MinIO takes a directory for an empty bucket
    cluster.spawn("minio", ["env", f"HOME={STATE}", "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=on",
                            f"MINIO_ROOT_USER={CREDENTIALS['AWS_ACCESS_KEY_ID']}", f"MINIO_ROOT_PASSWORD={CREDENTIALS['AWS_SECRET_ACCESS_KEY']}",
                            "minio", "server", "--quiet", "--address", ENDPOINT.removeprefix("http://"), data])
    cluster.kubectl("create", "secret", "generic", SECRET, *(f"--from-literal={name}={value}" for name, value in CREDENTIALS.items()))
    cluster.wait("MinIO is ready", lambda: http_get(f"{ENDPOINT}/minio/health/cluster")[0] == 200)
