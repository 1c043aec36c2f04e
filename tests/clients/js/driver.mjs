// Runs the commands of the shared scenarios (tests/clients/scenarios), each as one call of the JavaScript client.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { ConclaveError, connect } from "../../../clients/js/src/index.js";

let client;
const holds = new Map();
const controllers = new Map();

const print = (line) => console.log(JSON.stringify(line));
const storeOf = ({ hold }) => (hold == null ? client : holds.get(hold));
const summarize = (instances) => instances.map(({ id, port, state }) => ({ id, port, state }));
const textsOf = (entries) => Object.fromEntries(entries.map(({ key, value }) => [key, String(value)]));

async function keep({ id }, acquiring) {
  const hold = await acquiring;
  holds.set(id, hold);
  return { token: hold.token?.toString(), guard: hold.guard, body: hold.body?.toString(), attempt: hold.attempt };
}

const operations = {
  async connect({ endpoints, ttl_ms, timeout_ms, owner, ca, cert, key, user, password, connection: connectionFile }, options) {
    const tls = ca || cert ? { caFile: ca, certFile: cert, keyFile: key } : undefined;
    client = await connect(endpoints, {
      ttlMs: ttl_ms,
      timeoutMs: timeout_ms,
      owner,
      tls,
      user,
      password,
      connectionFile,
      ...options,
    });
  },
  async burst({ name, count, slots }) {
    const add = (key) => client.withLock(key, async (held) => held.put(key, `${(await held.get(key))?.value ?? ""}|`));
    await Promise.all(Array.from({ length: count }, (_, index) => add(`${name}/${index % slots}`)));
  },
  close: () => client.close(),
  cancel: ({ call }) => controllers.get(call).abort(),
  lock: (command, options) => keep(command, client[command.try ? "tryLock" : "lock"](command.name, options)),
  semaphore: (command, options) =>
    keep(command, client.semaphore(command.name, command.slots, { weight: command.weight, ...options })),
  campaign: (command, options) => keep(command, client.campaign(command.name, command.value, options)),
  take: (command, options) => keep(command, client[command.try ? "tryTake" : "take"](command.name, options)),
  held: ({ hold }) => ({ held: holds.get(hold).held }),
  ended: ({ hold }) => sleep(5).then(() => ({ ended: holds.get(hold).signal.aborted })),
  release: ({ hold }) => (holds.get(hold).release ? holds.get(hold).release() : holds.get(hold).close()),
  proclaim: ({ hold, value }, options) => holds.get(hold).proclaim(value, options),
  acknowledge: async ({ hold, key, value }) => void (await holds.get(hold).acknowledge(key ? [{ key, value }] : [])),
  reject: ({ hold }) => holds.get(hold).reject(),
  push: async (command, options) => void (await storeOf(command).push(command.name, [{ body: command.body }], options)),
  async get(command, options) {
    const entry = await storeOf(command).get(command.key, options);
    return { value: entry?.value.toString() ?? null, revision: String(entry?.revision ?? 0n) };
  },
  put: (command, options) => storeOf(command).put(command.key, command.value, options),
  delete: async (command, options) => void (await storeOf(command).delete(command.key, options)),
  async swap(command, options) {
    return { swapped: await storeOf(command).compareAndSwap(command.key, BigInt(command.revision), command.value, options) };
  },
  async commit({ conditions = {}, puts = {}, deletes, ...command }, options) {
    const transaction = {
      conditions: Object.entries(conditions).map(([key, revision]) => ({ key, revision: BigInt(revision) })),
      puts: Object.entries(puts).map(([key, value]) => ({ key, value })),
      deletes,
    };
    return { swapped: await storeOf(command).commit(transaction, options) };
  },
  async prefix({ key }, options) {
    const { entries, revision } = await client.getPrefix(key, options);
    return { entries: textsOf(entries), revision: String(revision) };
  },
  async view({ id, key }, options) {
    const [view, entries] = [await client.view(key, options), {}];
    for await (const changes of view.changes()) {
      for (const { key, value } of changes) entries[key] = value?.toString();
      print({ id, update: entries });
    }
  },
  register: ({ id, name, instance, address, port }, options) =>
    keep({ id }, client.register(name, { id: instance, address, port }, options)),
  drain: ({ hold }, options) => holds.get(hold).update({ state: "DRAINING" }, options),
  discover: async ({ name }, options) => ({ instances: summarize(await client.discover(name, options)) }),
  async watch({ id, name }, options) {
    for await (const instances of client.watchService(name, options)) print({ id, update: summarize(instances) });
  },
  async observe({ id, name }, options) {
    for await (const leader of client.observe(name, options)) print({ id, update: leader?.value.toString() ?? null });
  },
};

async function run(command) {
  const { id, op, cancel_after_ms: cancelAfterMs } = command;
  const controller = new AbortController();
  controllers.set(id, controller);
  if (cancelAfterMs === 0) controller.abort();
  else if (cancelAfterMs > 0) setTimeout(() => controller.abort(), cancelAfterMs);
  try {
    print({ id, ...(await operations[op](command, { signal: controller.signal })) });
  } catch (error) {
    const kind = error instanceof ConclaveError ? error.code : "other";
    print({ id, error: error === controller.signal.reason ? "cancelled" : kind, message: error.message });
  }
}

for await (const line of createInterface({ input: process.stdin })) void run(JSON.parse(line));
process.exit(0);
