"use strict";
/** @import * as api from "../index.js" */
/** @import { Message } from "./member.js" */
/** @import { Request, Wanted } from "./request.js" */
/** @import { Session } from "./session.js" */
const { check, fields, wholeDelay } = require("./arguments.js");
const { hasCode, messageOf } = require("./errors.js");
const { Hold, Item, Leadership, RETRY_DELAY_MS } = require("./holds.js");
const { acquire } = require("./request.js");
const { Scope } = require("./scope.js");

const STOPPED = new Error("the worker has stopped before the item was done");

/**
 * Yields one hold after the other until `stop` ends. It also outlasts a full cluster.
 * @template T
 * @param {Session} session @param {Wanted} wanted @param {new (request: Request, granted: Message) => T} Kind @param {Scope} stop
 */
async function* holds(session, wanted, Kind, stop) {
  const { log, ttlMs } = session.cluster.settings;
  while (!stop.ended) {
    try {
      yield await session.track(acquire(session, wanted, Kind, stop));
    } catch (error) {
      if (stop.ended) return;
      if (!hasCode(error, "exhausted")) throw error;
      log(`the ${wanted.kind} "${wanted.name}": ${messageOf(error)}; trying again`);
      await stop.sleep(ttlMs / 3);
    }
  }
}

/** @param {Session} session @param {Wanted} wanted @param {Parameters<api.Client["lead"]>[2]} work @param {AbortSignal} [signal] */
async function lead(session, wanted, work, signal) {
  check(typeof work === "function", "the third argument of lead must be a function");
  using stop = new Scope(signal).keepProcessRunning();
  for await (const leadership of holds(session, wanted, Leadership, stop)) {
    const term = new Scope(stop, leadership.signal);
    try {
      await work(leadership, term.signal);
      await Hold.finishWrites(leadership);
      if (leadership.held) return;
    } catch (error) {
      if (stop.ended && (error === stop.reason || (error instanceof Error && error.cause === stop.reason))) return;
      if (leadership.held) throw error;
    } finally {
      term.end();
      await leadership.release().catch(() => {}); // After a loss there is nothing to give back.
    }
    session.cluster.settings.log(`the leadership of "${wanted.name}" has ended: ${messageOf(leadership.signal.reason)}`);
  }
}

/** @param {Session} session @param {string} name @param {(item: Item) => unknown} handle @param {api.WorkOptions} options */
async function work(session, name, handle, options) {
  fields(options, "signal", "concurrency", "itemTimeoutMs", "stopTimeoutMs", "retryDelayMs");
  const { concurrency = 1, itemTimeoutMs = Infinity, stopTimeoutMs = 20_000, retryDelayMs = RETRY_DELAY_MS } = options;
  check(typeof handle === "function", "the second argument of work must be a function");
  check(Number.isInteger(concurrency) && concurrency >= 1, "concurrency must be a whole number of at least 1");
  check(itemTimeoutMs > 0 && stopTimeoutMs >= 0, "itemTimeoutMs must be above 0, and stopTimeoutMs at least 0");
  const delayMs = wholeDelay(retryDelayMs, "retryDelayMs");
  const stop = new Scope(options.signal).keepProcessRunning();
  let mustWarn = !session.cluster.settings.hasLog;

  /** @param {Item} item */
  async function settle(item) {
    Hold.setRetryDelay(item, delayMs);
    using limit = new Scope().keepProcessRunning();
    if (itemTimeoutMs !== Infinity) limit.after(itemTimeoutMs, () => limit.end(new Error(`not done within ${itemTimeoutMs} ms`)));
    limit.onEnd(stop.onEnd(() => limit.after(stopTimeoutMs, () => limit.end(STOPPED))));
    try {
      await limit.race(Promise.resolve(handle(item)).then(() => Hold.finishWrites(item)));
      if (Hold.isSettled(item)) return;
      if (Hold.refusalOf(item)) throw Hold.refusalOf(item); // It would only be refused again.
      await item.acknowledge();
    } catch (error) {
      session.cluster.settings.log(`the item "${item.id}" of "${name}", attempt ${item.attempt}: ${messageOf(error)}`);
      if (mustWarn && Hold.refusalOf(item)) {
        mustWarn = false; // Every item may be dying of it.
        process.emitWarning(`conclave: an item of "${name}" was not acknowledged: ${messageOf(Hold.refusalOf(item))}`);
      }
      // If this fails, the item is settled or lost already, or the client gives it back in the background.
      await (error === STOPPED ? item.release() : item.reject({ delayMs, reason: messageOf(error) })).catch(() => {});
    }
  }

  async function run() {
    for await (const item of holds(session, { kind: "queue", name }, Item, stop)) await settle(item);
  }

  const workers = Array.from({ length: concurrency }, () => run().finally(() => stop.end()));
  await Promise.allSettled(workers);
  await Promise.all(workers);
}

exports.lead = lead;
exports.work = work;
