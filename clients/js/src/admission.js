"use strict";
/** @import { Call } from "./cluster.js" */
/** @import { Scope } from "./scope.js" */
const { Gate } = require("./gate.js");

// So many calls, as many new waits, and half as many releases are under way at once. The others queue in the client, where they cost
// no connection and cannot be late. A wait counts only at first, because the call that ends it must not queue behind it.
const HTTP1_REQUESTS = 32;
const HTTP2_REQUESTS = 100;
const NEW_WAIT_MS = 250;
// Behind a proxy each wait takes a connection, and a proxy that has none left blocks the renewals. Over HTTP/1.1 each takes one of
// the member's 2,000.
const OPEN_BEHIND_PROXY = 48;
const OPEN_OVER_HTTP1 = 1000;
const TURNS_MAX = 32;
const TURN_MS = 1000;

/** @typedef {"renewal" | "release" | "call" | "wait" | "stream"} Kind */
/** @typedef {{ kind: Kind, scope: Scope, displace?: () => void }} Ticket One call, with all its attempts. */

/**
 * A renewal may need a login, so that counts as one too.
 * @param {string} path @param {Call} call @returns {Kind}
 */
function kindOf(path, { waits, onResult, isFinite }) {
  if (path === "/v3/auth/authenticate" || path === "/v3/lease/keepalive") return "renewal";
  if (/\/(release|reject|revoke)$/.test(path)) return "release";
  if (waits) return "wait";
  return onResult && !isFinite ? "stream" : "call";
}

/**
 * Keeps the newest waits open, since an old one is likely an idle worker's. The others take turns, which costs them no place in the
 * cluster's order.
 */
class Rotation {
  turns = new Gate(() => TURNS_MAX);
  /** @type {[returned: Set<Ticket>, fresh: Set<Ticket>]} Both are in the order in which they give way. */
  #open = [new Set(), new Set()];

  /**
   * Returns whether the call has a place among the open ones. A new one takes that of the oldest.
   * @param {Ticket} ticket @param {boolean} isNew @param {number} limit
   */
  keepOpen(ticket, isNew, limit) {
    const [returned, fresh] = this.#open;
    const has = () => returned.has(ticket) || fresh.has(ticket);
    if (!ticket.displace) ticket.scope.onEnd(() => returned.delete(ticket) || fresh.delete(ticket));
    ticket.displace ??= () => {};
    if (!has() && !ticket.scope.ended && (isNew || returned.size + fresh.size < limit)) (isNew ? fresh : returned).add(ticket);
    while (returned.size + fresh.size > limit) {
      const from = returned.size > 0 ? returned : fresh;
      const [oldest] = from;
      from.delete(oldest);
      oldest.displace?.();
    }
    return has();
  }
}

/** Decides when an attempt may be sent, and how long a wait or a stream may stay open. */
class Admission {
  #requestsMax = HTTP1_REQUESTS;
  #openMax = OPEN_BEHIND_PROXY;
  #calls = new Gate(() => this.#requestsMax);
  #newWaits = new Gate(() => this.#requestsMax);
  #releases = new Gate(() => this.#requestsMax / 2);
  #waits = new Rotation();
  #streams = new Rotation();

  /** @param {boolean} isHttp1 @param {boolean | undefined} isBehindProxy */
  noteConnection(isHttp1, isBehindProxy) {
    this.#requestsMax = isHttp1 ? HTTP1_REQUESTS : HTTP2_REQUESTS;
    if (isBehindProxy !== undefined) this.#openMax = isBehindProxy ? OPEN_BEHIND_PROXY : isHttp1 ? OPEN_OVER_HTTP1 : Infinity;
  }

  /**
   * The end of the returned scope makes room for another attempt.
   * @param {Ticket} ticket @param {boolean} isFirst @returns {Promise<Scope | undefined>}
   */
  async enter(ticket, isFirst) {
    const { kind, scope } = ticket;
    if (kind === "renewal") return undefined;
    if (kind === "release") return this.#releases.enter(scope);
    if (kind === "call") return this.#calls.enter(scope);
    const rotation = this.#rotationOf(ticket);
    if (!isFirst) return rotation.keepOpen(ticket, false, this.#openMax) ? undefined : rotation.turns.enter(scope);
    const place = await this.#newWaits.enter(scope);
    // Behind the requests of earlier holders, which would otherwise pile up and time out.
    for (const gate of [this.#calls, this.#releases]) if (gate.isFull) (await gate.enter(scope)).end();
    return place;
  }

  /**
   * Closes a wait or a stream at the end of its turn, unless it may stay open.
   * @param {Ticket} ticket @param {boolean} isFirst @param {Scope} request @param {Scope} [place]
   */
  takeTurn(ticket, isFirst, request, place) {
    const stays = (/** @type {boolean} */ isNew) => {
      const isKept = this.#rotationOf(ticket).keepOpen(ticket, isNew, this.#openMax);
      ticket.displace = () => request.end("reopen");
      if (isKept) place?.end();
      return isKept;
    };
    if (isFirst) request.after(NEW_WAIT_MS, () => stays(true));
    else if (!stays(false)) request.after(TURN_MS, () => stays(false) || request.end("reopen"));
  }

  /** @param {Ticket} ticket */
  #rotationOf({ kind }) {
    return kind === "wait" ? this.#waits : this.#streams;
  }
}

exports.Admission = Admission;
exports.kindOf = kindOf;
