// Holds the lock "report", and writes under its guard. Needs Node.js 18.
//     node lock.mjs 127.0.0.1:7402 127.0.0.1:7412 127.0.0.1:7422
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

const members = process.argv.slice(2);
let current = 0;

// Repeats the same request at the next member until one answers it.
async function call(path, request, headers = {}) {
  for (let member = current; ; member = (member + 1) % members.length) {
    let status = 503, body;
    try {
      const signal = AbortSignal.timeout(path.endsWith("acquire") ? 60_000 : 2_000);
      const response = await fetch(`http://${members[member]}${path}`, { method: "POST", body: JSON.stringify(request), headers, signal });
      [body, status] = [await response.json(), response.status];
    } catch (error) {
      console.error(`${members[member]}: ${error.message}`);
    }
    if (status !== 503) {
      current = member;
      if (status !== 200) throw new Error(body.message);
      return body;
    }
    await sleep(200);
  }
}

const { ID: lease } = await call("/v3/lease/grant", { TTL: 10 });
setInterval(() => call("/v3/lease/keepalive", { ID: lease }), 2_000).unref();

const { guard } = await call("/recipes/v1/lock/acquire", { name: "report", lease, request_id: randomUUID() });
try {
  await call("/v3/kv/put", { key: btoa("author"), value: btoa("javascript") }, { "Conclave-Guard": guard });
  console.log(`wrote under ${guard}`);
} finally {
  await call("/recipes/v1/lock/release", { name: "report", guard });
}
