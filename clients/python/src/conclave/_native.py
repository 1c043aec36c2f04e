"""The C API for ctypes. Generated from the C headers by clients/python/tools/generate.py: do not edit.

Handles and callbacks are c_void_p. The ready-made callbacks conclave_complete_* are addresses.
Only functions that may wait release the interpreter's lock.
"""
import ctypes
from ctypes import POINTER, c_bool, c_char, c_char_p, c_int, c_int64, c_size_t, c_uint, c_uint16, c_uint32, c_uint64, c_void_p
from typing import Any

from ._library import address, function


class Data(c_char_p):
    """Accepts bytes and keeps them alive. Unlike c_char_p it is not cut at the first zero byte when it is read."""


CONCLAVE_DEFAULT_TIMEOUT = -1
CONCLAVE_FOREVER = 9223372036854775807
CONCLAVE_TAG_COUNT = 8796093022208
CONCLAVE_OK = 0
CONCLAVE_INVALID_ARGUMENT = 1
CONCLAVE_MALFORMED = 2
CONCLAVE_TOO_LARGE = 3
CONCLAVE_UNSUPPORTED = 4
CONCLAVE_KEY_NOT_FOUND = 10
CONCLAVE_FENCED = 11
CONCLAVE_COMPACTED = 12
CONCLAVE_FUTURE_REVISION = 13
CONCLAVE_LEASE_NOT_FOUND = 14
CONCLAVE_LEASE_EXISTS = 15
CONCLAVE_SESSION_EXPIRED = 16
CONCLAVE_STALE_SEQUENCE = 17
CONCLAVE_SEQUENCE_WINDOW = 18
CONCLAVE_NO_SPACE = 19
CONCLAVE_OUTCOME_FORGOTTEN = 20
CONCLAVE_DUPLICATE_KEY = 21
CONCLAVE_CONDITION_FAILED = 22
CONCLAVE_NOT_LEADER = 30
CONCLAVE_NO_LEADER = 31
CONCLAVE_DROPPED = 32
CONCLAVE_OVERLOADED = 33
CONCLAVE_WRONG_CLUSTER = 34
CONCLAVE_WRONG_MEMBER = 35
CONCLAVE_VERSION_MISMATCH = 36
CONCLAVE_MEMBERSHIP_BUSY = 37
CONCLAVE_UNAUTHENTICATED = 40
CONCLAVE_PERMISSION_DENIED = 41
CONCLAVE_TIMEOUT = 50
CONCLAVE_CONNECTION_LOST = 51
CONCLAVE_UNKNOWN_OUTCOME = 52
CONCLAVE_NOT_SENT = 60
CONCLAVE_CANCELLED = 61
CONCLAVE_SHUTTING_DOWN = 62
CONCLAVE_CORRUPTION = 63
CONCLAVE_IO_ERROR = 64
CONCLAVE_ALREADY_EXISTS = 65
CONCLAVE_INTERNAL = 66
CONCLAVE_DEADLINE_EXCEEDED = 67
CONCLAVE_WOULD_DEADLOCK = 1000
CONCLAVE_NO_MEMORY = 1001
CONCLAVE_HELD = 1002
CONCLAVE_DEFINITE = 0
CONCLAVE_UNKNOWN = 1
CONCLAVE_NEWS_UNREACHABLE = 0
CONCLAVE_NEWS_REACHABLE = 1
CONCLAVE_NEWS_FILES_NOT_READ = 2
CONCLAVE_NEWS_REPLACED = 3
CONCLAVE_NEWS_LOGIN_REFUSED = 4
CONCLAVE_NEWS_WARNING = 5
CONCLAVE_REPLY_RANGE = 1
CONCLAVE_REPLY_PUT = 2
CONCLAVE_REPLY_DELETE = 3
CONCLAVE_REPLY_TXN = 4
CONCLAVE_REPLY_LEASES = 5
CONCLAVE_REPLY_COUNT = 6
CONCLAVE_REPLY_STATUS = 7
CONCLAVE_REPLY_MEMBERS = 8
CONCLAVE_REPLY_HASH = 9
CONCLAVE_REPLY_ACKNOWLEDGED = 10
CONCLAVE_REPLY_ACCESS = 11
CONCLAVE_KEYS_SINGLE = 0
CONCLAVE_KEYS_RANGE = 1
CONCLAVE_KEYS_PREFIX = 2
CONCLAVE_KEYS_FROM = 3
CONCLAVE_LINEARIZABLE = 0
CONCLAVE_SERIALIZABLE = 1
CONCLAVE_AT_LEAST_REVISION = 2
CONCLAVE_AT_MOST_OLD = 3
CONCLAVE_SORT_KEY = 0
CONCLAVE_SORT_VERSION = 1
CONCLAVE_SORT_CREATE = 2
CONCLAVE_SORT_MOD = 3
CONCLAVE_SORT_VALUE = 4
CONCLAVE_PERMISSION_READ = 0
CONCLAVE_PERMISSION_WRITE = 1
CONCLAVE_PERMISSION_READ_WRITE = 2
CONCLAVE_ACCESS_ENABLE = 1
CONCLAVE_ACCESS_DISABLE = 2
CONCLAVE_ACCESS_USER_ADD = 3
CONCLAVE_ACCESS_USER_REMOVE = 4
CONCLAVE_ACCESS_USER_PASSWORD = 5
CONCLAVE_ACCESS_USER_GRANT = 6
CONCLAVE_ACCESS_USER_REVOKE = 7
CONCLAVE_ACCESS_USER_HOME = 8
CONCLAVE_ACCESS_USER_RATE = 9
CONCLAVE_ACCESS_ROLE_ADD = 10
CONCLAVE_ACCESS_ROLE_REMOVE = 11
CONCLAVE_ACCESS_ROLE_GRANT = 12
CONCLAVE_ACCESS_ROLE_REVOKE = 13
CONCLAVE_ACCESS_QUOTA_SET = 14
CONCLAVE_ACCESS_QUOTA_REMOVE = 15
CONCLAVE_LEASE_ALIVE = 0
CONCLAVE_LEASE_JEOPARDY = 1
CONCLAVE_LEASE_LOST = 2
CONCLAVE_THEN = 0
CONCLAVE_ELSE = 1
CONCLAVE_COMPARE_VERSION = 0
CONCLAVE_COMPARE_CREATE = 1
CONCLAVE_COMPARE_MOD = 2
CONCLAVE_COMPARE_VALUE = 3
CONCLAVE_COMPARE_LEASE = 4
CONCLAVE_COMPARE_EXISTENCE = 5
CONCLAVE_EQUAL = 0
CONCLAVE_NOT_EQUAL = 1
CONCLAVE_LESS = 2
CONCLAVE_GREATER = 3
CONCLAVE_ITEM_READY = 0
CONCLAVE_ITEM_TAKEN = 1
CONCLAVE_ITEM_DELAYED = 2
CONCLAVE_ITEM_RETURNING = 3
CONCLAVE_ITEM_DEAD = 4
CONCLAVE_INSTANCE_UP = 0
CONCLAVE_INSTANCE_DRAINING = 1
CONCLAVE_INSTANCE_UNHEALTHY = 2
CONCLAVE_REGISTRATION_WAITING = 0
CONCLAVE_REGISTRATION_REGISTERED = 1
CONCLAVE_REGISTRATION_REPLACED = 2
CONCLAVE_REGISTRATION_ENDED = 3
CONCLAVE_PICK_BY_TURN = 0
CONCLAVE_PICK_BY_WEIGHT = 1
CONCLAVE_NOTICE_EVENTS = 1
CONCLAVE_NOTICE_PROGRESS = 2
CONCLAVE_NOTICE_TURN = 3
CONCLAVE_NOTICE_ENDED = 4
CONCLAVE_EVENT_PUT = 0
CONCLAVE_EVENT_DELETE = 1
CONCLAVE_EVENT_LEASE_EXPIRED = 2
CONCLAVE_EVENT_LEASE_REVOKED = 3
CONCLAVE_COMPLETION_DONE = 1
CONCLAVE_COMPLETION_REPLY = 2
CONCLAVE_COMPLETION_REVISION = 3
CONCLAVE_COMPLETION_NUMBER = 4
CONCLAVE_COMPLETION_LEASE = 5
CONCLAVE_COMPLETION_HOLD = 6
CONCLAVE_COMPLETION_HOLDS = 7
CONCLAVE_COMPLETION_LINE = 8
CONCLAVE_COMPLETION_LEADERSHIP = 9
CONCLAVE_COMPLETION_LEADER = 10
CONCLAVE_COMPLETION_PUSHED = 11
CONCLAVE_COMPLETION_ITEM = 12
CONCLAVE_COMPLETION_ITEMS = 13
CONCLAVE_COMPLETION_GUARD = 14
CONCLAVE_COMPLETION_QUEUE_COUNTS = 15
CONCLAVE_COMPLETION_QUEUE_PAGE = 16
CONCLAVE_COMPLETION_REBOOT_SLOT = 17
CONCLAVE_COMPLETION_REBOOT_STATUS = 18
CONCLAVE_COMPLETION_PART = 19
CONCLAVE_COMPLETION_LOST = 20
CONCLAVE_COMPLETION_JEOPARDY = 21
CONCLAVE_COMPLETION_STOP = 22
CONCLAVE_COMPLETION_LEASE_STATE = 23
CONCLAVE_COMPLETION_NEWS = 24
CONCLAVE_COMPLETION_REGISTRATION = 25
CONCLAVE_COMPLETION_INSTANCES = 26
CONCLAVE_COMPLETION_VIEW_STEP = 27
CONCLAVE_COMPLETION_NOTICE = 28
CONCLAVE_COMPLETION_COMPUTE = 29
CONCLAVE_COMPLETION_TERM = 30
CONCLAVE_RW_READ = 0
CONCLAVE_RW_WRITE = 1


