// The races of the JavaScript client that real members cannot show on demand.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect, promisify } from "node:util";
import { connect } from "../../../clients/js/src/index.js";
import { DENIED, FENCED, GRANTED_MS, GUARD, NO_LEASE, TIMED_OUT, TOKEN, waitFor } from "./mock.mjs";
import { ATTEMPT_MS, EVICTION_CHECK_MS, RENEWAL_MS, REOPEN_MS, TIMEOUT_MS } from "./scenario.mjs";
import { distinctBodies, drop, failsWith, hang, refuse, scenario } from "./scenario.mjs";

scenario("every write of a hold carries its guard, and 64-bit numbers stay exact", async ({ mock, client, signal }) => {
  mock.on("range", (call) => call.reply({ kvs: [{ mod_revision: String(TOKEN) }] }));
  const token = await client.withLock("l", async (held) => {
    const { value, revision } = await held.get("k", { signal });
    assert.equal(await held.compareAndSwap("k", revision, value, { signal }), false);
    await Promise.all([held.put("k", "v"), held.delete("k"), held.push("q", [{ body: "b" }])]);
    return held.token;
  });
  assert.equal(token, TOKEN);
  assert.equal(mock.calls("swap")[0].body.revision, String(TOKEN));
  for (const name of ["swap", "put", "delete", "push"]) {
    assert.equal(mock.calls(name)[0].headers["conclave-guard"], GUARD);
  }
});

scenario("concurrent acquisitions share one lease and have their own request ids", async ({ mock, client }) => {
  await Promise.all(Array.from({ length: 20 }, () => client.lock("l")));
  assert.equal(mock.calls("grant").length, 1);
  assert.equal(distinctBodies(mock.calls("acquire")), 20);
});

scenario("a response without a guard is no hold", async ({ mock, client }) => {
  mock.on("acquire", (call) => call.reply({}));
  await failsWith("invalid", client.withLock("l", assert.fail), /no guard/);
});

scenario("a wait is repeated unchanged after failures, and from time to time", async ({ mock, clock, client }) => {
  const proxyError = (call) => call.response.writeHead(504).end("<html>");
  const truncated = (call) => call.response.end('{"guard":"1:');
  mock.first("acquire", hang, drop, proxyError, truncated, refuse(429, 8, "conclave: overloaded", "overloaded"));
  const locking = client.lock("l");
  const first = await mock.seen("acquire");
  await clock.fire(REOPEN_MS);
  await locking;
  await waitFor(() => first.closed);
  assert.deepEqual(
    mock.calls("acquire").map((call) => call.member),
    [0, 0, 1, 2, 0, 1],
  );
  assert.equal(distinctBodies(mock.calls("acquire")), 1);
});

scenario("a wait moves when a renewal finds its member silent", async ({ mock, clock, client }) => {
  mock.first("acquire", () => mock.frozen.add(0));
  const locking = client.lock("l");
  await mock.seen("acquire");
  await clock.fire(...RENEWAL_MS);
  await clock.fire(ATTEMPT_MS);
  await (await locking).release();
  await mock.seen("keepalive", (call) => call.member === 1);
  // The frozen member could still apply the first attempt after the receipt has expired.
  await clock.fire(240_000);
  await mock.seen("release", (call) => call.body.request_id === mock.calls("acquire")[0].body.request_id);
});

for (const offset of ["wallOffsetMs", "monotonicOffsetMs"]) {
  scenario(`a hold ends before its TTL although no timer has run (${offset})`, async ({ mock, clock, client }) => {
    const held = await client.lock("l");
    clock[offset] += GRANTED_MS - 1000;
    assert.equal(held.held, false);
    assert.equal(held.signal.reason.code, "lost");
    await failsWith("lost", held.put("k", "v"));
    await failsWith("lost", held.release());
    await mock.seen("revoke");
    assert.deepEqual([...mock.calls("put"), ...mock.calls("keepalive")], []);
  });
}

scenario("the age of a lease is taken off its TTL", async ({ mock, clock, client }) => {
  mock.on("keepalive");
  const held = await client.lock("l");
  clock.wallOffsetMs += GRANTED_MS / 2;
  await clock.fire(...RENEWAL_MS);
  const first = await mock.seen("keepalive");
  await clock.fire(ATTEMPT_MS);
  const second = await mock.seen("keepalive", (call) => call.member === 1);
  first.reply({ result: { TTL: "180", age_ms: String(GRANTED_MS / 4) } });
  await waitFor(() => second.closed);
  clock.wallOffsetMs += GRANTED_MS / 2;
  assert.equal(held.held, true);
  clock.wallOffsetMs += GRANTED_MS / 4;
  assert.equal(held.held, false);
});

