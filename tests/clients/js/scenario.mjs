// A test with a client, mock members and a clock.
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { connect } from "../../../clients/js/src/index.js";
import { Clock, GRANTED_MS, MockCluster, waitFor } from "./mock.mjs";

// The client's timers with the default options.
export const ATTEMPT_MS = 10_000 / 6;
export const EVICTION_CHECK_MS = 10_000 / 3;
export const REOPEN_MS = 10_000;
export const TIMEOUT_MS = 15_000;
export const RENEWAL_MS = [TIMEOUT_MS + 1, GRANTED_MS / 3];

export const failsWith = (code, promise, message = /./) => assert.rejects(promise, { name: "ConclaveError", code, message });
export const refuse =
  (...refusal) =>
  (call) =>
    call.refuse(...refusal);
export const drop = (call) => call.drop();
export const hang = () => {};
export const distinctBodies = (calls) => new Set(calls.map((call) => JSON.stringify(call.body))).size;

/** Each case also checks that the closed client leaves no timer, and no listener on the caller's signal. */
export function scenario(name, body) {
  test(name, { timeout: 120_000 }, async () => {
    const [mock, clock, controller, logged] = [new MockCluster(), new Clock(), new AbortController(), []];
    const { signal } = controller;
    try {
      await mock.start(3);
      const client = await connect(mock.endpoints, { signal, log: (line) => logged.push(line) });
      await mock.seen("list");
      await waitFor(() => clock.timers.size === 0);
      await body({ mock, clock, client, signal, logged, abort: () => controller.abort() });
      await client.close();
      await waitFor(() => clock.timers.size === 0);
      assert.deepEqual(getEventListeners(signal, "abort"), []);
    } finally {
      mock.stop();
      clock.restore();
    }
  });
}
