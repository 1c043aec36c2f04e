// What a busy service needs of the JavaScript client: write ids, bounded requests, loops, and harmless mistakes.
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import { ConclaveError, connect } from "../../../clients/js/src/index.js";
import { DENIED, FENCED, GUARD, waitFor } from "./mock.mjs";
import { ATTEMPT_MS, RENEWAL_MS, drop, failsWith, hang, refuse, scenario } from "./scenario.mjs";

const notFound = refuse(404, 5, "Not Found");
const expired = refuse(404, 5, "any text", "session_expired");
const idsOf = (mock) => mock.calls("put").map(({ body }) => Object.values(body.write_id ?? {}).join(" "));

scenario("a write keeps its id in every repeat, also past a misconfigured proxy", async ({ mock, client }) => {
  mock.first("put", drop, notFound, hang);
  const slow = client.put("k", "v");
  const repeat = await waitFor(() => mock.calls("put")[2]);
  await client.put("k", "v");
  repeat.reply({});
  await slow;
  await client.put("k", "v");
  assert.deepEqual(idsOf(mock), ["s1 1 1", "s1 1 1", "s1 1 1", "s1 2 1", "s1 3 3"]);
  assert.deepEqual(mock.calls("range"), []);
});

scenario("a write gets another id, or none, only if it was not applied", async ({ mock, client }) => {
  mock.first("put", expired, drop, expired);
  const held = await client.lock("l");
  await failsWith("unknown-outcome", held.put("k", "v"));
  mock.isFull = true;
  await held.put("k", "v");
  assert.deepEqual(idsOf(mock), ["s1 1 1", "s2 1 1", "s2 1 1", ""]);
  assert.equal(mock.calls("put")[3].headers["conclave-guard"], GUARD);
});

scenario(
  "calls queue, but renewals, releases and waits do not, and all share one listener",
  async ({ mock, clock, client, signal, abort }) => {
    const held = await client.lock("l");
    mock.on("range");
    mock.on("take");
    const calls = Array.from({ length: 64 }, (_, index) => client.take(`q${index}`, { signal }));
    await waitFor(() => mock.calls("take").length === 64);
    calls.push(...Array.from({ length: 64 }, () => client.get("k", { signal })));
    await clock.fire(...RENEWAL_MS);
    await waitFor(() => mock.calls("keepalive").length > 0 && mock.calls("range").length >= 32);
    await held.release();
    assert.deepEqual([mock.calls("range").length, getEventListeners(signal, "abort").length], [32, 1]);
    mock.on("take", (call) => call.reply({}));
    abort();
    await Promise.all(calls.map((call) => assert.rejects(call, { name: "AbortError" })));
  },
);

scenario("a response that is still arriving is not late, and restarts no wait", async ({ mock, clock, client }) => {
  mock.on("acquire");
  mock.on("range");
  const [locking, reading] = [client.lock("l"), client.get("k")];
  const [wait, read] = [await mock.seen("acquire"), await mock.seen("range")];
  const dripping = setImmediate(function drip() {
    if (!read.response.writableEnded) read.response.write(" ", () => setImmediate(drip));
  });
  await clock.fire(ATTEMPT_MS);
  await clock.fire(1001, ATTEMPT_MS); // The limit began anew.
  clearImmediate(dripping);
  read.reply({});
  await reading;
  wait.reply({ guard: GUARD, warning: "another size" });
  assert.equal((await locking).warning, "another size");
  assert.deepEqual([mock.calls("range").length, mock.calls("acquire").length], [1, 1]);
});

