// What a busy service needs of the JavaScript client: write ids, bounded requests, loops, and harmless mistakes.
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { createRequire } from "node:module";
import { ConclaveError } from "../../../clients/js/src/index.js";
import { FENCED, GUARD, waitFor } from "./mock.mjs";
import { ATTEMPT_MS, RENEWAL_MS, drop, failsWith, hang, refuse, scenario } from "./scenario.mjs";

const notFound = refuse(404, 5, "Not Found");
const expired = refuse(404, 5, "any text", "session_expired");
const idsOf = (mock) => mock.calls("put").map(({ body }) => Object.values(body.write_id ?? {}).join(" "));

scenario("a write keeps its id in every repeat, also past an old member", async ({ mock, client }) => {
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
  mock.first("put", expired, drop, expired, notFound);
  const held = await client.lock("l");
  await failsWith("unknown-outcome", held.put("k", "v"));
  await held.put("k", "v");
  assert.deepEqual(idsOf(mock), ["s1 1 1", "s2 1 1", "s2 1 1", "s3 1 1", ""]);
  assert.equal(Buffer.from(mock.calls("put")[4].headers["conclave-guard-bin"], "base64").toString(), GUARD);
});

scenario(
  "calls queue, but renewals and waits do not, and all share one listener",
  async ({ mock, clock, client, signal, abort }) => {
    mock.on("range");
    mock.on("take");
    const calls = Array.from({ length: 64 }, (_, index) => client.take(`q${index}`, { signal }));
    await waitFor(() => mock.calls("take").length === 64);
    calls.push(...Array.from({ length: 64 }, () => client.get("k", { signal })));
    await clock.fire(...RENEWAL_MS);
    await waitFor(() => mock.calls("keepalive").length > 0 && mock.calls("range").length >= 32);
    assert.deepEqual([mock.calls("range").length, getEventListeners(signal, "abort").length], [32, 1]);
    mock.on("take", (call) => call.reply({}));
    abort();
    await Promise.all(calls.map((call) => assert.rejects(call, { name: "AbortError" })));
  },
);

scenario("a late answer restarts no wait", async ({ mock, clock, client }) => {
  mock.on("acquire");
  mock.first("range", hang);
  const locking = client.lock("l");
  const wait = await mock.seen("acquire");
  await Promise.all([client.get("k"), clock.fire(ATTEMPT_MS), mock.seen("version")]);
  wait.reply({ guard: GUARD, warning: "another size" });
  assert.equal((await locking).warning, "another size");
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

scenario("require gives the same client and the same class of errors", async ({ mock }) => {
  const required = createRequire(new URL("../../../clients/js/", import.meta.url))("conclave-client");
  assert.equal(required.ConclaveError, ConclaveError);
  await (await required.connect(mock.endpoints)).close();
});