scenario("a slow renewal still counts, from the time when it was sent", async ({ mock, clock, client }) => {
  mock.on("keepalive");
  const held = await client.lock("l");
  clock.wallOffsetMs += GRANTED_MS / 2;
  await clock.fire(...RENEWAL_MS);
  const slow = await mock.seen("keepalive");
  await clock.fire(ATTEMPT_MS);
  const second = await mock.seen("keepalive", (call) => call.member === 1);
  clock.wallOffsetMs += GRANTED_MS / 4;
  slow.reply({ result: { TTL: "180" } });
  await waitFor(() => second.closed);
  clock.wallOffsetMs += GRANTED_MS / 2;
  assert.equal(held.held, true);
  clock.wallOffsetMs += GRANTED_MS / 4;
  await waitFor(() => held.signal.aborted);
});

scenario("a renewal that is confirmed after the deadline does not revive the lease", async ({ mock, clock, client }) => {
  const held = await client.lock("l");
  clock.wallOffsetMs += GRANTED_MS / 2;
  mock.on("keepalive", (call) => {
    clock.wallOffsetMs += GRANTED_MS / 2;
    call.reply({ result: { TTL: "240" } });
  });
  await clock.fire(...RENEWAL_MS);
  await mock.seen("revoke");
  assert.equal(held.held, false);
});

scenario("an error line does not end the lease, and a TTL of zero does", async ({ mock, clock, client }) => {
  const error = { code: 14, http_code: 503, message: "etcdserver: no leader" };
  mock.first(
    "keepalive",
    (call) => call.reply({ error }),
    (call) => call.reply({ result: {} }),
  );
  const working = client.withLock("l", (held) => sleep(GRANTED_MS, undefined, { signal: held.signal }));
  await waitFor(() => [...clock.timers.values()].some(({ ms }) => ms === EVICTION_CHECK_MS));
  await Promise.all([failsWith("lost", working, /expired or was revoked/), clock.fire(...RENEWAL_MS)]);
  assert.equal(mock.calls("keepalive").length, 2);
});

scenario("a wait starts again on a new lease if its lease is missing or past its deadline", async ({ mock, clock, client }) => {
  mock.first("acquire", refuse(...NO_LEASE), (call) => {
    clock.wallOffsetMs += GRANTED_MS;
    call.reply({ guard: GUARD });
  });
  assert.equal((await client.lock("l")).held, true);
  assert.deepEqual(
    mock.calls("acquire").map((call) => call.body.lease),
    ["1", "2", "3"],
  );
});

scenario("a cancellation that crosses the response is withdrawn until confirmed", async ({ mock, client, signal, abort }) => {
  mock.on("acquire", (call) => {
    call.reply({ guard: GUARD });
    abort();
  });
  mock.first("release", drop, refuse(429, 8, "conclave: no space"));
  await assert.rejects(client.withLock("l", assert.fail, { signal }), (error) => error === signal.reason);
  await waitFor(() => mock.calls("release").length === 3);
  const { name, lease, request_id } = mock.calls("acquire")[0].body;
  for (const call of mock.calls("release")) assert.deepEqual(call.body, { name, lease, request_id });
});

scenario("cancelling one caller does not cancel the grant that another waits for", async ({ mock, client, signal, abort }) => {
  mock.on("grant");
  const [cancelled, other] = [client.lock("a", { signal }), client.lock("b")];
  const grant = await mock.seen("grant");
  abort();
  await assert.rejects(cancelled, { name: "AbortError" });
  grant.reply({ ID: "7", TTL: "240" });
  assert.equal((await other).held, true);
});

scenario("close returns the item of an unanswered take untouched, and only then revokes", async ({ mock, client }) => {
  mock.first("take", hang);
  mock.on("reject");
  const taking = failsWith("closed", client.take("q"));
  const first = await mock.seen("take");
  const closing = client.close();
  const reject = await mock.seen("reject");
  assert.deepEqual(mock.calls("take")[1].body, { name: "q", lease: "1", request_id: first.body.request_id, timeout_ms: 0 });
  assert.deepEqual(reject.body, { name: "q", guards: [GUARD], untouched: true });
  assert.equal(mock.calls("revoke").length, 0);
  reject.reply({});
  await Promise.all([taking, closing, failsWith("closed", client.put("k", "v"))]);
  assert.equal(mock.calls("revoke").length, 1);
});

