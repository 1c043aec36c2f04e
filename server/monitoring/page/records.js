// The keys and JSON values of the recipes (docs/internals/recipes.md). Any client may have written anything there.

import { decode, fromBase64, visible } from "./bytes.js";

const FIELD_SHOWN = 500;

/**
 * @typedef {object} StoredRecord
 * @property {string} key a byte string
 * @property {object} fields empty unless the value is a JSON object
 * @property {boolean} valid the value is a JSON object
 * @property {number} created the create revision
 * @property {number} modified the revision of its last change
 * @property {number} version
 * @property {string} [lease] in decimal
 */

export const isObject = (value) => value !== null && typeof value === "object" && !Array.isArray(value);

function parse(bytes) {
  try {
    return bytes === "" ? null : JSON.parse(decode(bytes));
  } catch {
    return null;
  }
}

/** @returns {StoredRecord} */
export function recordOf(kv) {
  const value = parse(fromBase64(kv.value));
  const valid = isObject(value);
  return { key: fromBase64(kv.key), fields: valid ? value : {}, valid, created: Number(kv.create_revision), modified: Number(kv.mod_revision),
    version: Number(kv.version), lease: kv.lease };
}

/** The parts of /conclave/KIND/NAME//PART; `part` is null for the object's own record. Null for other keys. */
export function splitKey(key) {
  const [, kind, name, part = null] = /^\/conclave\/([^/]+)\/(.+?)(?:\/\/(.*))?$/s.exec(key) ?? [];
  return kind === undefined ? null : { kind, name, part };
}

/** A field as text for display; empty if it is missing. */
export function textOf(field) {
  if (field === undefined || field === null) return "";
  const text = visible(typeof field === "string" ? field : JSON.stringify(field));
  return text.length > FIELD_SHOWN ? text.slice(0, FIELD_SHOWN) + "…" : text;
}

export const numberOf = (field, otherwise) => (Number.isInteger(field) && field >= 0 ? field : otherwise);

export const oldestFirst = (a, b) => a.created - b.created;

/** Map.groupBy, which older browsers lack. */
export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key).push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

/** Repeats the last result while the arguments stay the same. */
export function memoized(compute) {
  let last = null;
  return (...inputs) => {
    if (last === null || inputs.some((input, i) => input !== last.inputs[i])) last = { inputs, result: compute(...inputs) };
    return last.result;
  };
}

/** The records as objects of recipes: {kind, name, record, parts}, where each of `parts` is a StoredRecord with its `part`. */
export function objectsOf(records) {
  const split = [...records].map((record) => Object.assign(splitKey(record.key) ?? {}, record)).filter(({ kind }) => kind !== undefined);
  return [...groupBy(split, ({ kind, name }) => `${kind}/${name}`).values()].map((own) => ({
    kind: own[0].kind, name: own[0].name, record: own.find(({ part }) => part === null), parts: own.filter(({ part }) => part !== null),
  }));
}