class conclave_bytes(ctypes.Structure):
    _fields_ = [
        ("data", Data),
        ("size", c_size_t),
    ]

    def read(self) -> bytes:
        return ctypes.string_at(self.data, self.size)


class conclave_error(ctypes.Structure):
    _fields_ = [
        ("code", c_uint),
        ("certainty", c_uint),
        ("message", c_char * 248),
    ]


class conclave_guard(ctypes.Structure):
    _fields_ = [
        ("lease", c_uint64),
        ("create_revision", c_uint64),
        ("key", conclave_bytes),
    ]


class conclave_client_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("endpoints", c_char_p),
        ("name", c_char_p),
        ("request_timeout_ms", c_int64),
        ("connect_timeout_ms", c_int64),
        ("session_ttl_ms", c_int64),
        ("without_session", c_bool),
        ("stay", c_bool),
        ("tls", c_bool),
        ("tls_ca_file", c_char_p),
        ("tls_cert_file", c_char_p),
        ("tls_key_file", c_char_p),
        ("tls_server_name", c_char_p),
        ("on_news", c_void_p),
        ("news_user", c_void_p),
        ("user", c_char_p),
        ("password", c_char_p),
        ("password_file", c_char_p),
        ("follow_restore", c_bool),
        ("zone", c_char_p),
        ("connection_file", c_char_p),
    ]


class conclave_stats(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("requests", c_uint64),
        ("failures", c_uint64),
        ("pending", c_uint64),
        ("retries", c_uint64),
        ("reconnects", c_uint64),
        ("latency_sum_us", c_int64),
        ("latency_max_us", c_int64),
        ("member", c_uint64),
        ("endpoint", c_char * 264),
    ]


class conclave_header(ctypes.Structure):
    _fields_ = [
        ("cluster", c_uint64),
        ("member", c_uint64),
        ("leader", c_uint64),
        ("term", c_uint64),
        ("revision", c_uint64),
    ]


class conclave_kv(ctypes.Structure):
    _fields_ = [
        ("key", conclave_bytes),
        ("value", conclave_bytes),
        ("create_revision", c_uint64),
        ("mod_revision", c_uint64),
        ("version", c_uint64),
        ("lease", c_uint64),
    ]


class conclave_lease_info(ctypes.Structure):
    _fields_ = [
        ("id", c_uint64),
        ("granted_ms", c_int64),
        ("remaining_ms", c_int64),
        ("owner", c_char_p),
        ("note", c_char_p),
        ("session", c_bool),
        ("key_count", c_uint64),
        ("keys", POINTER(conclave_bytes)),
        ("keys_size", c_size_t),
    ]


class conclave_member(ctypes.Structure):
    _fields_ = [
        ("id", c_uint64),
        ("name", c_char_p),
        ("peer_address", c_char_p),
        ("client_address", c_char_p),
        ("voter", c_bool),
    ]


class conclave_status(ctypes.Structure):
    _fields_ = [
        ("name", c_char_p),
        ("role", c_char_p),
        ("version", c_char_p),
        ("member", c_uint64),
        ("leader", c_uint64),
        ("cluster", c_uint64),
        ("term", c_uint64),
        ("index", c_uint64),
        ("committed", c_uint64),
        ("applied", c_uint64),
        ("durable", c_uint64),
        ("revision", c_uint64),
        ("compacted", c_uint64),
        ("db_size", c_uint64),
        ("data_bytes", c_uint64),
        ("key_count", c_uint64),
        ("lease_count", c_uint64),
        ("watch_count", c_uint64),
        ("connection_count", c_uint64),
        ("cluster_time_ms", c_int64),
        ("machine_version", c_uint64),
        ("alarms", POINTER(c_char_p)),
        ("alarms_size", c_size_t),
    ]


class conclave_hash(ctypes.Structure):
    _fields_ = [
        ("applied", c_uint64),
        ("revision", c_uint64),
        ("hash", c_uint64),
    ]


class conclave_keys(ctypes.Structure):
    _fields_ = [
        ("kind", c_uint),
        ("begin", conclave_bytes),
        ("end", conclave_bytes),
    ]


class conclave_put_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("lease", c_uint64),
        ("want_previous", c_bool),
        ("ignore_value", c_bool),
        ("ignore_lease", c_bool),
        ("sequence", c_bool),
        ("guards", POINTER(conclave_guard)),
        ("guards_size", c_size_t),
    ]


class conclave_range_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("consistency", c_uint),
        ("at_least", c_uint64),
        ("age_ms", c_int64),
        ("at", c_uint64),
        ("limit", c_uint64),
        ("limit_bytes", c_uint64),
        ("keys_only", c_bool),
        ("count_only", c_bool),
        ("descending", c_bool),
        ("sort", c_uint),
        ("min_mod", c_uint64),
        ("max_mod", c_uint64),
        ("min_create", c_uint64),
        ("max_create", c_uint64),
        ("guards", POINTER(conclave_guard)),
        ("guards_size", c_size_t),
    ]


