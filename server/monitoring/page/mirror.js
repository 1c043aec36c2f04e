// @ts-check
// A copy of the keys under some prefixes. It reads them once and then follows a watch, which it resumes after an interruption.

import { PARTIAL_NOTICE, readableParts } from "./access.js";
import { isCompacted, read, watch } from "./api.js";
import { fromBase64 } from "./bytes.js";
import { count } from "./format.js";
import { isDenied } from "./login.js";
import { isLongPast } from "./members.js";
import { covers, merge, prefixRange, toRequest } from "./ranges.js";
import { recordOf } from "./records.js";

/** @import { Report, Source } from "./feed.js" */
/** @import { Range } from "./ranges.js" */
/** @import { KeyEvent, StoredRecord } from "./records.js" */

const KEYS_MAX = 50000;  // for each range
const READ_KEYS = 5000;
const RESUME_WITHIN_MS = 120000;  // after that, reading again is likely to cost less than the history
const LAG_SHOWN_MS = 2000;

/** @typedef {Range & {revision: number}} CopiedRange A range with the revision up to which its copy is complete. */

/**
 * @template Model
 * @typedef {[string, () => Mirror<Model>]} MirrorSource A name for the data, and how to make its mirror.
 */

/**
 * @template Model
 * @implements {Source}
 */
export class Mirror {
  reusable = true;
  /** @type {Map<string, StoredRecord>} */
  #records = new Map();
  /** @type {CopiedRange[]} */
  #ranges = [];
  /** @type {Range[]} */
  #covered = [];
  #prefixes;
  #derive;
  #narrow;
  /** @type {Model | null} */
  #derived = null;
  #partial = false;
  #cut = false;
  #streams = 0;  // the stream of the next view begins before that of the last one has ended
  #stoppedAt = 0;
  #laggedAt = 0;

  /**
   * @param {string[]} prefixes
   * @param {(records: Iterable<StoredRecord>, mirror: Mirror<unknown>) => Model} derive makes `model` of the records
   * @param {(ranges: Range[], signal: AbortSignal) => Promise<Range[]>} [narrow] picks the parts of the readable ranges that are worth copying
   */
  constructor(prefixes, derive, narrow = async (ranges) => ranges) {
    this.#prefixes = prefixes;
    this.#derive = derive;
    this.#narrow = narrow;
  }

  get model() {
    return (this.#derived ??= this.#derive(this.#records.values(), this));
  }

  /**
   * False if keys of the range may be missing, because the user may not read them or there are too many.
   * @param {Range} range
   */
  covers(range) {
    return covers(this.#covered, range);
  }

  get isWhole() {
    return !this.#partial && !this.#cut;
  }

  notices(partialNotice = PARTIAL_NOTICE) {
    return [
      this.#partial && partialNotice,
      this.#cut && `This view is cut short: it reads only the first ${count(KEYS_MAX)} keys of a kind, in the order of their names.`,
      Date.now() - this.#laggedAt < LAG_SHOWN_MS && "This view is several seconds behind the cluster, and catching up.",
    ].filter((notice) => notice !== false);
  }

  /** @param {AbortSignal} signal @param {Report} report */
  async follow(signal, report) {
    if (await this.prepare(signal)) report("connecting…");
    await Mirror.watchAll([this], signal, report);
  }

  /**
   * Reads the keys unless a watch can resume; true if it has read them.
   * @param {AbortSignal} signal
   */
  async prepare(signal) {
    const canResume = this.#ranges.length > 0 && (this.#streams > 0 || Date.now() - this.#stoppedAt <= RESUME_WITHIN_MS);
    if (!canResume) await this.#load(signal);
    return !canResume;
  }

  /**
   * Follows prepared mirrors in one stream, because a browser opens only six HTTP/1 connections to a member.
   * @param {Mirror<unknown>[]} mirrors
   * @param {AbortSignal} signal
   * @param {Report} report
   */
  static async watchAll(mirrors, signal, report) {
    const watched = mirrors.flatMap((mirror) => mirror.#ranges.map((range) => ({ mirror, range })));
    for (const mirror of mirrors) mirror.#streams += 1;
    try {
      await watch(watched.map(({ range }) => ({ ...toRequest(range), start_revision: range.revision + 1, progress_notify: true })), {
        signal,
        created: () => report("live"),
        events: (events, index, revision) => {
          watched[index].mirror.#apply(events, watched[index].range, revision);
          if (events.length > 0) report("live");
        },
      });
    } catch (problem) {
      if (isCompacted(problem) || isDenied(problem)) mirrors.forEach((mirror) => (mirror.#ranges = []));
      // A role has lost a grant, but others may remain: the next load finds out.
      throw isDenied(problem) ? new Error("your roles have changed") : problem;
    } finally {
      for (const mirror of mirrors) {
        mirror.#streams -= 1;
        mirror.#stoppedAt = Date.now();
      }
    }
  }

  /** @param {KeyEvent[]} events @param {CopiedRange} range @param {number} revision */
  #apply(events, range, revision) {
    range.revision = Math.max(range.revision, revision);
    if (events.length === 0) return;
    for (const { type, kv } of events) {
      if (type === "DELETE") this.#records.delete(fromBase64(kv.key));
      else this.#records.set(fromBase64(kv.key), recordOf(kv));
    }
    this.#derived = null;
    if (isLongPast(revision)) this.#laggedAt = Date.now();
    if (this.#records.size > (this.#ranges.length + 1) * KEYS_MAX) {
      this.#ranges = [];
      throw new Error("too many keys");
    }
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    const { ranges: granted, refused } = await readableParts(this.#prefixes.map(prefixRange), signal);
    const ranges = await this.#narrow(granted, signal);
    if (ranges.length === 0) throw new Error("permission denied");
    const records = new Map();
    const copied = await Promise.all(ranges.map((range) => copy(range, records, signal)));
    this.#records = records;
    this.#ranges = copied;
    this.#covered = merge(copied);
    this.#stoppedAt = Date.now();
    this.#derived = null;
    this.#partial = refused.length > 0;
    this.#cut = copied.some(({ end }, i) => end !== ranges[i].end);
  }
}

/**
 * Adds the range's keys at one revision to `records`, and returns that revision with the part of the range that it has read.
 * @param {Range} range
 * @param {Map<string, StoredRecord>} records
 * @param {AbortSignal} signal
 */
async function copy(range, records, signal) {
  let begin = range.begin;
  let revision = 0;
  for (let copied = 0; copied < KEYS_MAX;) {
    const { header, kvs = [], more } = await read({ ...toRequest({ begin, end: range.end }), limit: READ_KEYS, revision }, signal);
    revision ||= Number(header.revision);
    for (const record of kvs.map(recordOf)) records.set(record.key, record);
    if (!more) return { ...range, revision };
    copied += kvs.length;
    begin = fromBase64(kvs.at(-1).key) + "\0";
  }
  return { begin: range.begin, end: begin, revision };
}
