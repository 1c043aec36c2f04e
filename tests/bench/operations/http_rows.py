"""The rows of the v2 API and the pages. `w` is the World."""
import functools
from collections.abc import Iterator

from harness import Failure

from .links import Missing
from .rows import END, HUGE, LARGE, Row
from .world import VALUE_BYTES, World, per_round, text

KEYS = "/v2/keys"
NOT_TIMED = {"/v2/": "no route", "/v2/auth/roles": "not supported", "/v2/auth/users": "not supported"}
PAGES_OF_BOTH = ["/health", "/livez", "/readyz", "/metrics", "/version", "/v2/auth/enable", "/v2/machines", "/v2/members", "/v2/members/leader",
                 "/v2/stats/leader", "/v2/stats/self", "/v2/stats/store"]
Request = tuple[str, str, dict[str, object]]


def put(w: World, path: str, value: bytes = b"") -> int:
    """Returns the index of the write."""
    response, body = w.http.call("PUT", path, value=value or text(VALUE_BYTES))
    if response.status >= 400:
        raise (Missing if response.status == 404 else Failure)(f"PUT {path}: {response.status} {body!r}")
    return int(response.headers["X-Etcd-Index"])


@per_round
def scratch(w: World) -> str:
    w.http.connection.close()  # the server may have closed an idle one
    w.cleanups.callback(w.http.call, "DELETE", f"{KEYS}/tmp?recursive=true")
    return f"{KEYS}/tmp"


def new_key(w: World) -> str:
    return f"{scratch(w)}/{w.name()}"


def stored_key(w: World) -> str:
    put(w, path := new_key(w), END)
    return path


def fill(w: World, path: str, count: int) -> str:
    for number in range(count):
        put(w, f"{path}/{number:05}", END + text(VALUE_BYTES))
    return path


@functools.cache
def tree(w: World) -> str:
    scratch(w)
    fill(w, f"{KEYS}/tree/deep", 200 * w.times)
    return f"{KEYS}/tree"


def past_event(w: World) -> Request:
    path = new_key(w)
    return "GET", f"{path}?wait=true&waitIndex={put(w, path, END)}", {}


def rows() -> Iterator[Row]:
    value = {"value": text(VALUE_BYTES)}
    yield from (Row("http", KEYS, variant, prepare, **options).at_both() for variant, prepare, options in (
        ("get", lambda w: ("GET", f"{tree(w)}/deep/00000", {}), {"marker": END}),
        ("get with quorum", lambda w: ("GET", f"{tree(w)}/deep/00000?quorum=true", {}), {"marker": END}),
        ("list 200 keys", lambda w: ("GET", f"{tree(w)}/deep?sorted=true", {}), {"marker": END, **LARGE}),
        ("list 200 keys recursively", lambda w: ("GET", f"{tree(w)}?recursive=true", {}), {"marker": END, **LARGE}),
        ("list a directory above 200 keys", lambda w: ("GET", tree(w), {}), {"marker": b"deep"}),
        ("set", lambda w: ("PUT", new_key(w), value), {}),
        ("set with a TTL", lambda w: ("PUT", new_key(w), {**value, "ttl": 3600}), {}),
        ("refresh", lambda w: ("PUT", stored_key(w), {"refresh": "true", "prevExist": "true", "ttl": 3600}), {}),
        ("compare and swap", lambda w: ("PUT", stored_key(w), {**value, "prevValue": END}), {}),
        ("create in order", lambda w: ("POST", scratch(w), value), {}),
        ("create a directory", lambda w: ("PUT", new_key(w), {"dir": "true"}), {}),
        ("delete", lambda w: ("DELETE", stored_key(w), {}), {}),
        ("delete 20 keys", lambda w: ("DELETE", f"{fill(w, new_key(w), 20 * w.times)}?recursive=true", {}), HUGE),
        ("wait for a past event", past_event, {"marker": END})))
    yield from (Row("http", path, "", lambda w, path=path: ("GET", path, {})).at_both() for path in PAGES_OF_BOTH)
    yield from (Row("http", path, "", lambda w, path=path: ("GET", path, {})) for path in ("/ui", "/ui/", "/ui/clients", "/ui/state"))
