// node worker.mjs ENDPOINTS ROUNDS: see languages_test.py.
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

const members = process.argv[2].split(",");

// Gives up on many requests within milliseconds, which cuts their connections.
async function call(path, request, headers = {}) {
  for (let tries = 0; tries < 2000; ++tries) {
    const signal = AbortSignal.timeout(Math.random() < 0.3 ? Math.ceil(Math.random() * 10) : 5000);
    const url = `http://${members[Math.floor(Math.random() * members.length)]}${path}`;
    const [status, body] = await fetch(url, { method: "POST", body: JSON.stringify(request), headers, signal })
      .then(async (response) => [response.status, await response.json()]).catch(() => [503]);
    if (status === 200) return body;
    if (status !== 503) throw new Error(`${path}: ${body.message}`);
    await sleep(10);
  }
  throw new Error(`${path}: no answer`);
}

const { ID: lease } = await call("/v3/lease/grant", { TTL: 3600 });
for (let round = 0; round < Number(process.argv[3]); ++round) {
  const request_id = `node-${round}`;
  const slot = await call("/recipes/v1/semaphore/acquire", { name: "slots", slots: 2, lease, request_id });
  writeSync(1, "in\n");
  const { guard } = await call("/recipes/v1/lock/acquire", { name: "counter", lease, request_id });
  const { kvs } = await call("/v3/kv/range", { key: btoa("count") });
  await call("/v3/kv/put", { key: btoa("count"), value: btoa(Number(atob(kvs[0].value)) + 1) }, { "Conclave-Guard": guard });
  await call("/recipes/v1/lock/release", { name: "counter", guard });
  writeSync(1, "out\n");
  await call("/recipes/v1/semaphore/release", { name: "slots", guard: slot.guard });
  await call("/recipes/v1/queue/push", { name: "work", request_id, items: [{ body: btoa(request_id) }] });
  const { items } = await call("/recipes/v1/queue/take", { name: "work", lease, request_id });
  await call("/recipes/v1/queue/acknowledge", { name: "work", guards: [items[0].guard] });
  writeSync(1, `done ${atob(items[0].body)}\n`);
}