scenario("behind one address, only a member that cannot serve costs the connections", async ({ mock, clock }) => {
  const client = await connect(mock.endpoints[0]);
  mock.on("acquire");
  const locking = failsWith("closed", client.lock("l"));
  const wait = await mock.seen("acquire");
  const [noLeader, overloaded] = [refuse(503, 14, "no", "no_leader"), refuse(429, 8, "no", "overloaded")];
  clock.monotonicOffsetMs -= 100_000; // The connection is too young.
  mock.first("range", noLeader);
  await client.get("k");
  clock.monotonicOffsetMs += 102_000;
  mock.first("range", overloaded);
  await client.get("k");
  assert.deepEqual([wait.closed, mock.calls("acquire").length], [undefined, 1]);
  mock.first("range", noLeader);
  await client.get("k");
  await waitFor(() => wait.closed && mock.calls("acquire").length === 2);
  await Promise.all([client.close(), locking]);
});

scenario("behind one address, one silent connection of HTTP/1.1 spares the others", async ({ mock, clock }) => {
  const client = await connect(mock.endpoints[0]);
  await waitFor(() => clock.timers.size === 0);
  mock.on("acquire");
  const reads = [];
  mock.on("range", (call) => reads.push(call));
  const opening = Promise.all(Array.from({ length: 8 }, () => client.get("k")));
  await waitFor(() => reads.length === 8);
  const idle = reads[0].response.socket; // The pool uses the last one first.
  for (const read of reads) await new Promise((resolve) => read.response.end("{}", () => setTimeout(resolve, 5)));
  await opening;
  mock.on("range", (call) => call.reply({}));
  mock.first("range", hang, hang);
  const locking = failsWith("closed", client.lock("l"));
  const wait = await mock.seen("acquire");
  clock.monotonicOffsetMs += 1500;
  const reading = client.get("k");
  await waitFor(() => mock.calls("range").length === 9);
  await clock.fire(ATTEMPT_MS);
  await waitFor(() => mock.calls("range").length === 10);
  await waitFor(() => wait.closed);
  assert.equal(idle.destroyed, false);
  await clock.fire(2 * ATTEMPT_MS);
  await Promise.all([reading, waitFor(() => idle.destroyed)]);
  await Promise.all([client.close(), locking]);
});

scenario("behind a proxy the newest waits stay open, and without one all do", async ({ mock, client, signal, abort }) => {
  mock.on("take");
  mock.on("acquire");
  const waits = Array.from({ length: 100 }, (_, index) => client.take(`q${index}`, { signal }));
  await waitFor(() => mock.calls("take").length === 100);
  assert.equal(mock.calls("take").filter((call) => call.closed).length, 0);
  mock.on("range", (call) => call.response.setHeader("Server", "nginx") && call.reply({}));
  await client.get("k");
  waits.push(client.lock("l", { signal }));
  const lock = await mock.seen("acquire");
  await waitFor(() => mock.calls("take").length > 200);
  assert.equal(lock.closed, undefined);
  assert.ok(mock.calls("take").filter((call) => !call.closed).length <= 2 * 32 + 48); // The mock sees the end of a turn late.
  mock.on("take", (call) => call.reply({}));
  abort();
  await Promise.all(waits.map((call) => assert.rejects(call, { name: "AbortError" })));
});

scenario("a wait that times out names the outage, which is logged once", async ({ mock, client, logged }) => {
  mock.on("acquire", refuse(503, 14, "etcdserver: no leader"));
  const timeout = new AbortController();
  const locking = client.lock("l", { signal: timeout.signal });
  await waitFor(() => mock.calls("acquire").length > 2);
  assert.deepEqual(logged, [`conclave: http://${mock.endpoints[0]}: etcdserver: no leader; trying again`]);
  timeout.abort(new DOMException("too late", "TimeoutError"));
  await assert.rejects(locking, { name: "TimeoutError", message: /too late.*no leader/ });
});

scenario("a bad argument leaves the item held, and a delay is rounded", async ({ mock, client }) => {
  const item = await client.take("q");
  mock.on("acknowledge", refuse(413, 3, "the request body is larger than 4 MiB"));
  for (const options of [{ delayMs: 2 * 86_400_000 }, { delayMs: -1 }, { delayMs: "5" }, { reason: new Error("why") }])
    await failsWith("invalid", item.reject(options));
  await failsWith("invalid", item.acknowledge(), /too large/);
  await item.reject({ delayMs: 30_000.25 });
  assert.deepEqual(
    mock.calls("reject").map(({ body }) => body.delay_ms),
    [30_001],
  );
});

