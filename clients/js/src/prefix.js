"use strict";
/** @import * as api from "../index.js" */
/** @import { Call } from "./cluster.js" */
/** @import { Message } from "./member.js" */
const { decode, encode } = require("./arguments.js");
const { AttemptError, ConclaveError } = require("./errors.js");

const OUT_OF_RANGE = 11;
const TRIES = 3;

/**
 * The fields that select the keys with a prefix. An end of one zero byte stands for no upper bound.
 * @param {api.Bytes} prefix
 */
function rangeOf(prefix) {
  const key = encode(prefix, "the prefix");
  let end = decode(key);
  while (end.at(-1) === 0xff) end = end.subarray(0, -1);
  if (end.length > 0) end[end.length - 1]++;
  return { key: key || "AA==", range_end: end.toString("base64") || "AA==" };
}

/** @param {Message} kv @returns {api.KeyedEntry} */
const entryOf = (kv) => ({ key: decode(kv.key), value: decode(kv.value), revision: BigInt(kv.mod_revision) });

/**
 * @param {(path: string, body: () => object, call: Call) => Promise<unknown>} send @param {object} range
 * @param {() => void} [onWhole] Runs in the same step as the response's last part is read.
 * @returns {Promise<api.Snapshot>}
 */
async function readPrefix(send, range, onWhole) {
  /** @type {api.Snapshot} */
  const found = { entries: [], revision: 0n };
  const begin = () => {
    found.entries = [];
    return range;
  };
  /** @param {Message} result */
  const onResult = ({ range_response: { kvs = [], header } = {} }) => {
    for (const kv of kvs) found.entries.push(entryOf(kv));
    if (!header) return false; // Only the last part has one.
    found.revision = BigInt(header.revision ?? 0);
    onWhole?.();
    return true;
  };
  for (let tries = 0; tries < TRIES; tries++) {
    try {
      await send("/v3/kv/rangestream", begin, { onResult, isFinite: true });
      return found;
    } catch (error) {
      if (!(error instanceof AttemptError) || error.status !== OUT_OF_RANGE) throw error;
    }
  }
  throw new ConclaveError("unavailable", "the history was compacted during each read of the prefix");
}

exports.entryOf = entryOf;
exports.rangeOf = rangeOf;
exports.readPrefix = readPrefix;