scenario("close lets the attempt of a delivered item count", async ({ mock, client }) => {
  const item = await client.take("q");
  await client.close();
  assert.equal(item.signal.reason.code, "closed");
  assert.deepEqual([mock.calls("reject").length, mock.calls("revoke").length], [0, 1]);
});

scenario("the lease is given up if the item of a withdrawn take cannot be returned", async ({ mock, client, signal, abort }) => {
  mock.first("take", abort);
  mock.on("reject", refuse(400, 3, "conclave: invalid request"));
  await assert.rejects(client.take("q", { signal }), { name: "AbortError" });
  await mock.seen("revoke");
});

scenario("a take is replaced before its receipt can expire", async ({ mock, clock, client }) => {
  mock.first("take", hang);
  const taking = client.take("q");
  const { request_id } = (await mock.seen("take")).body;
  await clock.fire(120_000);
  await taking;
  await mock.seen("take", ({ body }) => body.request_id === request_id && body.timeout_ms === 0);
  await mock.seen("take", ({ body }) => body.request_id !== request_id);
});

scenario("a release that is never confirmed ends the signal first, and the lease last", async ({ mock, clock, client }) => {
  const [held, other] = [await client.lock("a"), await client.lock("b")];
  mock.on("release");
  const releasing = held.release();
  assert.equal(held.signal.aborted, true);
  await clock.fire(TIMEOUT_MS);
  await releasing;
  assert.equal(other.held, true);
  await clock.fire(120_000);
  assert.match(other.signal.reason.message, /cannot give back the lock "a"/);
  await mock.seen("revoke");
});

scenario("a denied acquisition leaves other holds alone, and a denied release does not", async ({ mock, client }) => {
  const [held, other] = [await client.lock("a"), await client.lock("b")];
  mock.on("acquire", refuse(...DENIED));
  mock.on("release", refuse(...DENIED));
  await failsWith("denied", client.lock("c"));
  await mock.seen("release");
  await other.put("k", "v");
  await held.release();
  assert.match(other.signal.reason.message, /cannot give back the lock "a"/);
});

scenario("withLock reports a loss that only the release shows, unless the function failed", async ({ mock, client }) => {
  mock.on("release", refuse(...FENCED));
  await failsWith(
    "lost",
    client.withLock("l", () => "done"),
  );
  await assert.rejects(
    client.withLock("l", () => Promise.reject(new RangeError())),
    RangeError,
  );
  assert.equal(mock.calls("release").length, 2);
});

scenario("withLock finishes a write that was not awaited before it releases", async ({ mock, client }) => {
  mock.on("put");
  let signal;
  const working = client.withLock("l", (held) => {
    signal = held.signal;
    void held.put("k", "v");
  });
  const put = await mock.seen("put");
  assert.equal(signal.aborted, false);
  put.reply({});
  await working;
  assert.equal(mock.calls("release").length, 1);
});

scenario("a restored cluster ends the holds, and waits and registrations get new leases", async ({ mock, client }) => {
  const held = await client.lock("a");
  await client.register("web", { id: "web-1", address: "127.0.0.1" });
  mock.first("acquire", hang);
  const waiting = client.lock("b");
  await mock.seen("acquire", ({ body }) => body.name === "b");
  mock.id = "8";
  await failsWith("lost", held.put("k", "v"), /restored/);
  assert.deepEqual(mock.calls("put"), []);
  assert.equal((await waiting).held, true);
  await mock.seen("revoke", ({ body }) => body.ID === "1");
  await mock.seen("register", ({ body }) => body.lease !== "2");
});

