// Transactions, acknowledgements and views against a real member, whose address is in MEMBER.
import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "../../../clients/js/src/index.js";

const open = () => connect(process.env.MEMBER);

for (const [name, writes] of Object.entries({
  large: [{ key: "result", value: Buffer.alloc(1_600_000) }],
  conflict: { conditions: [{ key: "absent", revision: 5n }], puts: [{ key: "result", value: "" }] },
  invalid: [{ key: "result", value: 5 }],
})) {
  test(`the worker does not acknowledge without the writes that failed: ${name}`, async () => {
    await using client = await open();
    await client.push(name, [{ body: "" }]);
    const stop = new AbortController();
    const handle = async (item) => {
      await assert.rejects(item.acknowledge(writes));
      stop.abort();
    };
    await client.work(name, handle, { signal: stop.signal, retryDelayMs: 0 });
    assert.equal((await client.take(name, { signal: AbortSignal.timeout(30_000) })).attempt, 2);
  });
}

test("the worker rejects an item whose refused acknowledgement was not awaited, or had a second argument", async () => {
  await using client = await open();
  for (const given of [[{ conditions: [{ key: "absent", revision: 5n }] }], [[], { pushes: [] }]]) {
    await client.push("unawaited", [{ body: "" }]);
    const stop = new AbortController();
    const handle = (item) => {
      item.acknowledge(...given).catch(() => {});
      stop.abort();
    };
    await client.work("unawaited", handle, { signal: stop.signal, retryDelayMs: 0 });
    const again = await client.tryTake("unawaited");
    assert.equal(again.attempt, 2);
    await again.acknowledge();
  }
});

test("a retry brings new writes, and pushes tell their duplicates", async () => {
  await using client = await open();
  const known = { id: "known", body: "" };
  assert.deepEqual((await client.push("steps", [known, { id: "other", body: "" }, known])).duplicates, ["known"]);
  const item = await client.take("steps");
  await client.apply({ pushes: [{ queue: "next", ...known }] });
  const pushes = ["known", "new"].map((id) => ({ queue: "next", id, body: "" }));
  await assert.rejects(item.acknowledge({ conditions: [{ key: "absent", revision: 5n }], pushes }), { code: "conflict" });
  await assert.rejects(item.acknowledge(), { code: "conflict" });
  const { pushed } = await item.acknowledge({ conditions: [{ key: "absent", revision: 0n }], pushes });
  assert.deepEqual(pushed, [
    { id: "known", duplicate: true },
    { id: "new", duplicate: false },
  ]);
});

test("a view waits for writes, and knows its prefix", async () => {
  await using client = await open();
  await using view = await client.view("view/");
  assert.throws(() => view.get("other"), { code: "invalid" });
  for (let i = 0; i < 100; i++) {
    const revision = await client.put("view/a", String(i));
    await (i % 2 ? view.sync() : view.waitFor(revision));
    assert.deepEqual(view.get("view/a"), { value: Buffer.from(String(i)), revision });
  }
  await assert.rejects(view.waitFor(1n << 40n), { code: "invalid" });
  const began = performance.now();
  await view.waitFor(await client.put("elsewhere", "", { ttlMs: 3_600_000 }));
  assert.ok(view.ageMs <= performance.now() - began + 5);
  await view.waitFor(await client.deletePrefix("view/"));
  assert.deepEqual(view.snapshot().entries, []);
  await assert.rejects(client.deletePrefix(""), { code: "invalid" });

  await view.waitFor(await client.put("view/brief", "x", { ttlMs: 2000 }));
  for await (const changes of view.changes()) if (changes.some(({ value }) => !value)) break;
  assert.ok(await client.get("elsewhere"));
});

test("await using gives back a lock, an item and a registration", async () => {
  await using client = await open();
  await client.push("left", [{ id: "a", body: "" }]);
  let ended;
  {
    await using held = await client.lock("using");
    await using item = await client.take("left");
    await using registration = await client.register("using", { id: "a", address: "127.0.0.1" });
    ended = [held.signal, item.signal, registration.signal];
  }
  assert.ok(ended.every(({ aborted }) => aborted));
  await client.tryLock("using");
  assert.deepEqual(await client.discover("using"), []);
  assert.deepEqual((await client.push("left", [{ id: "a", body: "" }])).duplicates, ["a"]);
});
