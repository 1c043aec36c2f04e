// @ts-check
// The keys and JSON values of the recipes (docs/internals/recipes.md). Any client may have written anything there.

import { decode, fromBase64, visible } from "./bytes.js";

const FIELD_SHOWN = 500;

/**
 * @typedef {{key: string, value?: string, create_revision: string, mod_revision: string, version: string, lease?: string}} KeyValue As in etcd's JSON.
 * @typedef {{type?: "DELETE", kv: KeyValue}} KeyEvent
 * @typedef {Record<string, any>} Fields
 */

/**
 * @typedef {object} StoredRecord
 * @property {string} key a byte string
 * @property {Fields} fields empty unless the value is a JSON object
 * @property {boolean} valid the value is a JSON object
 * @property {number} created the create revision
 * @property {number} modified the revision of its last change
 * @property {number} version
 * @property {string} [lease] in decimal
 */

/**
 * @typedef {StoredRecord & {part: string}} Part A record below an object's name.
 * @typedef {{kind: string, name: string, record?: StoredRecord, parts: Part[]}} RecipeObject
 */

/** @param {unknown} value */
export const isObject = (value) => value !== null && typeof value === "object" && !Array.isArray(value);

/** @param {string} bytes */
function parse(bytes) {
  try {
    return bytes === "" ? null : JSON.parse(decode(bytes) ?? "null");
  } catch {
    return null;
  }
}

/** @param {KeyValue} kv @returns {StoredRecord} */
export function recordOf(kv) {
  const value = parse(fromBase64(kv.value));
  const valid = isObject(value);
  return { key: fromBase64(kv.key), fields: valid ? value : {}, valid, created: Number(kv.create_revision), modified: Number(kv.mod_revision),
    version: Number(kv.version), lease: kv.lease };
}

/**
 * The parts of /conclave/KIND/NAME//PART; `part` is null for the object's own record. Null for other keys.
 * @param {string} key
 */
export function splitKey(key) {
  const [, kind, name, part = null] = /^\/conclave\/([^/]+)\/(.+?)(?:\/\/(.*))?$/s.exec(key) ?? [];
  return kind === undefined ? null : { kind, name, part };
}

/**
 * A field as text for display; empty if it is missing.
 * @param {unknown} field
 */
export function textOf(field) {
  if (field === undefined || field === null) return "";
  const text = visible(typeof field === "string" ? field : JSON.stringify(field));
  return text.length > FIELD_SHOWN ? text.slice(0, FIELD_SHOWN) + "…" : text;
}

/** @param {any} field @param {number} otherwise @returns {number} */
export const numberOf = (field, otherwise) => (Number.isInteger(field) && field >= 0 ? field : otherwise);

/** @param {StoredRecord} a @param {StoredRecord} b */
export const oldestFirst = (a, b) => a.created - b.created;

/**
 * Map.groupBy, which older browsers lack.
 * @template Item, Key
 * @param {Iterable<Item>} items
 * @param {(item: Item) => Key} keyOf
 * @returns {Map<Key, Item[]>}
 */
export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (groups.has(key)) groups.get(key).push(item);
    else groups.set(key, [item]);
  }
  return groups;
}

/**
 * Repeats the last result while the arguments stay the same.
 * @template {unknown[]} Inputs
 * @template Result
 * @param {(...inputs: Inputs) => Result} compute
 * @returns {(...inputs: Inputs) => Result}
 */
export function memoized(compute) {
  /** @type {{inputs: Inputs, result: Result} | null} */
  let last = null;
  return (...inputs) => {
    if (last === null || inputs.some((input, i) => input !== last?.inputs[i])) last = { inputs, result: compute(...inputs) };
    return last.result;
  };
}

/**
 * The records as objects of recipes.
 * @param {Iterable<StoredRecord>} records
 * @returns {RecipeObject[]}
 */
export function objectsOf(records) {
  const split = [...records].flatMap((record) => {
    const key = splitKey(record.key);
    return key === null ? [] : Object.assign(key, record);
  });
  return [...groupBy(split, ({ kind, name }) => `${kind}/${name}`).values()].map((own) => ({
    kind: own[0].kind, name: own[0].name, record: own.find(({ part }) => part === null), parts: /** @type {Part[]} */ (own.filter(({ part }) => part !== null)),
  }));
}