scenario("only a linearizable read behind a known revision ends the holds", async ({ mock, client }) => {
  const held = await client.lock("a");
  const checks = [];
  mock.on("timetolive", (call) => checks.push(call));
  const putAt = (revision) => {
    mock.on("put", (call) => call.reply({ revision: String(revision) }));
    return client.put("k", "v");
  };
  await putAt(TOKEN - 1n); // The receipt of an earlier attempt.
  const overtaken = await waitFor(() => checks.pop());
  await putAt(TOKEN + 5n);
  overtaken.reply({ header: { revision: String(TOKEN) } });
  while (checks.length === 0 && held.held) await putAt(TOKEN); // Until the first check is over.
  assert.equal(held.held, true);

  checks.pop().reply({ header: { revision: String(TOKEN + 4n) } });
  await waitFor(() => !held.held);
  await failsWith("lost", held.put("k", "v"), /rolled back/);
  assert.equal((await client.lock("a")).held, true);
});

scenario("a port that has only ever hung up may need TLS", async ({ mock, clock, client }) => {
  mock.on("timetolive", drop);
  const connecting = assert.rejects(connect(mock.endpoints), /set the option tls/);
  // The timeout comes between two attempts, so that the last failure is the one that it names.
  const timerOf = (matches) => [...clock.timers.values()].find(({ ms }) => matches(ms));
  await waitFor(() => timerOf((ms) => ms <= 1000));
  timerOf((ms) => ms === TIMEOUT_MS).fire();
  await connecting;
  mock.isFull = true;
  mock.on("put", drop);
  await failsWith("unknown-outcome", client.put("k", "v"), /socket hang up$/);
});

scenario("a fenced write or an eviction ends only that hold", async ({ mock, clock, client }) => {
  const [fenced, evicted] = [await client.lock("a"), await client.campaign("b", "v")];
  mock.on("put", refuse(...FENCED));
  await failsWith("lost", fenced.put("k", "v"));
  await failsWith("lost", evicted.get("k", { signal: fenced.signal }));
  assert.deepEqual([fenced.signal.aborted, evicted.held], [true, true]);
  const createdAt = (revision) => (call) => call.reply({ kvs: [{ create_revision: String(revision) }] });
  mock.first("range", refuse(...DENIED), createdAt(TOKEN), createdAt(TOKEN - 1n));
  for (let checks = 0; checks < 3; checks++) await clock.fire(EVICTION_CHECK_MS);
  await waitFor(() => evicted.signal.aborted);
  // Only the hold's own key is read, however many others hold or wait.
  assert.deepEqual(mock.calls("range").at(-1).body, {
    key: Buffer.from("/conclave/lock/東京").toString("base64"),
    keys_only: true,
  });
});

scenario("a write without an id that may have been applied is never sent again", async ({ mock, client, signal, abort }) => {
  mock.isFull = true;
  mock.first("txn", drop, refuse(...TIMED_OUT), (call) => call.response.writeHead(502).end(), abort);
  for (let sent = 1; sent <= 4; sent++) {
    await failsWith("unknown-outcome", client.compareAndSwap("k", 0n, "v", { signal }));
    assert.equal(mock.calls("txn").length, sent);
  }
});

scenario("a write without an id moves on while it is certain that nothing was applied", async ({ mock, clock, client }) => {
  mock.isFull = true;
  mock.first("range", hang, drop);
  mock.first("put", refuse(503, 14, "etcdserver: no leader", "no_leader"));
  const putting = client.put("k", "v");
  await mock.seen("range");
  await clock.fire(ATTEMPT_MS);
  await putting;
  assert.deepEqual(
    mock.calls("put").map((call) => call.member),
    [2, 0],
  );
});

scenario("a timeout tells whether a write may have happened", async ({ mock, clock, client }) => {
  mock.on("open");
  await Promise.all([failsWith("unavailable", client.put("k", "v")), mock.seen("open").then(() => clock.fire(TIMEOUT_MS))]);
  await clock.fire(TIMEOUT_MS); // That of the session.
  mock.on("push", drop);
  const pushing = failsWith("unknown-outcome", client.push("q", [{ body: "b" }]));
  await waitFor(() => mock.calls("push").length > 1);
  await clock.fire(TIMEOUT_MS);
  await pushing;
  assert.equal(distinctBodies(mock.calls("push")), 1);
});

scenario("an item whose acknowledgement is refused stays held, and goes back if it is dropped", async ({ mock, clock, client }) => {
  mock.on("acknowledge", refuse(...DENIED));
  const item = await client.take("q");
  await failsWith("denied", item.acknowledge([{ key: "k", value: "v" }]));
  assert.deepEqual([item.held, mock.calls("reject")], [true, []]);
  await clock.fire(10_000);
  assert.match((await mock.seen("reject")).body.reason, /permission denied/);
  await failsWith("lost", item.acknowledge());
});

