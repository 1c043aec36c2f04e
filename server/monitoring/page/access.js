// @ts-check
// Which keys the user may read. The server refuses a whole range if one key of it is not granted, so the page asks for the granted parts.

import { call, read } from "./api.js";
import { isDenied, userName } from "./login.js";
import { NO_END, fromRequest, intersect, merge, toRequest } from "./ranges.js";

/** @import { Range } from "./ranges.js" */

const HOME_DEPTH_MAX = 3;

/** @param {Range} range @param {AbortSignal} signal */
async function mayRead(range, signal) {
  try {
    await read({ ...toRequest(range), count_only: true }, signal);
    return true;
  } catch (problem) {
    if (isDenied(problem)) return false;
    throw problem;
  }
}

/**
 * Grants name full keys, but a user with a home sees keys without that prefix, and the API does not tell the home: try without leading folders.
 * @param {Range} grant
 * @param {AbortSignal} signal
 */
async function asSeenByUser(grant, signal) {
  let range = grant;
  for (let depth = 0; depth <= HOME_DEPTH_MAX; ++depth) {
    if (await mayRead(range, signal)) return [range];
    const folder = range.begin.slice(0, range.begin.indexOf("/", 1) + 1);
    if (folder === "") break;
    range = { begin: range.begin.slice(folder.length) || "\0", end: range.end.startsWith(folder) ? range.end.slice(folder.length) : NO_END };
  }
  return [];
}

/** @param {AbortSignal} signal */
async function grantedRanges(signal) {
  if (userName() === null) return [];
  /** @type {{roles?: string[]}} */
  const { roles = [] } = await call("auth/user/get", { name: userName() }, signal);
  const found = await Promise.all(roles.map((role) => call("auth/role/get", { role }, signal)));
  const grants = found.flatMap(({ perm = [] }) => perm).filter(({ permType }) => permType !== "WRITE");
  return merge((await Promise.all(merge(grants.map(fromRequest)).map((grant) => asSeenByUser(grant, signal)))).flat());
}

/**
 * The parts of `wanted` that the user may read. Throws "permission denied" if there are none.
 * @param {Range[]} wanted
 * @param {AbortSignal} signal
 * @returns {Promise<{ranges: Range[], refused: Range[]}>} `refused`: those of `wanted` that are not whole
 */
export async function readableParts(wanted, signal) {
  const allowed = await Promise.all(wanted.map((range) => mayRead(range, signal)));
  const refused = wanted.filter((_, i) => !allowed[i]);
  const granted = refused.length > 0 ? await grantedRanges(signal) : [];
  const ranges = merge(wanted.flatMap((range, i) => (allowed[i] ? [range] : intersect(granted, range))));
  if (ranges.length === 0 && refused.length > 0) throw new Error("permission denied");
  return { ranges, refused };
}

export const PARTIAL_NOTICE = "Your roles can read only part of this view. Whatever they cannot read is neither listed nor counted.";
