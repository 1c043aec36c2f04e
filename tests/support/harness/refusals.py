"""The errors after which a test may repeat a request, as patterns for `retry`."""
# The target of a transfer did not catch up within an election timeout.
TRANSFER_ABORTED = "the leadership transfer was aborted"
# etcd's API leaves it to the caller to repeat a request during an election. conclave's own clients do that themselves.
ELECTION = "etcdserver: (no leader|leader changed|request timed out)"
# A member that was only launched does not serve yet.
STARTING = "Connection refused|waiting to start|is joining"