scenario("an item spends a delay that finds no room in the client", async ({ mock, clock, client }) => {
  mock.first("reject", refuse(429, 8, "conclave: no space"));
  await failsWith("exhausted", (await client.take("q")).reject({ delayMs: 7000 }));
  await client.get("k");
  assert.equal(mock.calls("reject").length, 1);
  await clock.fire(7000);
  await waitFor(() => mock.calls("reject").length === 2);
});

scenario("a repeated acknowledgement asks for the outcome of the first, and never denies it", async ({ mock, client }) => {
  const puts = [{ key: "k", value: "v" }];
  mock.first("acknowledge", drop, refuse(...FENCED), refuse(...FENCED));
  const item = await client.take("q");
  await failsWith("unknown-outcome", item.acknowledge(puts));
  await failsWith("unknown-outcome", item.acknowledge(puts));
  await item.acknowledge(puts);
  assert.equal(distinctBodies(mock.calls("acknowledge")), 1);
  await failsWith("lost", item.reject());
});

scenario("a repeated rejection stays unknown", async ({ mock, client }) => {
  mock.first("reject", drop, refuse(...FENCED));
  const item = await client.take("q");
  await failsWith("unknown-outcome", item.reject());
  await failsWith("unknown-outcome", item.reject());
});

scenario("an update of an instance stays unknown if its repeat on a new lease fails", async ({ mock, client }) => {
  const registration = await client.register("s", { id: "i", address: "a" });
  mock.first("register", drop, refuse(...NO_LEASE), refuse(429, 8, "conclave: no_space"));
  await failsWith("unknown-outcome", registration.update({ port: 1 }));
});

scenario("calls share one new login when the token has expired, and errors have no secrets", async ({ mock }) => {
  mock.on("authenticate", (call) => call.reply({ token: `secret${mock.calls("authenticate").length}` }));
  const client = await connect(mock.endpoints, { user: "u", password: "secret" });
  const expired = refuse(401, 16, "etcdserver: invalid auth token");
  mock.on("put", (call) => (call.headers.authorization === "secret2" ? call.reply({}) : expired(call)));
  await Promise.all(["a", "b", "c"].map((key) => client.put(key, "v")));
  assert.equal(mock.calls("authenticate").length, 2);
  mock.on("put", expired);
  mock.on("authenticate", refuse(400, 3, "etcdserver: authentication failed, invalid user ID or password", "unauthenticated"));
  await assert.rejects(client.put("k", "v"), (error) => error.code === "denied" && !inspect(error).includes("secret"));
  await client.close();
});

scenario("a stream joins split lines, skips repeats, reopens, and closes with its loop", async ({ mock, clock, client }) => {
  mock.on("observe");
  const leaders = client.observe("e");
  const next = leaders.next();
  const first = await mock.seen("observe");
  const result = { leader: { owner: "東京", token: String(TOKEN) } };
  for (const byte of Buffer.from(`\n${JSON.stringify({ result })}\n`)) {
    await new Promise((resolve) => first.response.write(Buffer.of(byte), () => setImmediate(resolve)));
  }
  assert.deepEqual((await next).value, { owner: "東京", token: TOKEN, value: Buffer.alloc(0) });
  mock.first(
    "observe",
    (call) => call.response.end(`${JSON.stringify({ result })}\n`),
    (call) => call.line({}),
  );
  await clock.fire(REOPEN_MS);
  assert.deepEqual(await leaders.next(), { value: undefined, done: false });
  await leaders.return();
  await waitFor(() => mock.calls("observe").every((call) => call.closed));
});

scenario("a registration returns only after its old lease is gone, and yields to a successor", async ({ mock, clock, client }) => {
  const registration = await client.register("web", { id: "web-1", address: "127.0.0.1" });
  mock.on("revoke", refuse(...TIMED_OUT));
  clock.wallOffsetMs += GRANTED_MS;
  const updating = registration.update({ port: 80 });
  await waitFor(() => mock.calls("revoke").length > 3);
  assert.equal(mock.calls("grant").length, 1);
  mock.on("revoke", refuse(...NO_LEASE));
  await updating;
  mock.on("register", refuse(409, 10, "conclave: replaced: another lease has the id"));
  await failsWith("replaced", registration.update({ state: "DRAINING" }));
  assert.equal(registration.signal.reason.code, "replaced");
  const [first, ...later] = mock.calls("register").map(({ body }) => `${body.lease} ${body.resume} ${body.instance.port}`);
  assert.deepEqual([first, ...new Set(later)], ["1 undefined undefined", "2 true 80"]);
  await mock.seen("revoke", ({ body }) => body.ID === "2");
});

