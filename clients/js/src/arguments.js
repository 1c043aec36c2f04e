"use strict";
/** @import { Bytes } from "../index.js" */
const { types } = require("./node.js").util;
const { ConclaveError } = require("./errors.js");

/** @param {unknown} condition @param {string} message @returns {asserts condition} */
function check(condition, message) {
  if (!condition) throw new ConclaveError("invalid", message);
}

/**
 * Refuses unknown fields: a `guard` or a `timeout` that was ignored would leave the caller unprotected.
 * @template {object} T
 * @param {T} object @param {...(keyof T & string)} names
 */
function fields(object, ...names) {
  const expected = `expected { ${names.join(", ")} }`;
  check(Object.prototype.toString.call(object) === "[object Object]" && !("aborted" in object), expected);
  check(!("guard" in object), "a guard is not an option: call the method on the hold itself");
  for (const name of Object.keys(object)) {
    check(/** @type {string[]} */ (names).includes(name), `unknown field "${name}": ${expected}`);
  }
  return object;
}

/** @param {Bytes} bytes @param {string} what */
function encode(bytes, what) {
  check(typeof bytes === "string" || types.isUint8Array(bytes), `${what} must be a string or a Uint8Array`);
  return Buffer.from(bytes).toString("base64");
}

/**
 * Rounds up, because a delay is a minimum.
 * @param {unknown} ms
 */
function wholeDelay(ms, name = "delayMs") {
  check(typeof ms === "number" && ms >= 0 && ms <= 86_400_000, `${name} must be a number of milliseconds, from 0 to 24 hours`);
  return Math.ceil(ms);
}

/** Responses leave out empty fields. */
const decode = (base64 = "") => Buffer.from(base64, "base64");

/** @param {object} body */
function toJson(body) {
  return JSON.stringify(body, (name, value) => {
    // NaN would become null, which a member takes for the default.
    check(typeof value !== "number" || Number.isSafeInteger(value), `${name} must be a whole number`);
    return typeof value === "bigint" ? String(value) : value;
  });
}

exports.check = check;
exports.fields = fields;
exports.encode = encode;
exports.wholeDelay = wholeDelay;
exports.decode = decode;
exports.toJson = toJson;
