"use strict";
/** @import { Cluster } from "./cluster.js" */
/** @import { Message } from "./member.js" */

/** A linearizable read. For the lease 0 it needs no permission. */
const CHECK = "/v3/lease/timetolive";

/**
 * A revision that the cluster had reached when it sent this response, or zero.
 * @param {Message} response
 */
function revisionOf(response) {
  const token = /^(?:pct:)?\d+:(\d+):/.exec((response.items?.[0] ?? response).guard)?.[1];
  const text = token ?? response.revision ?? (response.result ?? response).header?.revision;
  return /^\d+$/.test(text) ? BigInt(text) : 0n;
}

/**
 * Finds a rollback of the members' disks, which keeps the timeline. A lagging member or a repeated write may rightly name an old
 * revision, so that only starts a check. The check is a linearizable read, which may not.
 */
class RollbackDetector {
  #cluster;
  #isChecking = false;

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.#cluster = cluster;
  }

  /**
   * Responses overtake each other, so each is compared with what the client knew before its request.
   * @param {string} path @returns {(response: Message) => void} Takes the response.
   */
  beforeRequest(path) {
    const { timelines } = this.#cluster;
    const { scope, revision: seen } = timelines;
    return (response) => {
      const revision = revisionOf(response);
      if (!revision || scope.ended) return;
      if (revision > timelines.revision) timelines.revision = revision;
      if (revision >= seen) return;
      if (path === CHECK) timelines.loseHolds(`the cluster was rolled back from revision ${seen} to ${revision}`);
      else if (!this.#isChecking) void this.#check();
    };
  }

  async #check() {
    this.#isChecking = true;
    await this.#cluster.call(CHECK, { ID: "0" }, { background: true }).catch(() => {}); // The next old revision starts another.
    this.#isChecking = false;
  }
}

exports.RollbackDetector = RollbackDetector;