scenario("a registration yields to a successor that follows the deletion of its predecessor", async ({ mock, clock, client }) => {
  const registration = await client.register("web", { id: "web-1", address: "127.0.0.1" });
  mock.on("register", refuse(409, 10, "conclave: replaced: another lease has the id"));
  mock.on("txn", (call) => call.reply({ succeeded: true }));
  clock.wallOffsetMs += GRANTED_MS;
  await failsWith("replaced", registration.update({ port: 80 }));
  assert.equal(mock.calls("txn").length, 1);
  assert.deepEqual(
    mock.calls("register").map(({ body }) => body.resume),
    [undefined, true, true],
  );
});

scenario("a caller with a short timeout does not stay at a frozen member", async ({ mock, client }) => {
  mock.frozen.add(0);
  await assert.rejects(client.get("k", { signal: AbortSignal.timeout(10) }), { name: "TimeoutError" });
  assert.equal(await client.get("k"), undefined);
});

scenario("a wrong endpoint is skipped, and is an error only if all are wrong", async ({ mock }) => {
  const notFound = (call) => call.response.writeHead(404).end("<html>");
  mock.first("timetolive", notFound, notFound);
  await (await connect(mock.endpoints)).close();
  mock.on("timetolive", notFound);
  await failsWith("invalid", connect(mock.endpoints), /HTTP status 404.*--listen-http/);
  await failsWith("invalid", connect(mock.endpoints, { tls: {} }), /TLS settings/);
});

scenario("mistakes in arguments are refused by name, and write nothing", async ({ mock, client, signal }) => {
  const [endpoint] = mock.endpoints;
  const held = await client.lock("l");
  const mistakes = [
    [() => client.put("k", "v", { guard: held }), /on the hold itself/],
    [() => client.lock("l", { timeout: 5 }), /unknown field "timeout"/],
    [() => client.put("k", "v", held), /on the hold itself/],
    [() => client.put("k", 7), /the value must be/],
    [() => client.lock("l", signal), /expected \{ signal \}/],
    [() => client.lock("l", { signal: new AbortController() }), /must be an AbortSignal/],
    [() => client.withLock("l"), /must be a function/],
    [() => client.compareAndSwap("k", undefined, "v"), /bigint/],
    [() => client.push("q", [{ body: "b", delayMs: NaN }]), /delayMs must be a number/],
    [() => connect(), /at least one member/],
    [() => connect(`http://u:secret@${endpoint}`), /^an endpoint must not contain a login: [a-z ]+$/],
    [() => connect(`http://${endpoint}`, { tls: {} }), /not encrypted/],
    [() => connect(endpoint, { tls: { ca: "ca.pem" } }), /contents of a PEM file/],
    [() => connect(endpoint, { tls: { caFile: "missing.pem" } }), /missing.pem/],
    [() => connect(endpoint, { tls: { ca: "a", caFile: "b" } }), /not both/],
    [() => connect(endpoint, { tls: { keyFile: "-----BEGIN secret" } }), /keyFile must be a path$/],
    [() => connect(endpoint, { ttlMs: 10 }), /at least 2000/],
  ];
  for (const [mistake, message] of mistakes) await failsWith("invalid", mistake, message);
  assert.deepEqual([...mock.calls("put"), ...mock.calls("swap"), ...mock.calls("push")], []);
});

scenario("a script runs while it holds a lock, and then ends without close", async ({ mock }) => {
  mock.on("observe", (call) => call.line({}));
  const script = `
    import { once } from "node:events";
    import { connect } from "${new URL("../../../clients/js/src/index.js", import.meta.url)}";
    const client = await connect("${mock.endpoints}", { ttlMs: 2000, timeoutMs: 60_000 });
    await client.observe("e").next();
    await Promise.all(Array.from({ length: 20 }, () => client.get("k")));
    await client.withLock("l", (held) => once(held.signal, "abort")).catch((error) => console.log(error.code));`;
  const output = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script], { timeout: 60_000 });
  assert.deepEqual({ ...output }, { stdout: "lost\n", stderr: "" });
});