class conclave_delete_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("want_previous", c_bool),
        ("guards", POINTER(conclave_guard)),
        ("guards_size", c_size_t),
    ]


class conclave_access(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("verb", c_uint),
        ("user", c_char_p),
        ("password", c_char_p),
        ("role", c_char_p),
        ("keys", conclave_keys),
        ("permission", c_uint),
        ("prefix", conclave_bytes),
        ("rate", c_uint64),
        ("bytes_max", c_uint64),
        ("keys_max", c_uint64),
        ("leases_max", c_uint64),
        ("watches_max", c_uint64),
    ]


class conclave_access_user(ctypes.Structure):
    _fields_ = [
        ("name", c_char_p),
        ("roles", POINTER(c_char_p)),
        ("roles_size", c_size_t),
        ("home", conclave_bytes),
        ("rate", c_uint64),
        ("has_password", c_bool),
    ]


class conclave_access_grant(ctypes.Structure):
    _fields_ = [
        ("role", c_char_p),
        ("keys", conclave_keys),
        ("permission", c_uint),
    ]


class conclave_access_quota(ctypes.Structure):
    _fields_ = [
        ("prefix", conclave_bytes),
        ("bytes_max", c_uint64),
        ("keys_max", c_uint64),
        ("leases_max", c_uint64),
        ("watches_max", c_uint64),
        ("bytes_used", c_uint64),
        ("keys_used", c_uint64),
        ("leases_used", c_uint64),
        ("watches_used", c_uint64),
    ]


class conclave_lock_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("ttl_ms", c_int64),
        ("owner", c_char_p),
        ("note", c_char_p),
        ("lock_delay_ms", c_int64),
    ]


class conclave_holder(ctypes.Structure):
    _fields_ = [
        ("key", conclave_bytes),
        ("token", c_uint64),
        ("lease", c_uint64),
        ("owner", c_char_p),
        ("note", c_char_p),
        ("since_unix_ms", c_int64),
        ("weight", c_uint64),
    ]


class conclave_leader(ctypes.Structure):
    _fields_ = [
        ("key", conclave_bytes),
        ("value", conclave_bytes),
        ("token", c_uint64),
        ("lease", c_uint64),
        ("owner", c_char_p),
    ]


class conclave_lease_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("owner", c_char_p),
        ("note", c_char_p),
        ("id", c_uint64),
        ("on_state", c_void_p),
        ("user", c_void_p),
    ]


class conclave_txn_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("read_only", c_bool),
        ("consistency", c_uint),
        ("at_least", c_uint64),
        ("age_ms", c_int64),
        ("guards", POINTER(conclave_guard)),
        ("guards_size", c_size_t),
    ]


class conclave_push_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("id", c_char_p),
        ("priority", c_uint32),
        ("attempts_max", c_uint64),
        ("delay_ms", c_int64),
    ]


class conclave_pushed(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("id", c_char * 136),
        ("is_new", c_bool),
    ]


class conclave_worker_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("concurrency", c_uint32),
        ("retry_delay_ms", c_int64),
        ("item_timeout_ms", c_int64),
        ("stop_timeout_ms", c_int64),
    ]


class conclave_queue_counts(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("ready", c_uint64),
        ("delayed", c_uint64),
        ("taken", c_uint64),
        ("returning", c_uint64),
        ("dead", c_uint64),
        ("first_pushed_unix_ms", c_int64),
    ]


class conclave_queued_item(ctypes.Structure):
    _fields_ = [
        ("id", c_char_p),
        ("state", c_uint),
        ("priority", c_uint32),
        ("attempts", c_uint64),
        ("attempts_max", c_uint64),
        ("pushed_unix_ms", c_int64),
        ("pushed_by", c_char_p),
        ("taken_by", c_char_p),
        ("error", c_char_p),
    ]


class conclave_new_item(ctypes.Structure):
    _fields_ = [
        ("body", conclave_bytes),
        ("options", POINTER(conclave_push_options)),
    ]


class conclave_reboot_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("slots", c_uint64),
        ("machine", c_char_p),
        ("boot", c_char_p),
        ("host", c_char_p),
        ("ttl_ms", c_int64),
        ("obey_policy", c_bool),
    ]


class conclave_reboot_slot(ctypes.Structure):
    _fields_ = [
        ("machine", c_char_p),
        ("boot", c_char_p),
        ("host", c_char_p),
        ("reason", c_char_p),
        ("since_unix_ms", c_int64),
        ("deadline_unix_ms", c_int64),
        ("is_overdue", c_bool),
        ("has_rebooted", c_bool),
        ("guard", conclave_guard),
    ]


class conclave_label(ctypes.Structure):
    _fields_ = [
        ("name", c_char_p),
        ("value", c_char_p),
    ]


class conclave_instance_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("id", c_char_p),
        ("address", c_char_p),
        ("port", c_uint16),
        ("weight", c_uint64),
        ("not_chosen", c_bool),
        ("version", c_char_p),
        ("tags", POINTER(c_char_p)),
        ("tags_size", c_size_t),
        ("meta", POINTER(conclave_label)),
        ("meta_size", c_size_t),
    ]


class conclave_instance(ctypes.Structure):
    _fields_ = [
        ("id", c_char_p),
        ("address", c_char_p),
        ("port", c_uint16),
        ("weight", c_uint64),
        ("version", c_char_p),
        ("tags", POINTER(c_char_p)),
        ("tags_size", c_size_t),
        ("meta", POINTER(conclave_label)),
        ("meta_size", c_size_t),
        ("state", c_uint),
    ]


class conclave_registration_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("ttl_ms", c_int64),
        ("owner", c_char_p),
        ("jitter_ms", c_int64),
        ("unhealthy", c_bool),
        ("health_within_ms", c_int64),
        ("on_state", c_void_p),
        ("user", c_void_p),
    ]


class conclave_discovery_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("pick_by", c_uint),
        ("tag", c_char_p),
        ("confirm_every_ms", c_int64),
        ("on_change", c_void_p),
        ("user", c_void_p),
        ("on_error", c_void_p),
    ]


class conclave_update_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("guards", POINTER(conclave_guard)),
        ("guards_size", c_size_t),
    ]


class conclave_view_change(ctypes.Structure):
    _fields_ = [
        ("key", conclave_bytes),
        ("before", POINTER(conclave_kv)),
        ("after", POINTER(conclave_kv)),
    ]


class conclave_view_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("confirm_every_ms", c_int64),
        ("on_change", c_void_p),
        ("user", c_void_p),
        ("on_error", c_void_p),
    ]


class conclave_event(ctypes.Structure):
    _fields_ = [
        ("kind", c_uint),
        ("create", c_bool),
        ("kv", POINTER(conclave_kv)),
        ("previous", POINTER(conclave_kv)),
        ("user", c_char_p),
    ]


class conclave_watch_options(ctypes.Structure):
    _fields_ = [
        ("struct_size", c_size_t),
        ("from_", c_uint64),
        ("no_put", c_bool),
        ("no_delete", c_bool),
        ("want_previous", c_bool),
        ("keys_only", c_bool),
        ("on_notice", c_void_p),
        ("user", c_void_p),
        ("progress_when_caught_up", c_bool),
    ]