scenario("lead campaigns again after a loss, and resigns after an error", async ({ mock, client }) => {
  mock.first("put", refuse(...FENCED));
  const work = (leadership) => leadership.put("k", "v").then(() => Promise.reject(new RangeError()));
  await assert.rejects(client.lead("e", "v", work), RangeError);
  assert.equal(mock.calls("acquire").length, 2);
  await mock.seen("release", ({ body }) => body.guard);
});

const never = () => new Promise(() => {});
for (const [options, handle, verb, body] of [
  [{}, (item) => item.put("k", "v"), "acknowledge", { puts: [] }],
  [{}, () => assert.fail("why"), "reject", { delay_ms: 10_000, reason: "why" }],
  [{ itemTimeoutMs: 5 }, never, "reject", { delay_ms: 10_000, reason: "not done within 5 ms" }],
  [{ stopTimeoutMs: 5 }, never, "reject", { untouched: true }],
]) {
  scenario(`a worker that stops settles its item: ${JSON.stringify(body)}`, async ({ mock, client, signal, abort }) => {
    await client.work("q", (item) => abort() ?? handle(item), { signal, ...options });
    assert.deepEqual(
      mock.calls(verb).map((call) => call.body),
      [{ name: "q", guards: [GUARD], ...body }],
    );
  });
}

for (const ignores of [false, true]) {
  scenario(
    `a refused acknowledgement obeys the retry delay (ignored: ${ignores})`,
    async ({ mock, client, signal, abort, logged }) => {
      mock.on("acknowledge", refuse(...DENIED));
      const handle = (item) =>
        abort() ?? item.acknowledge([{ key: "k", value: "v" }]).catch((error) => ignores || assert.fail(error));
      await client.work("q", handle, { signal, retryDelayMs: 600_000 });
      assert.deepEqual([mock.calls("acknowledge").length, ...mock.calls("reject").map(({ body }) => body.delay_ms)], [1, 600_000]);
      assert.match(logged[0], /permission denied/);
    },
  );
}

scenario("an item whose acknowledgement is refused after its timeout goes back", async ({ mock, clock, client, signal, abort }) => {
  mock.on("acknowledge", abort);
  await client.work("q", (item) => item.acknowledge(), { signal, stopTimeoutMs: 0, retryDelayMs: 60_000 });
  mock.calls("acknowledge")[0].refuse(...DENIED);
  await clock.fire(10_000);
  assert.equal((await mock.seen("reject")).body.delay_ms, 50_000);
});

scenario("a view shows only whole revisions, and resumes after the last", async ({ mock, client }) => {
  const kv = (key, revision) => ({ key: btoa(key), mod_revision: String(revision) });
  const lines =
    (...results) =>
    (call) =>
      call.response.end(results.map((result) => `${JSON.stringify({ result })}\n`).join(""));
  const part = (...kvs) => ({ range_response: { kvs } });
  const at = (revision) => ({ header: { revision: String(revision) } });
  mock.first(
    "rangestream",
    lines(part(kv("b", 2))),
    refuse(400, 11, "compacted"),
    lines(part(kv("a", 3)), { range_response: at(5) }),
  );
  const watches = [];
  mock.on("watch", (call) => watches.push(call));
  const view = await client.view("");
  const changes = view.changes();
  const next = async () =>
    (await changes.next()).value
      .map(({ key, revision }) => `${key}@${revision}`)
      .sort()
      .join();
  const resumed = async (from, ...results) => {
    const watch = await waitFor(() => watches.shift());
    assert.equal(watch.body.create_request.start_revision, String(from));
    assert.equal(watch.headers["grpc-metadata-hasleader"], "true");
    lines(...results)(watch);
  };
  assert.equal(await next(), "a@3");
  const fragment = { fragment: true, events: [{ type: "DELETE", kv: kv("a", 7) }] };
  await resumed(6, { created: true, ...at(9) }, fragment);
  await resumed(6, fragment, { events: [{ kv: kv("b", 7) }] }, at(9));
  assert.equal(await next(), "a@0,b@7");
  mock.first("rangestream", lines(part(kv("a", 3)), { range_response: at(4) }), refuse(...DENIED));
  await resumed(10, { created: true, ...at(4) });
  assert.equal(await next(), "a@3,b@0");
  await resumed(5, { canceled: true });
  await failsWith("denied", changes.next());
  assert.throws(() => view.get("a"), { code: "denied" });
});

