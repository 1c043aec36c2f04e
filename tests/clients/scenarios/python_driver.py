"""The part of the protocol of drivers.py that the workload, the drills and the chaos test use, on the Python package and so on the native C++ client."""
import asyncio
import functools
import json
import logging
import sys

import conclave
import conclave.aio

ERROR_KINDS = (((conclave.LostError, conclave.FencedError, conclave.LeaseNotFoundError), "lost"),
               ((conclave.UnknownOutcomeError, conclave.OutcomeForgottenError), "unknown-outcome"),
               ((conclave.UnavailableError, conclave.NotSentError), "unavailable"),
               (conclave.WrongClusterError, "replaced"),
               (Exception, "other"))


class NativeDriver:
    def __init__(self):
        self.tasks, self.holds = {}, {}

    def connect(self, request):
        self.client = conclave.aio.Client(request.get("endpoints"), timeout=request["timeout_ms"] / 1000, ca_file=request.get("ca"),
                                          user=request.get("user"), password=request.get("password"), session_ttl=request["ttl_ms"] / 1000,
                                          cert_file=request.get("cert"), key_file=request.get("key"), connection_file=request.get("connection"),
                                          follow_leader=request.get("follow_leader", True), follow_restore=request.get("follow_restore", False))
        self.options = {"ttl": request["ttl_ms"] / 1000, "owner": request["owner"]}
        self.queue = functools.cache(lambda name: self.client.queue(name, **self.options))

    async def acquire(self, request, recipe):
        hold = self.holds[request["id"]] = await recipe.acquire()
        return {"token": str(hold.token)}

    async def add(self, key):
        async with self.client.lock(key, **self.options) as hold:
            found = await self.client.get(key)
            await self.client.put(key, f"{found.text if found else ''}|", guard=hold)

    async def run(self, request):
        name, key, value, hold = request.get("name"), request.get("key"), request.get("value"), self.holds.get(request.get("hold"))
        match request["op"]:
            case "connect":
                self.connect(request)
            case "burst":
                await asyncio.gather(*(self.add(f"{name}/{index % request['slots']}") for index in range(request["count"])))
            case "cancel":
                self.tasks[request["call"]].cancel()
            case "lock":
                return await self.acquire(request, self.client.lock(name, **self.options))
            case "semaphore":
                return await self.acquire(request, self.client.semaphore(name, request["slots"], weight=request["weight"], **self.options))
            case "campaign":
                return await self.acquire(request, self.client.election(name, **self.options).campaign(value))
            case "take":
                item = self.holds[request["id"]] = await self.queue(name).take()
                return {"body": item.text, "attempt": item.attempt}
            case "held":
                return {"held": hold.is_held}
            case "register":
                hold = self.client.register(name, request["address"], request["port"], id=request["instance"], **self.options)
                await hold.ready()
                self.holds[request["id"]] = hold
            case "release":
                await (hold.deregister() if hasattr(hold, "deregister") else hold.release())
            case "reject":
                await hold.reject()
            case "acknowledge":
                await hold.acknowledge(conclave.Put(key, value))
            case "push":
                await self.queue(name).push(request["body"])
            case "get":
                found = await self.client.get(key)
                return {"value": found.text, "revision": str(found.mod_revision)} if found else {"value": None, "revision": "0"}
            case "put":
                return {"revision": str((await self.client.put(key, value, guard=hold or conclave.UNGUARDED)).revision)}
            case "delete":
                await self.client.delete(key)
            case "swap":
                unchanged = conclave.Compare.mod_revision(key, "==", int(request["revision"]))
                return {"swapped": (await self.client.txn([unchanged], [conclave.Put(key, value)], guard=hold or conclave.UNGUARDED)).succeeded}
            case "follow":
                async for event in await self.client.watch(conclave.prefix(key), start_revision=int(request.get("revision", 1))):
                    update = [event.key.decode(), event.revision, event.value.partition(b" ")[0].decode()]
                    print(json.dumps({"id": request["id"], "update": update}), flush=True)
            case unknown:
                raise ValueError(f"unknown op {unknown}")
        return {}

    async def serve(self):
        lines = asyncio.StreamReader(limit=1 << 22)
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        async for line in lines:
            request = json.loads(line)
            task = self.tasks[request["id"]] = asyncio.create_task(self.run(request))
            task.add_done_callback(functools.partial(respond, request["id"]))


def respond(request_id, task):
    if task.cancelled():
        response = {"error": "cancelled"}
    elif error := task.exception():
        response = {"error": next(kind for classes, kind in ERROR_KINDS if isinstance(error, classes)), "message": repr(error)}
    else:
        response = task.result()
    print(json.dumps({"id": request_id, **response}), flush=True)


if __name__ == "__main__":
    logging.getLogger("conclave").setLevel(logging.CRITICAL)  # it reports the outages that the scenarios cause
    asyncio.run(NativeDriver().serve())
