// The client chooses its cluster as the table of all clients says.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { connect } from "../../../clients/js/src/index.js";
import { Clock, MockCluster } from "./mock.mjs";

const wordsOf = (line) => line.trim().split(/\s+/);
const [head, ...cases] = readFileSync(new URL("../timelines.txt", import.meta.url), "utf8").split("\ncase ");
const [, ...definitions] = head.split("\ncluster ").map(wordsOf);
const clusters = new Map(definitions.map(([name, ...numbers]) => [name, numbers]));

/** Returns a signal that aborts when no cluster should serve, and each endpoint has had two chances. */
function arrange(mock, step) {
  const controller = new AbortController();
  let requests = 0;
  const serve = (call) => {
    const name = step[call.member];
    if (step[3] === "-" && ++requests > 7) controller.abort("-");
    if (name === "-") return call.drop();
    const numbers = clusters.get(name);
    call.response.setHeader("Conclave-Timeline", numbers.join(" "));
    const differs = (expected, i) => expected !== "0" && expected !== numbers[i];
    if (wordsOf(call.headers["conclave-timeline"]).some(differs)) return call.refuse(412, 9, "conclave: wrong cluster");
    assert.equal(name, step[3], "another cluster has applied a request");
    return call.reply({ kvs: [{ value: btoa(name), mod_revision: "1" }] });
  };
  mock.on("list", (call) => {
    call.response.removeHeader("Conclave-Timeline");
    call.refuse(403, 7, "so that it tells nothing about the cluster");
  });
  mock.on("timetolive", serve);
  mock.on("range", serve);
  return controller.signal;
}

for (const [title, ...steps] of cases.map((text) => text.split("\nstep "))) {
  test(title, { timeout: 120_000 }, async () => {
    const [mock, clock] = [new MockCluster(), new Clock()];
    let client;
    try {
      await mock.start(3);
      for (const step of steps.map(wordsOf)) {
        const signal = arrange(mock, step);
        client ??= await connect(mock.endpoints);
        const used = await client.get("k", { signal }).then(({ value }) => String(value), String);
        assert.equal(used, step[3], step.join(" "));
      }
    } finally {
      await client?.close();
      mock.stop();
      clock.restore();
    }
  });
}
