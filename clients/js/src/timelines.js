"use strict";
const { ConclaveError } = require("./errors.js");
const { Scope } = require("./scope.js");

/** One life of a cluster. Zero stands for what is not known, and only a recovery sets the parent. */
class Lineage {
  /** @param {bigint[]} numbers As in the header Conclave-Timeline. */
  constructor([cluster = 0n, timeline = 0n, parentCluster = 0n, parent = 0n, firstRevision = 0n] = []) {
    this.cluster = cluster;
    this.timeline = timeline;
    this.parentCluster = parentCluster;
    this.parent = parent;
    this.firstRevision = firstRevision;
  }

  /** @param {Lineage} other */
  is(other) {
    return this.cluster === other.cluster && (!this.timeline || !other.timeline || this.timeline === other.timeline);
  }

  /** @param {Lineage} other */
  beginsAfter(other) {
    return other.firstRevision > 0n && this.firstRevision > other.firstRevision;
  }

  /**
   * A recovered timeline inherits the upper half of its parent's id.
   * @param {Lineage} earlier
   */
  succeeds(earlier) {
    const sameFamily = this.parent > 0n && earlier.timeline > 0n && this.parent >> 32n === earlier.timeline >> 32n;
    return earlier.is(new Lineage([this.parentCluster, this.parent])) || (sameFamily && this.beginsAfter(earlier));
  }

  toString() {
    return `cluster ${this.cluster}, timeline ${this.timeline}`;
  }
}

/** Decides which cluster the client uses, by the rule in docs/concepts/timelines.md. */
class Timelines {
  #endpoints;
  #onMove;
  #own = new Lineage();
  /** Of the own timeline. Nearly every response repeats it. */
  #lastHeader = "";
  /** @type {Lineage[]} */
  #left = [];
  /** @type {Lineage[]} Those of #left after which the client has used a restored or recovered cluster. */
  #replaced = [];
  /** @type {Map<string, Lineage>} The origins that have failed since the last success, with the other cluster that answered there. */
  #failed = new Map();
  /** Ends with the timeline. Its replacement has the old leases, with holds that were released since, and without the latest ones. */
  scope = new Scope();
  /** The highest that a response has named within that scope. */
  revision = 0n;

  /**
   * @param {() => { url: URL, isOwnAddress: boolean }[]} endpoints Those of which a majority can move the client to an unrelated cluster.
   * @param {(endpoint: URL) => void} onMove Gets the endpoint at which a replacement has answered.
   */
  constructor(endpoints, onMove) {
    this.#endpoints = endpoints;
    this.#onMove = onMove;
  }

  /** The header Conclave-Timeline of a request. Members of other timelines refuse the request. */
  get expected() {
    return `${this.#own.cluster} ${this.#own.timeline}`;
  }

  /** @param {URL} endpoint */
  noteFailure(endpoint) {
    if (!this.hasFailed(endpoint)) this.#failed.set(endpoint.origin, new Lineage());
  }

  /** @param {URL} endpoint */
  hasFailed(endpoint) {
    return this.#failed.has(endpoint.origin);
  }

  /**
   * Returns why the client does not use the timeline that has answered, if it does not.
   * @param {URL} endpoint @param {string} header @param {boolean} succeeded
   */
  admit(endpoint, header, succeeded) {
    if (header === this.#lastHeader && this.#failed.size === 0) return undefined;
    this.#lastHeader = "";
    if (!/^[1-9]\d*( \d+)*$/.test(header)) return undefined;
    const [own, from] = [this.#own, new Lineage(header.split(" ").map(BigInt))];
    if (!own.cluster || own.is(from)) {
      this.#learn(from);
      this.#lastHeader = header;
      this.#failed.delete(endpoint.origin);
      if (succeeded) this.#failed.clear();
      return undefined;
    }
    this.#failed.set(endpoint.origin, from);
    if (this.#replaced.some((known) => known.is(from)) || [own, ...this.#left].some((known) => known.succeeds(from)))
      return `${from} was replaced, and a running client never returns to it`;
    // `recover --keep` may continue a timeline that the client has left.
    const isSuccessor = from.succeeds(own) || this.#left.some((left) => from.succeeds(left) && from.beginsAfter(own));
    if (!isSuccessor && !this.#hasMostEndpoints(from))
      return `expected ${own}, but the member belongs to ${from}; restart the program if that is the right cluster`;
    this.#left = [own, ...this.#left.filter((left) => !left.is(from))];
    // A cluster that began empty may be an accident, as when a founder has lost its disk. It replaces nothing for good.
    if (from.firstRevision !== 1n) this.#replaced = this.#left;
    this.#own = from;
    this.#failed.clear();
    this.loseHolds(`the cluster was restored or replaced (it changed from ${own} to ${from})`);
    this.#onMove(endpoint);
    return undefined;
  }

  /** @param {string} why */
  loseHolds(why) {
    this.scope.end(new ConclaveError("lost", why));
    this.scope = new Scope();
    this.revision = 0n;
  }

  /** @param {Lineage} own */
  #learn(own) {
    const timeline = this.#own.timeline || own.timeline;
    if (!this.#own.cluster || own.parentCluster || own.firstRevision) this.#own = own;
    this.#own.timeline = timeline;
  }

  /**
   * One of them must be an address of the client's own, because a connection file may mix two clusters.
   * @param {Lineage} other
   */
  #hasMostEndpoints(other) {
    const all = this.#endpoints();
    const taken = all.filter(({ url }) => this.#failed.get(url.origin)?.is(other));
    return all.every(({ url }) => this.hasFailed(url)) && 2 * taken.length > all.length && taken.some((one) => one.isOwnAddress);
  }
}

exports.Timelines = Timelines;
