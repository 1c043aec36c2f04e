"use strict";
const { check } = require("./arguments.js");
const { ConclaveError } = require("./errors.js");

const TIMER_MS_MAX = 2 ** 31 - 1;
const FINISHED = new Error("the operation has finished");

/** @typedef {Scope | AbortSignal | undefined} Parent */

/** @type {WeakMap<AbortSignal, { scope: Scope, users: number, listener: () => void }>} */
const followed = new WeakMap();
/** @type {{ scopes: number, timer?: NodeJS.Timeout }} */
const running = { scopes: 0 };

/**
 * A lifetime that ends with any of its parents. Its end removes all listeners and timers that it added.
 * It is not built on AbortSignal, where adding a listener takes longer with each one that is there.
 */
class Scope {
  ended = false;
  /** @type {any} */
  reason;
  /** @type {Set<() => void>} */
  #actions = new Set();
  /** @type {AbortSignal | undefined} */
  #signal;

  /** @param {...Parent} parents */
  constructor(...parents) {
    for (const parent of parents)
      check(parent === undefined || parent instanceof Scope || parent?.addEventListener, "signal must be an AbortSignal");
    for (const each of parents) {
      const parent = each instanceof Scope ? each : each && this.#follow(each);
      if (parent) this.onEnd(parent.onEnd(() => this.end(parent.reason)));
    }
  }

  /**
   * All scopes share one listener on a caller's signal, because each further one takes longer to add.
   * @param {AbortSignal} signal
   */
  #follow(signal) {
    const shared = followed.get(signal) ?? {
      scope: new Scope(),
      users: 0,
      listener: () => followed.get(signal)?.scope.end(signal.reason),
    };
    followed.set(signal, shared);
    if (shared.users++ === 0) signal.addEventListener("abort", shared.listener);
    if (signal.aborted) shared.listener();
    this.onEnd(() => --shared.users === 0 && signal.removeEventListener("abort", shared.listener));
    return shared.scope;
  }

  /** For the caller's own work. */
  get signal() {
    if (this.#signal) return this.#signal;
    const controller = new AbortController();
    this.onEnd(() => controller.abort(this.reason));
    return (this.#signal = controller.signal);
  }

  /** @param {unknown} reason */
  end(reason = FINISHED) {
    if (this.ended) return;
    this.ended = true;
    this.reason = reason;
    for (const action of this.#actions) action();
    this.#actions.clear();
  }

  [Symbol.dispose]() {
    this.end();
  }

  throwIfEnded() {
    if (this.ended) throw this.reason;
  }

  /**
   * Returns a function that takes the action back.
   * @param {() => void} action
   */
  onEnd(action) {
    if (this.ended) action();
    else this.#actions.add(action);
    return () => void this.#actions.delete(action);
  }

  /** @returns {Promise<void>} */
  untilEnd() {
    return new Promise((resolve) => this.onEnd(() => resolve()));
  }

  /**
   * The timer does not keep the process running.
   * @param {number} ms @param {() => void} action
   */
  after(ms, action) {
    const timer = setTimeout(action, Math.min(ms, TIMER_MS_MAX)).unref();
    this.onEnd(() => clearTimeout(timer));
    return timer;
  }

  /**
   * The second step lets a process whose event loop was blocked read what has arrived meanwhile.
   * @param {number} ms @param {() => void} action
   */
  whenLate(ms, action) {
    this.after(ms, () => this.after(ms / 10, action));
  }

  /** @param {number} ms @param {() => string} describe */
  expireAfter(ms, describe) {
    if (ms !== Infinity)
      this.after(ms, () => this.end(new ConclaveError("unavailable", `timed out after ${ms} ms: ${describe()}`)));
  }

  /** No other timer or socket of the client does this, so background work never delays the end of a script. */
  keepProcessRunning() {
    if (running.scopes++ === 0) running.timer = setInterval(() => {}, TIMER_MS_MAX);
    this.onEnd(() => --running.scopes === 0 && clearInterval(running.timer));
    return this;
  }

  /**
   * Resolves after `ms`, or earlier when the scope ends.
   * @param {number} ms
   */
  sleep(ms) {
    const pause = new Scope(this);
    pause.after(ms, () => pause.end());
    return pause.untilEnd();
  }

  /**
   * Waits for work that others share, and so must go on if this scope ends first.
   * @template T
   * @param {Promise<T>} promise @returns {Promise<T>}
   */
  race(promise) {
    const wait = new Scope(this);
    return new Promise((resolve, reject) => {
      wait.onEnd(() => reject(wait.reason));
      promise.then(resolve, reject).finally(() => wait.end());
    });
  }
}

/**
 * Waits for `promise` for at most `ms`.
 * @template T
 * @param {Promise<T>} promise @param {number} ms
 */
function waitAtMost(promise, ms) {
  const scope = new Scope().keepProcessRunning();
  return Promise.race([promise, scope.sleep(ms)]).finally(() => scope.end());
}

exports.Scope = Scope;
exports.waitAtMost = waitAtMost;
