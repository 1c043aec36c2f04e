// @ts-check
// Numbers and times as people read them.

import { el } from "./dom.js";

const DATE_MAX_MS = 8.64e15;

/** @param {number | string} number */
export const count = (number) => String(number).replace(/\B(?=(\d{3})+$)/g, ",");

/** @param {number} number @param {string} one @param {string} [many] */
export const plural = (number, one, many = one + "s") => `${count(number)} ${number === 1 ? one : many}`;

const ORDINALS = new Intl.PluralRules("en", { type: "ordinal" });
/** @type {Record<string, string>} */
const SUFFIXES = { one: "st", two: "nd", few: "rd", other: "th" };

/** @param {number} number */
export const ordinal = (number) => count(number) + SUFFIXES[ORDINALS.select(number)];

/** @param {number} bytes */
export function size(bytes) {
  const units = ["KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return power === 0 ? plural(bytes, "byte") : `${(bytes / 1024 ** power).toFixed(1)} ${units[power - 1]}`;
}

/** @param {number} ms */
export function duration(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}

/** @param {unknown} ms @returns {ms is number} */
export const isTime = (ms) => typeof ms === "number" && ms > 0 && ms < DATE_MAX_MS;

/**
 * The browser's local time, with the date unless it is today.
 * @param {number} ms
 */
export function clock(ms) {
  const date = new Date(ms);
  /** @param {number} number */
  const two = (number) => String(number).padStart(2, "0");
  const day = date.toDateString() === new Date().toDateString() ? "" : `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())} `;
  return `${day}${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}

/**
 * A time with its age, such as "14:02:07 (3 min ago)". The time comes from another machine's clock, so it may lie ahead.
 * @param {unknown} ms
 */
export function moment(ms) {
  if (!isTime(ms)) return "an unknown time";
  const age = Date.now() - ms;
  return el("time", { datetime: new Date(ms).toISOString() }, `${clock(ms)} (${age > -2000 ? `${duration(Math.max(0, age))} ago` : `in ${duration(-age)}`})`);
}
