"""Load that knows what it was promised."""
import base64
import http.client
import json
import random
import threading
import time

from harness import encode


class Writers:
    """Put and delete keys through all members, and remember each acknowledged write with its revision and when it was acknowledged."""

    def __init__(self, ports, seed, count=4):
        self.ports, self.over, self.lock = list(ports), threading.Event(), threading.Lock()
        self.acknowledged = []  # (revision, key, value or None, sent, acknowledged)
        self.threads = [threading.Thread(target=self.write, args=(number, random.Random(f"{seed} {number}"))) for number in range(count)]
        for thread in self.threads:
            thread.start()

    def write(self, number, chance):
        link, count = None, 0
        while not self.over.is_set():
            count += 1
            key, value = f"w{number}/{chance.randrange(40)}", f"{number}-{count}" + "x" * chance.choice([0, 10, 3000])
            gone = chance.random() < 0.1
            call = ("deleterange", {"key": encode(key)}) if gone else ("put", {"key": encode(key), "value": encode(value)})
            sent = time.time()
            try:
                link = link or http.client.HTTPConnection("127.0.0.1", chance.choice(self.ports), timeout=3)
                link.request("POST", f"/v3/kv/{call[0]}", json.dumps(call[1]))
                body = json.loads(link.getresponse().read())
            except ConnectionRefusedError:
                link = None  # nothing was sent
                continue
            except (OSError, http.client.HTTPException, ValueError):
                link.close()
                link, body = None, {}
            with self.lock:
                if "header" not in body:  # what came of it is not known: this key is not looked at any more
                    self.acknowledged.append((None, key, None, sent, time.time()))
                elif not gone or body.get("deleted"):
                    self.acknowledged.append((int(body["header"]["revision"]), key, None if gone else value, sent, time.time()))

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def unsure(self):
        """Keys whose last word nobody has."""
        return {key for revision, key, *_ in self.acknowledged if revision is None}

    def state_at(self, revision):
        state = {}
        for at, key, value, *_ in sorted((row for row in self.acknowledged if row[0] is not None), key=lambda row: row[0]):
            if at <= revision:
                state[key] = value
        unsure = self.unsure()
        return {key: value for key, value in state.items() if value is not None and key not in unsure}


def plain(keys, unsure):
    """What Members.keys() gives, as state_at() does."""
    found = {base64.b64decode(key).decode(): base64.b64decode(row.get("value", "")).decode() for key, row in keys.items()}
    return {key: value for key, value in found.items() if key.startswith("w") and key not in unsure}
