// @ts-check
// One page of the entries directly below a prefix, without reading what lies inside the folders.

import { read } from "./api.js";
import { fromBase64 } from "./bytes.js";
import { intersect, NO_END, prefixRange, toRequest } from "./ranges.js";

/** @import { Range } from "./ranges.js" */
/** @import { KeyValue } from "./records.js" */

/**
 * @typedef {object} Entry
 * @property {string} name the key, or the prefix of a folder
 * @property {KeyValue} [kv] of a key, without its value
 * @property {number} [keys] of a folder: how many it holds, at any depth
 */

/**
 * The folder below `prefix` in which the key lies, or null if it lies directly there.
 * @param {string} key
 * @param {string} prefix
 * @param {string} separator
 */
export function folderOf(key, prefix, separator) {
  const cut = key.indexOf(separator, prefix.length);
  return cut < 0 ? null : key.slice(0, cut + separator.length);
}

/**
 * Reads a few keys, and skips to the end of a folder when they end inside one. So a page takes about one request for each large folder on it.
 * @param {Range[]} ranges sorted, and all below `prefix`
 * @param {{prefix: string, separator: string, from: string, rows: number}} page
 * @param {AbortSignal} signal
 * @returns {Promise<{entries: Entry[], next: string | null, revision: number}>} `next` is the `from` of the next page
 */
export async function listEntries(ranges, { prefix, separator, from, rows }, signal) {
  /** @type {Entry[]} */
  const entries = [];
  const lastFolder = () => /** @type {{keys: number}} */ (entries.at(-1));
  let revision = 0;
  for (const range of intersect(ranges, { begin: from, end: NO_END })) {
    // A response counts all keys up to the end of the range, so the difference between two counts is the number of skipped keys.
    let unread = 0;
    for (let begin = range.begin; entries.length <= rows;) {
      const request = { ...toRequest({ begin, end: range.end }), limit: rows + 1 - entries.length, keys_only: true, revision };
      const { header, kvs = [], count = 0 } = begin < range.end ? await read(request, signal) : {};
      revision ||= Number(header.revision);
      if (unread > count) lastFolder().keys += unread - count;
      for (const kv of kvs) {
        const key = fromBase64(kv.key);
        const folder = folderOf(key, prefix, separator);
        if (folder === null) entries.push({ name: key, kv });
        else if (entries.at(-1)?.name === folder) lastFolder().keys += 1;
        else entries.push({ name: folder, keys: 1 });
      }
      unread = count - kvs.length;
      if (unread === 0) break;
      const last = entries[entries.length - 1];
      begin = last.kv ? last.name + "\0" : prefixRange(last.name).end;
    }
  }
  return { entries: entries.slice(0, rows), next: entries[rows]?.name ?? null, revision };
}
