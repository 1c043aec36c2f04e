"""The state beside the keys. The operator makes it before the first fault, so every recovery and restore must keep it."""
import json
import re
from collections.abc import Iterator
from typing import Any

from deployment import Deployment

LEASE = "1001"


def make_belongings(cluster: Deployment) -> None:
    (cluster.directory / "belongings.toml").write_text(re.sub(r"(?m)^backup-keep\b.*$", "", cluster.ctl("cluster", "show")) + '\nbackup-keep = "3d"\n')
    for command in (("cluster", "apply", "belongings.toml"), ("role", "add", "auditors"), ("role", "grant", "auditors", "read", "--prefix", "books/"),
                    ("user", "add", "auditor", "--no-password"), ("user", "grant", "auditor", "auditors"), ("quota", "set", "books/", "--keys", 7),
                    ("lease", "grant", 86400, "--id", LEASE), ("put", "books/open", "yes", "--lease", LEASE)):
        cluster.ctl(*command)


def missing_belongings(cluster: Deployment) -> Iterator[str]:
    def rows(kind: str) -> Any:
        return json.loads(cluster.ctl("-w", "json", kind, "list"))[f"{kind}s"]

    checks = {"the setting backup-keep": 'backup-keep = "3d"' in cluster.ctl("cluster", "show"),
              "the user auditor": any(row["user"] == "auditor" and row["roles"] == ["auditors"] for row in rows("user")),
              "the role auditors": any(row["role"] == "auditors" and len(row["grants"]) == 1 for row in rows("role")),
              "the quota of books/": any(row["keys"]["limit"] == 7 for row in rows("quota")),
              "the lease of books/open": "books/open" in cluster.ctl("lease", "timetolive", LEASE, "--keys", code=None)}
    return (name for name, exists in checks.items() if not exists)