scenario("a transaction is sent once to a cluster that has no room for a session", async ({ mock, client }) => {
  mock.isFull = true;
  mock.on("txn", drop);
  await failsWith("unknown-outcome", client.commit({ deletes: ["a"] }));
  assert.deepEqual(
    mock.calls("txn").map(({ body }) => body),
    [{ compare: [], success: [{ request_delete_range: { key: "YQ==" } }] }],
  );
  await failsWith("invalid", client.commit({}), /neither/);
  await failsWith("invalid", client.commit({ deletes: "a" }), /array/);
  await failsWith("invalid", client.commit({ puts: [{ key: "a", value: "" }], deletes: ["a"] }), /twice/);
});

scenario("require works where nothing may be imported, as under Jest", async ({ mock }) => {
  const modules = new Map();
  function load(name) {
    if (!modules.has(name)) {
      const module = { exports: {} };
      const source = readFileSync(new URL(`../../../clients/js/src/${name}`, import.meta.url), "utf8");
      const require = (other) => (other.startsWith(".") ? load(other) : createRequire(import.meta.url)(other));
      compileFunction(source, ["module", "exports", "require"])(module, module.exports, require);
      modules.set(name, module.exports);
    }
    return modules.get(name);
  }
  await (await load("index.js").connect(mock.endpoints)).close();
});

scenario("require gives the same client and the same class of errors", async ({ mock }) => {
  const required = createRequire(new URL("../../../clients/js/", import.meta.url))("conclave-client");
  assert.equal(required.ConclaveError, ConclaveError);
  await (await required.connect(mock.endpoints)).close();
});

for (const [header, tookMs, limitMs] of [
  ["600", 0, 1200],
  ["10", 175, 1400],
  ["1000", 0, ATTEMPT_MS],
  ["-1", 0, ATTEMPT_MS],
  ["soon", 0, ATTEMPT_MS],
]) {
  const name = `with an election timeout of ${header} and responses in ${tookMs} ms, only the first limit is ${limitMs} ms`;
  scenario(name, async ({ mock, clock, client }) => {
    clock.stopMonotonic();
    const tell = (call) => {
      clock.monotonicOffsetMs += tookMs;
      call.response.setHeader("Conclave-Election-Timeout", header);
      call.reply({});
    };
    mock.first("range", tell, hang, hang);
    await client.get("k");
    const read = client.get("k");
    await waitFor(() => mock.calls("range").length === 2);
    await clock.fire(limitMs);
    await mock.seen("range", (call) => call.member === 1);
    await clock.fire(ATTEMPT_MS);
    await read;
  });
}

scenario("a large request gets the usual limit, whatever the election timeout", async ({ mock, clock, client }) => {
  mock.first("range", (call) => {
    call.response.setHeader("Conclave-Election-Timeout", "600");
    call.reply({});
  });
  await client.get("k");
  mock.first("range", hang);
  const read = client.get("k".repeat(20_000));
  await waitFor(() => mock.calls("range").length === 2);
  assert.deepEqual(
    [...clock.timers.values()].map(({ ms }) => ms).filter((ms) => ms <= ATTEMPT_MS),
    [ATTEMPT_MS],
  );
  mock.calls("range")[1].reply({});
  await read;
});
