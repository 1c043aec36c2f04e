"""etcd with its defaults: an acknowledged write has been flushed by a majority."""
import harness

QUOTA_BYTES = 8 << 30  # the default of 2 GiB is less than the large workloads write


class Etcd(harness.Etcd):
    name = "etcd"

    def __init__(self, directory, program="etcd"):
        super().__init__(3, ["--quota-backend-bytes", QUOTA_BYTES], program=program, parent=directory)
        self.start_options["start_new_session"] = True
