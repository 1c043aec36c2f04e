"""A WSGI application that opens and uses its client at import, before gunicorn forks."""
from wsgiref.types import StartResponse, WSGIEnvironment

import conclave

client = conclave.Client()
lock, master = client.lock("count", ttl=600), client.lock("master", ttl=600)
masters_hold = master.acquire()
client.delete("count")


def app(_environment: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    assert not masters_hold.is_held and master.try_acquire() is None
    with lock as held:
        count = str(int(kv.value) + 1 if (kv := client.get("count")) else 1)
        client.put("count", count, guard=held)
    start_response("200 OK", [])
    return [count.encode()]
