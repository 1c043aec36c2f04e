// @ts-check
// Keeps the data of the current view up to date while the page is visible and its member responds, and knows how fresh that data is.

import { isDenied } from "./login.js";

/**
 * @typedef {(pace: string) => void} Report
 * @typedef {object} Source The data of a view.
 * @property {(signal: AbortSignal, report: Report) => Promise<void>} follow Loads the data and keeps it current until `signal`
 *   aborts. It calls `report` after each change with a few words on how it does that, such as "live". It is called again after it ends or throws.
 * @property {() => string[]} [notices] What the reader must know to trust the data, such as that it is incomplete.
 * @property {boolean} [reusable] The source resumes where it stopped, so it is worth keeping while another view is shown.
 */

const RETRY_MS = 1000;
const RETRY_MAX_MS = 15000;
const RETRY_DENIED_MS = 60000;  // each refusal is a line in the audit log

/**
 * `state` is "loading", "current", "stale" or "denied". `loaded`: the source has data, which was last known to be current at `staleSince`.
 * @type {{source: Source | null, state: string, loaded: boolean, pace: string, error: string, staleSince: number}}
 */
export const feed = { source: null, state: "loading", loaded: false, pace: "", error: "", staleSince: 0 };

/** @type {AbortController | null} */
let stop = null;
let connected = true;
/** @type {(urgent: boolean) => void} */
let changed = () => {};

/**
 * Waits; throws if `signal` aborts first.
 * @param {number} ms
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
export function pause(ms, signal) {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = () => {
      clearTimeout(timer);
      reject(signal.reason);
    };
    const timer = setTimeout(() => {
      signal.removeEventListener("abort", abort);
      resolve();
    }, ms);
    signal.addEventListener("abort", abort, { once: true });
  });
}

/** @param {Error} problem */
function fail(problem) {
  if (feed.state === "current") feed.staleSince = Date.now();
  if (isDenied(problem)) Object.assign(feed, { state: "denied", loaded: false });
  else Object.assign(feed, { state: "stale", error: problem.message.replace("etcdserver: ", "") });
  changed(true);
}

/** @param {Source} source @param {AbortSignal} signal */
async function run(source, signal) {
  let retryMs = RETRY_MS;
  /** @type {Report} */
  const report = (pace) => {
    if (signal.aborted) return;
    const urgent = feed.state !== "current" || feed.pace !== pace;
    Object.assign(feed, { state: "current", loaded: true, pace });
    changed(urgent);
  };
  while (!signal.aborted) {
    const began = Date.now();
    await source.follow(signal, report).catch((problem) => signal.aborted || fail(problem));
    // A source that fails right after it has loaded must not load again every second.
    retryMs = Date.now() - began > RETRY_MAX_MS ? RETRY_MS : retryMs;
    await pause(feed.state === "denied" ? RETRY_DENIED_MS : retryMs, signal).catch(() => {});
    retryMs = Math.min(2 * retryMs, RETRY_MAX_MS);
  }
}

function restart() {
  stop?.abort();
  stop = new AbortController();
  if (feed.source === null) return;
  if (connected) run(feed.source, stop.signal);
  else if (feed.state !== "denied") fail(new Error("no connection"));
}

/** @param {Source | null} source */
export function setSource(source) {
  if (source === feed.source) return;
  Object.assign(feed, { source, state: "loading", loaded: false });
  restart();
}

/**
 * A page that nobody sees disconnects too: its streams would use up the browser's connections.
 * @param {boolean} now
 */
export function setConnected(now) {
  if (now === connected) return;
  connected = now;
  restart();
}

/** @param {(urgent: boolean) => void} listener `urgent`: the state has changed, not just the data */
export function onChange(listener) {
  changed = listener;
}
