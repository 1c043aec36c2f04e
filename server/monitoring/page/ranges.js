// @ts-check
// Ranges of keys, as byte strings (bytes.js).

import { fromBase64, toBase64 } from "./bytes.js";

/** @typedef {{begin: string, end: string}} Range The keys from `begin` up to, but without, `end`. */

/** Sorts after every key, because no byte is that large. */
export const NO_END = "\u0100";

/** @param {string} prefix @returns {Range} */
export function prefixRange(prefix) {
  const kept = prefix.replace(/\xff+$/, "");
  return { begin: prefix || "\0", end: kept === "" ? NO_END : kept.slice(0, -1) + String.fromCharCode(kept.charCodeAt(kept.length - 1) + 1) };
}

/** @param {string} key @returns {Range} */
export const keyRange = (key) => ({ begin: key, end: key + "\0" });

/**
 * The range as the fields of a request.
 * @param {Range} range
 */
export const toRequest = ({ begin, end }) => ({ key: toBase64(begin), range_end: toBase64(end === NO_END ? "\0" : end) });

/** @param {{key: string, range_end?: string}} request @returns {Range} */
export function fromRequest({ key, range_end }) {
  const [begin, end] = [fromBase64(key), fromBase64(range_end)];
  return end === "" ? keyRange(begin) : { begin: begin || "\0", end: end === "\0" ? NO_END : end };
}

/**
 * @template {string | number} T
 * @param {T} a
 * @param {T} b
 */
export const compare = (a, b) => (a < b ? -1 : a > b ? 1 : 0);

/**
 * The parts of `ranges` that lie within `limit`.
 * @param {Range[]} ranges
 * @param {Range} limit
 */
export const intersect = (ranges, limit) => ranges
  .map(({ begin, end }) => ({ begin: begin > limit.begin ? begin : limit.begin, end: end < limit.end ? end : limit.end }))
  .filter(({ begin, end }) => begin < end);

/**
 * The parts of `ranges` that lie outside of `hole`.
 * @param {Range[]} ranges
 * @param {Range} hole
 */
export const subtract = (ranges, hole) => [...intersect(ranges, { begin: "", end: hole.begin }), ...intersect(ranges, { begin: hole.end, end: NO_END })];

/**
 * The same keys as sorted ranges that do not touch.
 * @param {Range[]} ranges
 */
export function merge(ranges) {
  /** @type {Range[]} */
  const merged = [];
  for (const range of [...ranges].sort((a, b) => compare(a.begin, b.begin))) {
    const last = merged.at(-1);
    if (!last || last.end < range.begin) merged.push({ ...range });
    else if (last.end < range.end) last.end = range.end;
  }
  return merged;
}

/** @param {Range[]} ranges @param {Range} wanted */
export const covers = (ranges, wanted) => ranges.some(({ begin, end }) => begin <= wanted.begin && wanted.end <= end);
