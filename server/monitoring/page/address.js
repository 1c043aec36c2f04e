// @ts-check
// The address of a view: #/NAME?PARAMETER=VALUE. It is a fragment, so the page works below any path of a proxy. Values are byte strings
// (bytes.js), because a key need not be UTF-8.

import { encode } from "./bytes.js";

/** @param {string} bytes */
const escapeBytes = (bytes) => bytes.replace(/[^\w/:.~-]/g, (byte) => "%" + byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0"));
/** @param {string} text */
const unescapeBytes = (text) => encode(text).replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));

/**
 * @param {string} view
 * @param {Record<string, string | number | undefined>} parameters empty ones are left out
 */
export function addressOf(view, parameters = {}) {
  const pairs = Object.entries(parameters).filter(([, value]) => value).map(([name, value]) => `${name}=${escapeBytes(String(value))}`);
  return `#/${view}${pairs.length > 0 ? "?" + pairs.join("&") : ""}`;
}

/** @returns {{view: string, parameters: Record<string, string>}} The slash is optional, so the anchor #keys leads to the keys. */
export function currentAddress() {
  const [, view, query = ""] = /** @type {RegExpExecArray} */ (/^#?\/?([^?]*)(?:\?(.*))?$/s.exec(location.hash));
  const pairs = query.split("&").map((pair) => /^(\w+)=(.*)$/s.exec(pair)).filter((match) => match !== null);
  return { view, parameters: Object.fromEntries(pairs.map(([, name, value]) => [name, unescapeBytes(value)])) };
}

/**
 * The current address with some parameters changed.
 * @param {Record<string, string | number | undefined>} changes
 */
export function addressWith(changes) {
  const { view, parameters } = currentAddress();
  return addressOf(view, { ...parameters, ...changes });
}
