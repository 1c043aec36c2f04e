// Mock members on loopback whose responses a test chooses, delays or drops, and control over the client's clocks.
import { once } from "node:events";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

export const TOKEN = 9007199254740993n; // A double would round it.
export const GRANTED_MS = 240_000; // So that no lease ends merely because the machine is busy.
export const GUARD = `pct:1:${TOKEN}:${encodeURI("/conclave/lock/東京")}`;
const ITEM = { id: "item", body: "aGk=", guard: GUARD, attempt: 1 };
export const FENCED = [400, 9, "conclave: overloaded, says a text that must not count", "fenced"];
export const NO_LEASE = [404, 5, "etcdserver: requested lease not found", "lease_not_found"];
const NO_SPACE = [429, 8, "conclave: no space", "no_space"];
export const TIMED_OUT = [503, 14, "etcdserver: request timed out"];
export const DENIED = [403, 7, "etcdserver: permission denied"];

export async function waitFor(condition) {
  for (const deadline = process.uptime() + 60; process.uptime() < deadline; await sleep(2)) {
    const result = condition();
    if (result) return result;
  }
  throw new Error(`timed out waiting for ${condition}`);
}

/** Calls are named by the last part of their path. */
export class MockCluster {
  #servers = [];
  #calls = [];
  #leases = 0;
  #handlers = {
    grant: (call) => call.reply({ ID: String(++this.#leases), TTL: String(GRANTED_MS / 1000) }),
    keepalive: (call) => call.reply({ result: { TTL: String(GRANTED_MS / 1000) } }),
    acquire: (call) => call.reply({ guard: GUARD, token: String(TOKEN) }),
    take: (call) => call.reply({ items: [ITEM] }),
    open: (call) => (this.isFull ? call.refuse(...NO_SPACE) : call.reply({ session: `s${this.calls("open").length}` })),
    push: (call) => call.reply({ items: [{ id: "item" }] }),
  };
  frozen = new Set();
  id = "7";
  isFull = false; // It has no room for a session.

  async start(members) {
    for (let member = 0; member < members; member++) {
      const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
        let text = "";
        request.setEncoding("utf8").on("data", (chunk) => (text += chunk));
        request.on("end", () => this.#serve(member, request, JSON.parse(text || "{}"), response));
      });
      this.#servers.push(server);
      await once(server.listen(0, "127.0.0.1"), "listening");
    }
    this.endpoints = this.#servers.map((server) => `127.0.0.1:${server.address().port}`);
  }

  stop() {
    for (const server of this.#servers) {
      server.close();
      server.closeAllConnections();
    }
  }

  /** Without a handler, the calls stay open until the test answers them. */
  on(name, handler = () => {}) {
    this.#handlers[name] = handler;
  }

  /** Each handler serves one call. Later calls are served as before. */
  first(name, ...handlers) {
    const usual = this.#handlerOf(name);
    this.on(name, (call) => (handlers.shift() ?? usual)(call));
  }

  calls(name) {
    return this.#calls.filter((call) => call.name === name);
  }

  seen(name, matches = () => true) {
    return waitFor(() => this.calls(name).find(matches));
  }

  #handlerOf(name) {
    return this.#handlers[name] ?? ((call) => call.reply({}));
  }

  #serve(member, request, body, response) {
    const call = {
      name: request.url.split("/").at(-1),
      headers: request.headers,
      member,
      body,
      response,
      reply: (message) => response.end(JSON.stringify({ header: {}, ...message })),
      refuse: (status, code, message, cause) =>
        response.writeHead(status).end(JSON.stringify({ error: message, code, message, cause })),
      line: (result) => response.write(`${JSON.stringify({ result })}\n`),
      drop: () => response.destroy(),
    };
    response.on("close", () => (call.closed = true));
    response.setHeader("Conclave-Timeline", `${this.id} 1 0 0 0`);
    this.#calls.push(call);
    if (!this.frozen.has(member)) this.#handlerOf(call.name)(call);
  }
}

/**
 * Replaces the global timers and clocks. Timers of over a second fire only when the test says so, and thus no attempt
 * times out on a busy machine.
 */
export class Clock {
  #real = { setTimeout, clearTimeout, setInterval, clearInterval };
  #realDateNow = Date.now;
  timers = new Map();
  wallOffsetMs = 0;
  monotonicOffsetMs = 0;

  constructor() {
    const monotonic = performance.now.bind(performance);
    Object.defineProperty(performance, "now", { value: () => monotonic() + this.monotonicOffsetMs, configurable: true });
    Date.now = () => this.#realDateNow() + this.wallOffsetMs;
    globalThis.setTimeout = globalThis.setInterval = (action, ms) => {
      const fire = () => {
        clearTimeout(timer);
        action();
      };
      const timer = this.#real.setTimeout(fire, ms > 1000 ? 2 ** 31 - 1 : ms);
      this.timers.set(timer, { ms, fire });
      return timer;
    };
    globalThis.clearTimeout = globalThis.clearInterval = (timer) => {
      this.timers.delete(timer);
      this.#real.clearTimeout(timer);
    };
  }

  /** From now on only the offset moves the monotonic clock. */
  stopMonotonic() {
    const stoppedAt = Math.ceil(performance.now()) - this.monotonicOffsetMs;
    Object.defineProperty(performance, "now", { value: () => stoppedAt + this.monotonicOffsetMs, configurable: true });
  }

  /** Waits for a timer that was set to a time in this range, and fires it. */
  async fire(minMs, maxMs = minMs) {
    (await waitFor(() => [...this.timers.values()].find(({ ms }) => minMs <= ms && ms <= maxMs))).fire();
  }

  restore() {
    for (const timer of this.timers.keys()) clearTimeout(timer);
    Object.assign(globalThis, this.#real);
    Date.now = this.#realDateNow;
    delete performance.now;
  }
}
