"""Controls a driver: a program that makes one call of its client for each line of its input.

A request is a line of JSON, such as {"id": 7, "op": "lock", "name": "a"}. Requests run concurrently. The response has the same id, and
either the results or `error` (the client's kind of error, `cancelled` or `other`) and `message`. Tokens and revisions are strings.
`hold` is the id of the request that returned a hold, an item or a registration. `cancel_after_ms` cancels any request after that time.

    op              fields                                                              results
    connect         endpoints ttl_ms timeout_ms owner [ca cert key user password connection follow_leader follow_restore keepalive_ms]
    burst           name count slots: so many callers at once each lock one of the keys NAME/0 to NAME/SLOTS-1, and append "|" to it
    close
    cancel          call
    lock            name [try]                                                          token guard
    semaphore       name slots weight                                                   token guard
    campaign        name value                                                          token guard
    take            name [try]                                                          body attempt guard
    held            hold                                                                held
    ended           hold                                                                ended: its context or signal has ended
    release, reject hold
    proclaim        hold value
    acknowledge     hold [key value]
    push            name body [hold]                                                    item: its id; only from C++
    get             key                                                                 value revision
    put             key value [hold]                                                    revision, except from Go and JavaScript
    delete          key [hold]
    swap            key revision value [hold]                                           swapped
    commit          [conditions puts deletes hold]: objects by key, and a list                 swapped; only Go and JavaScript have these three
    prefix          key                                                                 entries revision
    view            key                                                                 a line with `update` for each change: all entries
    register        name instance address port
    drain           hold
    discover        name                                                                instances, each with id, port and state
    watch, observe  name                                                                a line with `update` for each state
    follow          key [revision own_connection]                                       a line with `update` for each change under that prefix:
                                                                                        its key, revision and the first word of its value
"""
import json
import math
import subprocess
import threading
import time

from harness import TIMEOUT, Failure, Process, processes, wait_for

NATIVE = ("cpp", "python")
# After these errors a write may have happened, or certainly has not. A busy machine can cause both at any time.
UNKNOWN, UNAVAILABLE = "unknown-outcome", "unavailable"


class Call:
    """One request. It also stands for the hold, item or registration that the request returns."""

    def __init__(self, driver, request):
        self.driver, self.request = driver, request
        self.response, self.updates = {}, []
        self.invoked, self.completed = time.monotonic(), math.inf
        self.done = threading.Event()

    def __repr__(self):
        return f"{self.driver.name} {self.request!s:.1000} -> {self.response or 'no response'}"

    def __getitem__(self, field):
        return self.wait().response[field]

    @property
    def error(self):
        return self.response.get("error")

    def wait(self, *allowed_errors, timeout=TIMEOUT):
        if not self.done.wait(timeout) or self.error not in (None, *allowed_errors):
            raise Failure(repr(self))
        return self

    def fails(self, *errors):
        if not self.wait(*errors).error:
            raise Failure(f"expected one of the errors {errors}: {self}")
        return self

    def cancel(self):
        self.driver.send("cancel", call=self.request["id"]).wait()

    def send(self, op, **fields):
        """Sends a request about this hold, or under its guard."""
        return self.driver.send(op, hold=self.request["id"], **fields)

    def write(self, op, **fields):
        """Repeats an idempotent write under this hold until it is confirmed."""
        wait_for(f"{op} under {self}", lambda: not self.send(op, **fields).wait(UNKNOWN, UNAVAILABLE).error)

    def await_update(self, state):
        wait_for(f"the state {state}", lambda: self.done.is_set() or self.updates[-1:] == [state], details=lambda: (self, self.updates))
        assert not self.done.is_set(), f"the stream has ended: {self}"


class Driver(Process):
    """Any thread may send requests. The log has only the standard error, where Go's race detector reports."""

    def __init__(self, group, name, command, language):
        super().__init__(group, name, command)
        self.language, self.is_native = language, language in NATIVE
        self._calls = []
        self._sending = threading.Lock()
        self._reader = threading.Thread(target=self._read, daemon=True)

    def start(self):
        with self.log_file.open("ab") as log:
            self._process = processes.start(self.command(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        self._reader.start()

    def send(self, op, **fields):
        with self._sending:
            call = Call(self, {"id": len(self._calls) + 1, "op": op, **fields})
            self._calls.append(call)
            self.process.stdin.write(json.dumps(call.request).encode() + b"\n")
            self.process.stdin.flush()
        return call

    def calls(self):
        return list(self._calls)

    def pending(self):
        return [call for call in self._calls if not call.done.is_set()]

    def finish(self):
        survived = self.runs()
        self.group.kill(self)
        self._reader.join()
        self.process.stdout.close()
        self.process.stdin.close()
        assert survived and not self.log(), f"{self.name} {'wrote' if survived else 'exited early'}: {self.log()}"

    def _read(self):
        for line in self.process.stdout:
            response = json.loads(line)
            call = self._calls[response["id"] - 1]
            if "update" in response:
                call.updates.append(response["update"])
            else:
                call.response, call.completed = response, time.monotonic()
                call.done.set()
        for call in self.pending():
            call.response, call.completed = {"error": "the driver exited"}, time.monotonic()
            call.done.set()