class conclave_completion(ctypes.Structure):
    _fields_ = [
        ("tag", c_uint64),
        ("index", c_uint64),
        ("kind", c_uint),
        ("code", c_uint),
        ("revision", c_uint64),
        ("value", c_int64),
        ("object", c_void_p),
        ("message", c_char_p),
        ("skipped", c_uint32),
        ("last", c_bool),
        ("closed", c_bool),
    ]


conclave_version: Any = function("conclave_version", c_char_p)
conclave_code_text: Any = function("conclave_code_text", c_char_p, c_uint)
conclave_code_certainty: Any = function("conclave_code_certainty", c_uint, c_uint)
conclave_client_open: Any = function(
    "conclave_client_open",
    c_uint,
    POINTER(conclave_client_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
    waits=True,
)
conclave_client_free: Any = function("conclave_client_free", c_uint, c_void_p, waits=True)
conclave_client_session: Any = function("conclave_client_session", c_uint64, c_void_p)
conclave_client_stats: Any = function("conclave_client_stats", c_uint, c_void_p, POINTER(conclave_stats))
conclave_reply_free: Any = function("conclave_reply_free", None, c_void_p)
conclave_reply_header: Any = function("conclave_reply_header", POINTER(conclave_header), c_void_p)
conclave_reply_kv: Any = function("conclave_reply_kv", POINTER(conclave_kv), c_void_p, c_size_t)
conclave_reply_count: Any = function("conclave_reply_count", c_uint64, c_void_p)
conclave_reply_more: Any = function("conclave_reply_more", c_bool, c_void_p)
conclave_reply_next_key: Any = function("conclave_reply_next_key", conclave_bytes, c_void_p)
conclave_reply_key: Any = function("conclave_reply_key", conclave_bytes, c_void_p)
conclave_reply_succeeded: Any = function("conclave_reply_succeeded", c_bool, c_void_p)
conclave_reply_result: Any = function("conclave_reply_result", c_void_p, c_void_p, c_size_t)
conclave_reply_lease: Any = function("conclave_reply_lease", POINTER(conclave_lease_info), c_void_p, c_size_t)
conclave_reply_next_lease: Any = function("conclave_reply_next_lease", c_uint64, c_void_p)
conclave_reply_status: Any = function("conclave_reply_status", POINTER(conclave_status), c_void_p)
conclave_reply_member: Any = function("conclave_reply_member", POINTER(conclave_member), c_void_p, c_size_t)
conclave_reply_hash: Any = function("conclave_reply_hash", POINTER(conclave_hash), c_void_p)
conclave_put_async: Any = function(
    "conclave_put_async",
    c_uint,
    c_void_p,
    conclave_bytes,
    conclave_bytes,
    POINTER(conclave_put_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_get_async: Any = function(
    "conclave_get_async",
    c_uint,
    c_void_p,
    conclave_bytes,
    POINTER(conclave_range_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_range_async: Any = function(
    "conclave_range_async",
    c_uint,
    c_void_p,
    conclave_keys,
    POINTER(conclave_range_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_delete_async: Any = function(
    "conclave_delete_async",
    c_uint,
    c_void_p,
    conclave_keys,
    POINTER(conclave_delete_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_access_change_async: Any = function(
    "conclave_access_change_async",
    c_uint,
    c_void_p,
    POINTER(conclave_access),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_access_list_async: Any = function("conclave_access_list_async", c_uint, c_void_p, c_int64, c_void_p, c_void_p)
conclave_reply_access_enabled: Any = function("conclave_reply_access_enabled", c_bool, c_void_p)
conclave_reply_access_user: Any = function(
    "conclave_reply_access_user",
    POINTER(conclave_access_user),
    c_void_p,
    c_size_t,
)
conclave_reply_access_role: Any = function("conclave_reply_access_role", c_char_p, c_void_p, c_size_t)
conclave_reply_access_grant: Any = function(
    "conclave_reply_access_grant",
    POINTER(conclave_access_grant),
    c_void_p,
    c_size_t,
)
conclave_reply_access_quota: Any = function(
    "conclave_reply_access_quota",
    POINTER(conclave_access_quota),
    c_void_p,
    c_size_t,
)
conclave_hold_is_held: Any = function("conclave_hold_is_held", c_bool, c_void_p)
conclave_hold_certain_for_ms: Any = function("conclave_hold_certain_for_ms", c_int64, c_void_p)
conclave_hold_guard: Any = function("conclave_hold_guard", POINTER(conclave_guard), c_void_p)
conclave_hold_on_lost: Any = function("conclave_hold_on_lost", c_uint, c_void_p, c_void_p, c_void_p)
conclave_hold_on_jeopardy: Any = function("conclave_hold_on_jeopardy", c_uint, c_void_p, c_void_p, c_void_p)
conclave_hold_release_async: Any = function(
    "conclave_hold_release_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_hold_release_guarded_async: Any = function(
    "conclave_hold_release_guarded_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_hold_free: Any = function("conclave_hold_free", None, c_void_p)
conclave_line_holders: Any = function("conclave_line_holders", c_size_t, c_void_p)
conclave_line_at: Any = function("conclave_line_at", POINTER(conclave_holder), c_void_p, c_size_t)
conclave_line_slots: Any = function("conclave_line_slots", c_uint64, c_void_p)
conclave_line_held: Any = function("conclave_line_held", c_uint64, c_void_p)
conclave_line_over_committed: Any = function("conclave_line_over_committed", c_uint64, c_void_p)
conclave_barrier_new: Any = function(
    "conclave_barrier_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_barrier_free: Any = function("conclave_barrier_free", None, c_void_p)
conclave_barrier_close_async: Any = function(
    "conclave_barrier_close_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_barrier_open_async: Any = function(
    "conclave_barrier_open_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_barrier_wait_async: Any = function(
    "conclave_barrier_wait_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_counter_new: Any = function(
    "conclave_counter_new",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_counter_free: Any = function("conclave_counter_free", None, c_void_p)
conclave_counter_get_async: Any = function("conclave_counter_get_async", c_uint, c_void_p, c_int64, c_void_p, c_void_p)
conclave_counter_add_async: Any = function(
    "conclave_counter_add_async",
    c_uint,
    c_void_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_counter_set_async: Any = function(
    "conclave_counter_set_async",
    c_uint,
    c_void_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_latch_new: Any = function(
    "conclave_latch_new",
    c_uint,
    c_void_p,
    c_char_p,
    c_uint32,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_latch_free: Any = function("conclave_latch_free", None, c_void_p)
conclave_latch_count_down_async: Any = function(
    "conclave_latch_count_down_async",
    c_uint,
    c_void_p,
    c_uint32,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_latch_wait_async: Any = function(
    "conclave_latch_wait_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_latch_reset_async: Any = function(
    "conclave_latch_reset_async",
    c_uint,
    c_void_p,
    c_uint32,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_double_barrier_new: Any = function(
    "conclave_double_barrier_new",
    c_uint,
    c_void_p,
    c_char_p,
    c_uint32,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_double_barrier_free: Any = function("conclave_double_barrier_free", None, c_void_p)
conclave_double_barrier_enter_async: Any = function(
    "conclave_double_barrier_enter_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_double_barrier_leave_async: Any = function(
    "conclave_double_barrier_leave_async",
    c_uint,
    c_void_p,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_cluster_status_async: Any = function(
    "conclave_cluster_status_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_members_async: Any = function(
    "conclave_cluster_members_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_hash_async: Any = function(
    "conclave_cluster_hash_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_compact_async: Any = function(
    "conclave_cluster_compact_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_move_leader_async: Any = function(
    "conclave_cluster_move_leader_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_member_add_async: Any = function(
    "conclave_cluster_member_add_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_member_update_async: Any = function(
    "conclave_cluster_member_update_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_cluster_member_remove_async: Any = function(
    "conclave_cluster_member_remove_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_election_new: Any = function(
    "conclave_election_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_election_free: Any = function("conclave_election_free", None, c_void_p)
conclave_election_campaign_async: Any = function(
    "conclave_election_campaign_async",
    c_uint,
    c_void_p,
    conclave_bytes,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_election_leader_async: Any = function(
    "conclave_election_leader_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_election_proclaim_async: Any = function(
    "conclave_election_proclaim_async",
    c_uint,
    c_void_p,
    POINTER(conclave_guard),
    conclave_bytes,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_election_observe: Any = function(
    "conclave_election_observe",
    c_uint,
    c_void_p,
    c_void_p,
    c_void_p,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_observation_free: Any = function("conclave_observation_free", None, c_void_p)
conclave_leadership_is_leader: Any = function("conclave_leadership_is_leader", c_bool, c_void_p)
conclave_leadership_certain_for_ms: Any = function("conclave_leadership_certain_for_ms", c_int64, c_void_p)
conclave_leadership_guard: Any = function("conclave_leadership_guard", POINTER(conclave_guard), c_void_p)
conclave_leadership_on_lost: Any = function("conclave_leadership_on_lost", c_uint, c_void_p, c_void_p, c_void_p)
conclave_leadership_on_jeopardy: Any = function("conclave_leadership_on_jeopardy", c_uint, c_void_p, c_void_p, c_void_p)
conclave_leadership_proclaim_async: Any = function(
    "conclave_leadership_proclaim_async",
    c_uint,
    c_void_p,
    conclave_bytes,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_leadership_resign_async: Any = function(
    "conclave_leadership_resign_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_leadership_free: Any = function("conclave_leadership_free", None, c_void_p)
conclave_lease_open_async: Any = function(
    "conclave_lease_open_async",
    c_uint,
    c_void_p,
    c_int64,
    POINTER(conclave_lease_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_lease_free: Any = function("conclave_lease_free", None, c_void_p)
conclave_lease_id_of: Any = function("conclave_lease_id_of", c_uint64, c_void_p)
conclave_lease_ttl_ms: Any = function("conclave_lease_ttl_ms", c_int64, c_void_p)
conclave_lease_state_of: Any = function("conclave_lease_state_of", c_uint, c_void_p)
conclave_lease_certain_for_ms: Any = function("conclave_lease_certain_for_ms", c_int64, c_void_p)
conclave_lease_release: Any = function("conclave_lease_release", None, c_void_p)
conclave_lease_grant_async: Any = function(
    "conclave_lease_grant_async",
    c_uint,
    c_void_p,
    c_int64,
    POINTER(conclave_lease_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_lease_revoke_async: Any = function(
    "conclave_lease_revoke_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_lease_renew_async: Any = function(
    "conclave_lease_renew_async",
    c_uint,
    c_void_p,
    POINTER(c_uint64),
    c_size_t,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_lease_time_to_live_async: Any = function(
    "conclave_lease_time_to_live_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_bool,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_lease_list_async: Any = function(
    "conclave_lease_list_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_partitions_new_member: Any = function(
    "conclave_partitions_new_member",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(c_char_p),
    c_size_t,
    POINTER(conclave_lock_options),
    c_char_p,
    c_int64,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_partitions_free: Any = function("conclave_partitions_free", None, c_void_p)
conclave_partitions_next_async: Any = function(
    "conclave_partitions_next_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_partitions_leave_async: Any = function(
    "conclave_partitions_leave_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_part_name: Any = function("conclave_part_name", c_char_p, c_void_p)
conclave_part_guard: Any = function("conclave_part_guard", POINTER(conclave_guard), c_void_p)
conclave_part_is_held: Any = function("conclave_part_is_held", c_bool, c_void_p)
conclave_part_on_stop: Any = function("conclave_part_on_stop", c_uint, c_void_p, c_void_p, c_void_p)
conclave_part_free: Any = function("conclave_part_free", None, c_void_p)
conclave_txn_new: Any = function("conclave_txn_new", c_void_p)
conclave_txn_free: Any = function("conclave_txn_free", None, c_void_p)
conclave_txn_compare: Any = function(
    "conclave_txn_compare",
    c_uint,
    c_void_p,
    conclave_keys,
    c_uint,
    c_uint,
    c_uint64,
    conclave_bytes,
)
conclave_txn_put: Any = function(
    "conclave_txn_put",
    c_uint,
    c_void_p,
    c_uint,
    conclave_bytes,
    conclave_bytes,
    POINTER(conclave_put_options),
)
conclave_txn_range: Any = function(
    "conclave_txn_range",
    c_uint,
    c_void_p,
    c_uint,
    conclave_keys,
    POINTER(conclave_range_options),
)
conclave_txn_delete: Any = function(
    "conclave_txn_delete",
    c_uint,
    c_void_p,
    c_uint,
    conclave_keys,
    POINTER(conclave_delete_options),
)
conclave_txn_nest: Any = function("conclave_txn_nest", c_uint, c_void_p, c_uint, c_void_p)
conclave_txn_commit_async: Any = function(
    "conclave_txn_commit_async",
    c_uint,
    c_void_p,
    c_void_p,
    POINTER(conclave_txn_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_new: Any = function(
    "conclave_queue_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_queue_free: Any = function("conclave_queue_free", None, c_void_p)
conclave_queue_push_async: Any = function(
    "conclave_queue_push_async",
    c_uint,
    c_void_p,
    conclave_bytes,
    POINTER(conclave_push_options),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_txn_push: Any = function(
    "conclave_txn_push",
    c_uint,
    c_void_p,
    c_uint,
    c_char_p,
    conclave_bytes,
    POINTER(conclave_push_options),
)
conclave_queue_take_async: Any = function(
    "conclave_queue_take_async",
    c_uint,
    c_void_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_queue_try_take_async: Any = function(
    "conclave_queue_try_take_async",
    c_uint,
    c_void_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_item_id: Any = function("conclave_item_id", c_char_p, c_void_p)
conclave_item_body: Any = function("conclave_item_body", conclave_bytes, c_void_p)
conclave_item_attempt: Any = function("conclave_item_attempt", c_uint64, c_void_p)
conclave_item_attempts_max: Any = function("conclave_item_attempts_max", c_uint64, c_void_p)
conclave_item_pushed_unix_ms: Any = function("conclave_item_pushed_unix_ms", c_int64, c_void_p)
conclave_item_pushed_by: Any = function("conclave_item_pushed_by", c_char_p, c_void_p)
conclave_item_priority: Any = function("conclave_item_priority", c_uint32, c_void_p)
conclave_item_is_held: Any = function("conclave_item_is_held", c_bool, c_void_p)
conclave_item_guard: Any = function("conclave_item_guard", POINTER(conclave_guard), c_void_p)
conclave_item_on_lost: Any = function("conclave_item_on_lost", c_uint, c_void_p, c_void_p, c_void_p)
conclave_item_extend: Any = function("conclave_item_extend", None, c_void_p, c_int64)
conclave_item_acknowledge_async: Any = function(
    "conclave_item_acknowledge_async",
    c_uint,
    c_void_p,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_item_push_was_new: Any = function("conclave_item_push_was_new", c_bool, c_void_p, c_size_t)
conclave_item_reject_async: Any = function(
    "conclave_item_reject_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_item_release_async: Any = function(
    "conclave_item_release_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_item_certain_for_ms: Any = function("conclave_item_certain_for_ms", c_int64, c_void_p)
conclave_item_free: Any = function("conclave_item_free", None, c_void_p)
conclave_item_free_unseen: Any = function("conclave_item_free_unseen", None, c_void_p)
conclave_item_detach_async: Any = function(
    "conclave_item_detach_async",
    c_uint,
    c_void_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_acknowledge_async: Any = function(
    "conclave_queue_acknowledge_async",
    c_uint,
    c_void_p,
    POINTER(conclave_guard),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_reject_async: Any = function(
    "conclave_queue_reject_async",
    c_uint,
    c_void_p,
    POINTER(conclave_guard),
    c_char_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_release_async: Any = function(
    "conclave_queue_release_async",
    c_uint,
    c_void_p,
    POINTER(conclave_guard),
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_count_async: Any = function("conclave_queue_count_async", c_uint, c_void_p, c_int64, c_void_p, c_void_p)
conclave_queue_list_async: Any = function(
    "conclave_queue_list_async",
    c_uint,
    c_void_p,
    c_uint,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_page_at: Any = function("conclave_queue_page_at", POINTER(conclave_queued_item), c_void_p, c_size_t)
conclave_queue_page_next: Any = function("conclave_queue_page_next", c_char_p, c_void_p)
conclave_queue_revive_async: Any = function(
    "conclave_queue_revive_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_discard_async: Any = function(
    "conclave_queue_discard_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_push_batch_async: Any = function(
    "conclave_queue_push_batch_async",
    c_uint,
    c_void_p,
    POINTER(conclave_new_item),
    c_size_t,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_take_batch_async: Any = function(
    "conclave_queue_take_batch_async",
    c_uint,
    c_void_p,
    c_size_t,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_queue_acknowledge_batch_async: Any = function(
    "conclave_queue_acknowledge_batch_async",
    c_uint,
    c_void_p,
    POINTER(c_void_p),
    c_size_t,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_queue_purge_async: Any = function(
    "conclave_queue_purge_async",
    c_uint,
    c_void_p,
    c_bool,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_new: Any = function(
    "conclave_reboot_lock_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_reboot_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_reboot_lock_free: Any = function("conclave_reboot_lock_free", None, c_void_p)
conclave_reboot_lock_acquire_async: Any = function(
    "conclave_reboot_lock_acquire_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_mine_async: Any = function(
    "conclave_reboot_lock_mine_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_release_async: Any = function(
    "conclave_reboot_lock_release_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_evict_async: Any = function(
    "conclave_reboot_lock_evict_async",
    c_uint,
    c_void_p,
    c_char_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_pause_async: Any = function(
    "conclave_reboot_lock_pause_async",
    c_uint,
    c_void_p,
    c_bool,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_resize_async: Any = function(
    "conclave_reboot_lock_resize_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_lock_status_async: Any = function(
    "conclave_reboot_lock_status_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_reboot_status_slots: Any = function("conclave_reboot_status_slots", c_uint64, c_void_p)
conclave_reboot_status_paused: Any = function("conclave_reboot_status_paused", c_bool, c_void_p)
conclave_reboot_status_over_committed: Any = function("conclave_reboot_status_over_committed", c_uint64, c_void_p)
conclave_reboot_status_holder: Any = function(
    "conclave_reboot_status_holder",
    POINTER(conclave_reboot_slot),
    c_void_p,
    c_size_t,
)
conclave_reboot_status_waiters: Any = function("conclave_reboot_status_waiters", c_void_p, c_void_p)
conclave_instance_free: Any = function("conclave_instance_free", None, POINTER(conclave_instance))
conclave_registration_new: Any = function(
    "conclave_registration_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_instance_options),
    POINTER(conclave_registration_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_registration_free: Any = function("conclave_registration_free", None, c_void_p)
conclave_registration_ready_async: Any = function(
    "conclave_registration_ready_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_registration_state_of: Any = function("conclave_registration_state_of", c_uint, c_void_p)
conclave_registration_id: Any = function("conclave_registration_id", c_char_p, c_void_p)
conclave_registration_report_health: Any = function("conclave_registration_report_health", None, c_void_p, c_bool)
conclave_registration_update: Any = function(
    "conclave_registration_update",
    c_uint,
    c_void_p,
    POINTER(conclave_instance_options),
    POINTER(conclave_error),
)
conclave_registration_drain_async: Any = function(
    "conclave_registration_drain_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_registration_resume_async: Any = function(
    "conclave_registration_resume_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_registration_deregister_async: Any = function(
    "conclave_registration_deregister_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_instances_at: Any = function("conclave_instances_at", POINTER(conclave_instance), c_void_p, c_size_t)
conclave_instances_free: Any = function("conclave_instances_free", None, c_void_p)
conclave_discovery_new: Any = function(
    "conclave_discovery_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_discovery_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_discovery_free: Any = function("conclave_discovery_free", None, c_void_p)
conclave_discovery_ready_async: Any = function(
    "conclave_discovery_ready_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_discovery_sync_async: Any = function(
    "conclave_discovery_sync_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_discovery_instances: Any = function(
    "conclave_discovery_instances",
    c_uint,
    c_void_p,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_discovery_pick: Any = function(
    "conclave_discovery_pick",
    c_uint,
    c_void_p,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_discovery_age_ms: Any = function("conclave_discovery_age_ms", c_int64, c_void_p)
conclave_view_step_at: Any = function("conclave_view_step_at", POINTER(conclave_view_change), c_void_p, c_size_t)
conclave_view_new: Any = function(
    "conclave_view_new",
    c_uint,
    c_void_p,
    conclave_bytes,
    POINTER(conclave_view_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_view_free: Any = function("conclave_view_free", None, c_void_p)
conclave_view_ready_async: Any = function(
    "conclave_view_ready_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_view_sync_async: Any = function(
    "conclave_view_sync_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_view_get: Any = function(
    "conclave_view_get",
    c_uint,
    c_void_p,
    conclave_bytes,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_view_revision: Any = function("conclave_view_revision", c_uint64, c_void_p)
conclave_view_size: Any = function("conclave_view_size", c_size_t, c_void_p)
conclave_view_age_ms: Any = function("conclave_view_age_ms", c_int64, c_void_p)
conclave_view_snapshot_of: Any = function(
    "conclave_view_snapshot_of",
    c_uint,
    c_void_p,
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_view_snapshot_revision: Any = function("conclave_view_snapshot_revision", c_uint64, c_void_p)
conclave_view_snapshot_at: Any = function("conclave_view_snapshot_at", POINTER(conclave_kv), c_void_p, c_size_t)
conclave_view_snapshot_free: Any = function("conclave_view_snapshot_free", None, c_void_p)
conclave_watch_open: Any = function(
    "conclave_watch_open",
    c_uint,
    c_void_p,
    conclave_keys,
    POINTER(conclave_watch_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_watch_turn: Any = function(
    "conclave_watch_turn",
    c_uint,
    c_void_p,
    conclave_bytes,
    conclave_bytes,
    c_uint64,
    POINTER(conclave_watch_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_watch_free: Any = function("conclave_watch_free", None, c_void_p)
conclave_notice_kind_of: Any = function("conclave_notice_kind_of", c_uint, c_void_p)
conclave_notice_event: Any = function("conclave_notice_event", POINTER(conclave_event), c_void_p, c_size_t)
conclave_notice_gone: Any = function("conclave_notice_gone", c_bool, c_void_p)
conclave_notice_oldest: Any = function("conclave_notice_oldest", c_uint64, c_void_p)
conclave_completions_new: Any = function("conclave_completions_new", c_uint, POINTER(c_void_p), POINTER(conclave_error))
conclave_completions_close: Any = function("conclave_completions_close", None, c_void_p)
conclave_completions_free: Any = function("conclave_completions_free", None, c_void_p)
conclave_completions_first_tag: Any = function("conclave_completions_first_tag", c_uint64, c_void_p)
conclave_completions_fd: Any = function("conclave_completions_fd", c_int, c_void_p)
conclave_completions_open_tags: Any = function("conclave_completions_open_tags", c_size_t, c_void_p)
conclave_completions_take: Any = function(
    "conclave_completions_take",
    c_int,
    c_void_p,
    POINTER(conclave_completion),
    c_int,
    c_int64,
    waits=True,
)
conclave_tag_wait: Any = function(
    "conclave_tag_wait",
    c_uint,
    c_uint64,
    c_uint64,
    c_int64,
    POINTER(conclave_completion),
    waits=True,
)
conclave_tag_claim: Any = function("conclave_tag_claim", c_uint, c_uint64, c_size_t, POINTER(c_void_p))
conclave_tag_cancel: Any = function("conclave_tag_cancel", None, c_uint64)
conclave_tag_abandon: Any = function("conclave_tag_abandon", None, c_uint64)
conclave_update_begin: Any = function(
    "conclave_update_begin",
    c_uint,
    c_void_p,
    POINTER(conclave_bytes),
    c_size_t,
    POINTER(conclave_update_options),
    c_int64,
    c_uint64,
)
conclave_scan_begin: Any = function(
    "conclave_scan_begin",
    c_uint,
    c_void_p,
    conclave_keys,
    POINTER(conclave_range_options),
    c_int64,
    c_uint64,
)
conclave_election_run_begin: Any = function(
    "conclave_election_run_begin",
    c_uint,
    c_void_p,
    conclave_bytes,
    c_bool,
    c_uint64,
)
conclave_tag_answer: Any = function("conclave_tag_answer", c_uint, c_uint64, c_void_p)
conclave_last_error: Any = function("conclave_last_error", None, c_uint, POINTER(conclave_error))
conclave_free_and_clear: Any = function("conclave_free_and_clear", None, POINTER(c_void_p), c_void_p)
conclave_complete_done: int = address("conclave_complete_done")
conclave_complete_reply: int = address("conclave_complete_reply")
conclave_complete_reply_revision: int = address("conclave_complete_reply_revision")
conclave_complete_revision: int = address("conclave_complete_revision")
conclave_complete_counter: int = address("conclave_complete_counter")
conclave_complete_count: int = address("conclave_complete_count")
conclave_complete_lease: int = address("conclave_complete_lease")
conclave_complete_hold: int = address("conclave_complete_hold")
conclave_complete_holds: int = address("conclave_complete_holds")
conclave_complete_line: int = address("conclave_complete_line")
conclave_complete_leadership: int = address("conclave_complete_leadership")
conclave_complete_leader: int = address("conclave_complete_leader")
conclave_complete_pushed: int = address("conclave_complete_pushed")
conclave_complete_item: int = address("conclave_complete_item")
conclave_complete_items: int = address("conclave_complete_items")
conclave_complete_guard: int = address("conclave_complete_guard")
conclave_complete_queue_counts: int = address("conclave_complete_queue_counts")
conclave_complete_queue_page: int = address("conclave_complete_queue_page")
conclave_complete_reboot_slot: int = address("conclave_complete_reboot_slot")
conclave_complete_reboot_status: int = address("conclave_complete_reboot_status")
conclave_complete_part: int = address("conclave_complete_part")
conclave_complete_lost: int = address("conclave_complete_lost")
conclave_complete_jeopardy: int = address("conclave_complete_jeopardy")
conclave_complete_stop: int = address("conclave_complete_stop")
conclave_complete_lease_state: int = address("conclave_complete_lease_state")
conclave_complete_news: int = address("conclave_complete_news")
conclave_complete_registration: int = address("conclave_complete_registration")
conclave_complete_instances: int = address("conclave_complete_instances")
conclave_complete_view_step: int = address("conclave_complete_view_step")
conclave_complete_notice: int = address("conclave_complete_notice")
conclave_mutex_new: Any = function(
    "conclave_mutex_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_mutex_free: Any = function("conclave_mutex_free", None, c_void_p)
conclave_mutex_lock_async: Any = function(
    "conclave_mutex_lock_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_mutex_try_lock_async: Any = function(
    "conclave_mutex_try_lock_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_mutex_line_async: Any = function("conclave_mutex_line_async", c_uint, c_void_p, c_int64, c_void_p, c_void_p)
conclave_rw_lock_new: Any = function(
    "conclave_rw_lock_new",
    c_uint,
    c_void_p,
    c_char_p,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_rw_lock_free: Any = function("conclave_rw_lock_free", None, c_void_p)
conclave_rw_lock_take_async: Any = function(
    "conclave_rw_lock_take_async",
    c_uint,
    c_void_p,
    c_uint,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_rw_lock_try_take_async: Any = function(
    "conclave_rw_lock_try_take_async",
    c_uint,
    c_void_p,
    c_uint,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_rw_lock_line_async: Any = function(
    "conclave_rw_lock_line_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_multi_lock_new: Any = function(
    "conclave_multi_lock_new",
    c_uint,
    c_void_p,
    POINTER(c_char_p),
    c_size_t,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_multi_lock_free: Any = function("conclave_multi_lock_free", None, c_void_p)
conclave_multi_lock_take_async: Any = function(
    "conclave_multi_lock_take_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_semaphore_new: Any = function(
    "conclave_semaphore_new",
    c_uint,
    c_void_p,
    c_char_p,
    c_uint64,
    POINTER(conclave_lock_options),
    POINTER(c_void_p),
    POINTER(conclave_error),
)
conclave_semaphore_free: Any = function("conclave_semaphore_free", None, c_void_p)
conclave_semaphore_acquire_async: Any = function(
    "conclave_semaphore_acquire_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
    c_void_p,
)
conclave_semaphore_try_acquire_async: Any = function(
    "conclave_semaphore_try_acquire_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_semaphore_resize_async: Any = function(
    "conclave_semaphore_resize_async",
    c_uint,
    c_void_p,
    c_uint64,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_semaphore_line_async: Any = function(
    "conclave_semaphore_line_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_semaphore_remove_async: Any = function(
    "conclave_semaphore_remove_async",
    c_uint,
    c_void_p,
    c_int64,
    c_void_p,
    c_void_p,
)
conclave_test_cluster_start: Any = function(
    "conclave_test_cluster_start",
    c_uint,
    c_size_t,
    c_char_p,
    POINTER(c_void_p),
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_free: Any = function("conclave_test_cluster_free", None, c_void_p, waits=True)
conclave_test_cluster_endpoints: Any = function("conclave_test_cluster_endpoints", c_char_p, c_void_p, waits=True)
conclave_test_cluster_leader: Any = function(
    "conclave_test_cluster_leader",
    c_uint,
    c_void_p,
    POINTER(c_size_t),
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_pause: Any = function(
    "conclave_test_cluster_pause",
    c_uint,
    c_void_p,
    c_size_t,
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_resume: Any = function(
    "conclave_test_cluster_resume",
    c_uint,
    c_void_p,
    c_size_t,
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_kill: Any = function(
    "conclave_test_cluster_kill",
    c_uint,
    c_void_p,
    c_size_t,
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_kill_leader: Any = function(
    "conclave_test_cluster_kill_leader",
    c_uint,
    c_void_p,
    POINTER(c_size_t),
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_restart: Any = function(
    "conclave_test_cluster_restart",
    c_uint,
    c_void_p,
    c_size_t,
    POINTER(conclave_error),
    waits=True,
)
conclave_test_cluster_expire_lease: Any = function(
    "conclave_test_cluster_expire_lease",
    c_uint,
    c_void_p,
    c_uint64,
    POINTER(conclave_error),
    waits=True,
)
CALLBACK: dict[str, int] = {
    "conclave_put_async": conclave_complete_reply,
    "conclave_get_async": conclave_complete_reply,
    "conclave_range_async": conclave_complete_reply,
    "conclave_delete_async": conclave_complete_reply,
    "conclave_access_change_async": conclave_complete_reply,
    "conclave_access_list_async": conclave_complete_reply,
    "conclave_hold_release_async": conclave_complete_done,
    "conclave_hold_release_guarded_async": conclave_complete_done,
    "conclave_barrier_close_async": conclave_complete_done,
    "conclave_barrier_open_async": conclave_complete_done,
    "conclave_barrier_wait_async": conclave_complete_done,
    "conclave_counter_get_async": conclave_complete_counter,
    "conclave_counter_add_async": conclave_complete_counter,
    "conclave_counter_set_async": conclave_complete_done,
    "conclave_latch_count_down_async": conclave_complete_counter,
    "conclave_latch_wait_async": conclave_complete_done,
    "conclave_latch_reset_async": conclave_complete_done,
    "conclave_double_barrier_enter_async": conclave_complete_hold,
    "conclave_double_barrier_leave_async": conclave_complete_done,
    "conclave_cluster_status_async": conclave_complete_reply,
    "conclave_cluster_members_async": conclave_complete_reply,
    "conclave_cluster_hash_async": conclave_complete_reply,
    "conclave_cluster_compact_async": conclave_complete_reply,
    "conclave_cluster_move_leader_async": conclave_complete_reply,
    "conclave_cluster_member_add_async": conclave_complete_reply,
    "conclave_cluster_member_update_async": conclave_complete_reply,
    "conclave_cluster_member_remove_async": conclave_complete_reply,
    "conclave_election_campaign_async": conclave_complete_leadership,
    "conclave_election_leader_async": conclave_complete_leader,
    "conclave_election_proclaim_async": conclave_complete_done,
    "conclave_leadership_proclaim_async": conclave_complete_done,
    "conclave_leadership_resign_async": conclave_complete_done,
    "conclave_lease_open_async": conclave_complete_lease,
    "conclave_lease_grant_async": conclave_complete_reply,
    "conclave_lease_revoke_async": conclave_complete_reply,
    "conclave_lease_renew_async": conclave_complete_reply,
    "conclave_lease_time_to_live_async": conclave_complete_reply,
    "conclave_lease_list_async": conclave_complete_reply,
    "conclave_partitions_next_async": conclave_complete_part,
    "conclave_partitions_leave_async": conclave_complete_done,
    "conclave_txn_commit_async": conclave_complete_reply,
    "conclave_queue_push_async": conclave_complete_pushed,
    "conclave_queue_take_async": conclave_complete_item,
    "conclave_queue_try_take_async": conclave_complete_item,
    "conclave_item_acknowledge_async": conclave_complete_done,
    "conclave_item_reject_async": conclave_complete_done,
    "conclave_item_release_async": conclave_complete_done,
    "conclave_item_detach_async": conclave_complete_guard,
    "conclave_queue_acknowledge_async": conclave_complete_done,
    "conclave_queue_reject_async": conclave_complete_done,
    "conclave_queue_release_async": conclave_complete_done,
    "conclave_queue_count_async": conclave_complete_queue_counts,
    "conclave_queue_list_async": conclave_complete_queue_page,
    "conclave_queue_revive_async": conclave_complete_done,
    "conclave_queue_discard_async": conclave_complete_done,
    "conclave_queue_push_batch_async": conclave_complete_count,
    "conclave_queue_take_batch_async": conclave_complete_items,
    "conclave_queue_acknowledge_batch_async": conclave_complete_count,
    "conclave_queue_purge_async": conclave_complete_count,
    "conclave_reboot_lock_acquire_async": conclave_complete_reboot_slot,
    "conclave_reboot_lock_mine_async": conclave_complete_reboot_slot,
    "conclave_reboot_lock_release_async": conclave_complete_done,
    "conclave_reboot_lock_evict_async": conclave_complete_done,
    "conclave_reboot_lock_pause_async": conclave_complete_done,
    "conclave_reboot_lock_resize_async": conclave_complete_done,
    "conclave_reboot_lock_status_async": conclave_complete_reboot_status,
    "conclave_registration_ready_async": conclave_complete_done,
    "conclave_registration_drain_async": conclave_complete_done,
    "conclave_registration_resume_async": conclave_complete_done,
    "conclave_registration_deregister_async": conclave_complete_done,
    "conclave_discovery_ready_async": conclave_complete_done,
    "conclave_discovery_sync_async": conclave_complete_revision,
    "conclave_view_ready_async": conclave_complete_done,
    "conclave_view_sync_async": conclave_complete_revision,
    "conclave_mutex_lock_async": conclave_complete_hold,
    "conclave_mutex_try_lock_async": conclave_complete_hold,
    "conclave_mutex_line_async": conclave_complete_line,
    "conclave_rw_lock_take_async": conclave_complete_hold,
    "conclave_rw_lock_try_take_async": conclave_complete_hold,
    "conclave_rw_lock_line_async": conclave_complete_line,
    "conclave_multi_lock_take_async": conclave_complete_holds,
    "conclave_semaphore_acquire_async": conclave_complete_hold,
    "conclave_semaphore_try_acquire_async": conclave_complete_hold,
    "conclave_semaphore_resize_async": conclave_complete_done,
    "conclave_semaphore_line_async": conclave_complete_line,
    "conclave_semaphore_remove_async": conclave_complete_done,
}
