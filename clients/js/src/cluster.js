"use strict";
/** @import { Message } from "./member.js" */
/** @import { Settings } from "./settings.js" */
const { toJson } = require("./arguments.js");
const { AttemptError, ConclaveError, hasCode, hasFault, messageOf } = require("./errors.js");
const { Gate } = require("./gate.js");
const { Member } = require("./member.js");
const { RollbackDetector } = require("./rollback.js");
const { Scope } = require("./scope.js");
const { Timelines } = require("./timelines.js");
const { Writes } = require("./writes.js");

/**
 * @typedef {object} Call
 * @property {import("./scope.js").Parent[]} [signals]
 * @property {number} [timeoutMs] For all attempts together.
 * @property {boolean} [background] The call does not keep the process running.
 * @property {string} [guard]
 * @property {boolean} [writes] A failure after an uncertain attempt is `unknown-outcome`.
 * @property {{ path: string, body: object, probe: string }} [withoutId] The write gets an id. This is its form without one.
 * @property {boolean} [optional] The caller has another way if a member does not know the call.
 * @property {string} [probe] The write must not be applied twice. A read of this key first finds a working member.
 * @property {boolean} [waits] The member may rightly stay silent.
 * @property {(result: Message) => void} [onResult] The response is a stream.
 * @property {() => void} [onSlow] A slow attempt stays open, and calls this.
 * @property {(failure: AttemptError, member: Member) => void} [onFailure] Sees each failed attempt.
 * @property {() => void} [onAttempt] Runs before each attempt, and again after its probe.
 */

const LOGIN = "/v3/auth/authenticate";
const CONNECT_MS = 3000;
const BACKOFF_MS_MIN = 25;
const SLOW_BYTES_PER_SECOND = 256 << 10; // A large request is not late while a slow network could still be sending it.
const FAILED_PRECONDITION = 9;
// So many calls, and as many new waits, are under way at once. The others queue in the client, where they cost no connection and
// cannot be late. A wait counts only at first, because the call that ends it must not queue behind it.
const HTTP1_REQUESTS = 32;
const HTTP2_REQUESTS = 100;
const NEW_WAIT_MS = 250;
// Without HTTP/2, or behind a proxy, each wait takes a connection, and a proxy that has none left blocks the renewals. So only so
// many waits, and as many streams, stay open. The others take turns, which costs them no place in the cluster's order.
const LASTING_MAX = 48;
const TURNS_MAX = 32;
const TURN_MS = 1000;

const newRotation = () => ({ turns: new Gate(() => TURNS_MAX), lasting: new Gate(() => LASTING_MAX) });

/**
 * A renewal may need a login, so that does not queue either.
 * @param {string} path
 */
const isUrgent = (path) => path === LOGIN || path === "/v3/lease/keepalive";

/** Retries calls across the members, and logs in. */
class Cluster {
  #members;
  #current = 0;
  #scope = new Scope();
  /** @type {Promise<string> | undefined} */
  #token;
  #writes = new Writes(this);
  #rollbacks = new RollbackDetector(this);
  #requestsMax = HTTP1_REQUESTS;
  #calls = new Gate(() => this.#requestsMax);
  #newWaits = new Gate(() => this.#requestsMax);
  #rotates = true;
  #waits = newRotation();
  #streams = newRotation();
  /** @type {string | undefined} The last failure, unless a request has succeeded since. */
  trouble;
  /** How often a response was late. Such a member may still have requests that it applies much later. */
  silences = 0;

  /** @param {Settings} settings */
  constructor(settings) {
    this.settings = settings;
    this.timelines = new Timelines(settings.urls.length, (url) => this.#moveTo(url));
    this.#members = settings.urls.map((url) => new Member(url, settings.tls, this.timelines));
  }

  /**
   * Makes a first call, and gives up early if no endpoint behaves like a member.
   * @param {AbortSignal} [signal]
   */
  async connect(signal) {
    const giveUpAt = performance.now() + CONNECT_MS;
    const unreachable = new Set();
    /** @type {Call["onFailure"]} */
    const onFailure = (failure, member) => {
      if (failure.fault && failure.fault !== "login") unreachable.add(member);
      else unreachable.delete(member);
      if (unreachable.size < this.#members.length || performance.now() < giveUpAt) return;
      throw failure.fault === "hangup" ? member.wrongEndpoint("connections are closed without a response", false) : failure;
    };
    const call = { signals: [signal], onFailure };
    await (this.#token = this.#logIn(call));
    const { header } = await this.call("/v3/lease/timetolive", { ID: "0" }, call);
    if (!header) throw this.#members[this.#current].wrongEndpoint("the response is not a member's", false);
  }

  /** @param {string} path @param {object} body @param {Call} call @returns {Promise<Message>} */
  async call(path, body, call) {
    if (call.withoutId) return this.#writes.send(path, body, call, call.withoutId);
    const json = toJson(body);
    const lasts = call.waits || call.onResult;
    const { signals = [], timeoutMs = this.settings.timeoutMs } = call;
    const scope = new Scope(...signals, this.#scope);
    const wrongEndpoints = new Set();
    let uncertain = false;
    let problem = "";
    let foreign = ""; // Dead endpoints must not hide the one that answers.
    scope.expireAfter(timeoutMs, () => `${path}: ${problem || this.trouble || "no response"}`);
    if (!call.background) scope.keepProcessRunning();
    try {
      for (let failures = 0, silences = this.silences, isFirst = true; ; isFirst = false) {
        const gate = isUrgent(path) ? undefined : this.#gateFor(call, isFirst);
        const place = gate && (await gate.enter(scope));
        // A new wait goes behind the calls of earlier holders, which would otherwise pile up and time out.
        if (lasts && isFirst) (await this.#calls.enter(scope)).end();
        scope.throwIfEnded();
        const member = this.#members[this.#current];
        const started = performance.now();
        call.onAttempt?.();
        // When all members are slow, only a longer limit lets an attempt finish.
        const rounds = Math.floor(Math.min(failures, this.silences - silences) / this.#members.length);
        try {
          const limitMs = this.settings.attemptMs * 2 ** rounds;
          return await this.#attempt({ member, path, json, scope, place, limitMs, isFirst }, call);
        } catch (failure) {
          place?.end();
          if (!(failure instanceof AttemptError)) throw failure;
          uncertain ||= failure.uncertain;
          if (failure.fault === "foreign") foreign = `; ${failure.message}`;
          problem = failure.message + (failure.fault === "foreign" ? "" : foreign);
          call.onFailure?.(failure, member);
          // Calls whose timeout is shorter than an attempt's would otherwise stay at a frozen member for ever.
          const timedOut = scope.reason?.name === "TimeoutError" || hasCode(scope.reason, "unavailable");
          if (timedOut && !call.waits) this.#suspect(member, this.settings.attemptMs);
          scope.throwIfEnded();
          const hasOtherWay = failure.fault === "unsupported" && call.optional && !(uncertain && call.writes);
          if (hasOtherWay || failure.fault === "session") throw failure;
          if (failure.fault === "reopen") {
            [failures, silences] = [0, this.silences];
            continue;
          }
          const othersRemain =
            hasFault(failure, "endpoint", "unsupported") && wrongEndpoints.add(member).size < this.#members.length;
          if (failure.code !== "unavailable" && !othersRemain) throw failure;
          if (failure.fault !== "login") this.#leave(member, problem);
          if (uncertain && call.probe !== undefined) throw failure;
        }
        const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** failures++, this.settings.backoffMsMax);
        await scope.sleep(Math.max(0, started + backoffMs * (0.5 + Math.random() / 2) - performance.now()));
      }
    } catch (cause) {
      if (!uncertain || !call.writes) throw cause;
      throw new ConclaveError("unknown-outcome", `${path} may or may not take effect: ${messageOf(cause)}`, { cause });
    } finally {
      scope.end();
    }
  }

  close() {
    this.#scope.end(new ConclaveError("closed", "the client is closed"));
    for (const member of this.#members) member.close();
  }

  /** @typedef {{ member: Member, path: string, json: string, scope: Scope, place?: Scope, limitMs: number, isFirst: boolean }} Attempt */

  /** @param {Call} call @param {boolean} isFirst */
  #gateFor({ waits, onResult }, isFirst) {
    if (!waits && !onResult) return this.#calls;
    if (isFirst) return this.#newWaits;
    return this.#rotates ? (waits ? this.#waits : this.#streams).turns : undefined;
  }

  /**
   * Closes a wait or a stream at the end of its turn, unless it may stay open.
   * @param {Attempt} attempt @param {Scope} request @param {Gate} lasting
   */
  async #takeTurn({ place, isFirst }, request, lasting) {
    if (this.#rotates) {
      const end = request.after(TURN_MS, () => request.end("reopen"));
      await lasting.enter(request);
      clearTimeout(end);
    }
    if (isFirst) place?.after(NEW_WAIT_MS, () => place.end());
    else place?.end();
  }

  /** @param {Attempt} attempt @param {Call} call */
  async #attempt(attempt, call) {
    const login = attempt.path === LOGIN ? undefined : (this.#token ??= this.#logIn({ background: true }));
    const token = login && (await attempt.scope.race(login).catch(throwAsNotSent));
    /** @type {Record<string, string>} */
    const headers = { "content-type": "application/json", ...(token && { authorization: token }) };
    try {
      if (call.probe !== undefined) {
        await this.#probe(attempt, headers, call.probe);
        call.onAttempt?.();
      }
      if (call.guard !== undefined) headers["conclave-guard-bin"] = Buffer.from(call.guard).toString("base64");
      return await this.#send(attempt, headers, call);
    } catch (failure) {
      if (!hasFault(failure, "login") || !login || !this.settings.login) throw failure;
      if (this.#token === login) this.#token = undefined;
      throw new AttemptError("unavailable", messageOf(failure), false, "login");
    }
  }

  /** @param {Attempt} attempt @param {Record<string, string>} headers @param {string} key */
  async #probe(attempt, headers, key) {
    try {
      await this.#send({ ...attempt, path: "/v3/kv/range", json: toJson({ key, count_only: true }) }, headers, {});
    } catch (failure) {
      if (!hasCode(failure, "denied")) throwAsNotSent(failure); // A user may be allowed to write and not to read.
    }
  }

  /** @param {Attempt} attempt @param {Record<string, string>} headers @param {Call} call */
  async #send(attempt, headers, { waits, onResult, onSlow, probe }) {
    const { member, path, json, scope: parent, place, limitMs } = attempt;
    const link = isUrgent(path) ? member.renewals : member.calls;
    const staysOpen = onSlow || probe !== undefined; // A write that cannot be retried can only wait.
    const scope = new Scope(parent, staysOpen ? undefined : link.scope);
    const unanswered = onResult ? new Scope(scope) : scope;
    const onLate = () => {
      this.silences++;
      this.#suspect(member, limitMs);
      place?.end();
      // A renewal has no time for the check, and behind a proxy a new connection finds another member.
      if (isUrgent(path)) member.replace(link);
      if (!staysOpen) scope.end();
      onSlow?.();
    };
    if (!waits) unanswered.whenLate(limitMs + 1000 * Math.floor(json.length / SLOW_BYTES_PER_SECOND), onLate);
    // A connection can die unnoticed while its member answers on others.
    const onQuiet = () => {
      scope.end("reopen");
      if (!link.isHttp1) void member.check(limitMs); // The repeat takes the same connection.
    };
    const reopen = waits || onResult ? scope.after(this.settings.reopenMs, onQuiet) : undefined;
    const onSent = () => {
      this.#requestsMax = link.isHttp1 ? HTTP1_REQUESTS : HTTP2_REQUESTS;
      this.#rotates = link.isHttp1 || (member.isBehindProxy ?? this.#rotates);
      if (reopen) void this.#takeTurn(attempt, scope, (waits ? this.#waits : this.#streams).lasting);
    };
    /** @param {Message} [result] */
    const onLine = (result) => {
      if (scope.ended) return;
      unanswered.end();
      reopen?.refresh();
      this.#noteSuccess(member);
      if (result) onResult?.(result);
    };
    try {
      const noteRevision = this.#rollbacks.beforeRequest(path);
      const response = await member.send(link, { path, json, headers, scope, onSent }, onResult && onLine);
      this.#noteSuccess(member);
      noteRevision(response);
      return response;
    } finally {
      scope.end();
    }
  }

  /** @param {Call} call @returns {Promise<string>} */
  async #logIn(call) {
    if (!this.settings.login) return "";
    try {
      return (await this.call(LOGIN, this.settings.login(), call)).token;
    } catch (error) {
      if (error instanceof AttemptError && error.status === FAILED_PRECONDITION) return ""; // Access control is off.
      this.#token = undefined;
      throw error;
    }
  }

  /** @param {URL} url Of a member of the cluster that has replaced the known one, whose members may still serve streams. */
  #moveTo(url) {
    this.#current = this.settings.urls.indexOf(url);
    for (const member of this.#members) member.replace(member.calls, "reopen");
  }

  /** @param {Member} member */
  #noteSuccess(member) {
    if (this.trouble) this.settings.log(`${member.url.origin} answers`);
    this.trouble = undefined;
  }

  /** @param {Member} member @param {number} limitMs */
  #suspect(member, limitMs) {
    this.#leave(member, `${member.url.origin} did not respond`);
    void member.check(limitMs);
  }

  /**
   * Calls that fail together advance only once. Only the first failure of an outage is logged.
   * @param {Member} member @param {string} why
   */
  #leave(member, why) {
    this.timelines.noteFailure(member.url);
    if (this.#members[this.#current] !== member) return;
    this.#current = (this.#current + 1) % this.#members.length;
    if (!this.trouble) this.settings.log(`${why}; trying again`);
    this.trouble = why;
  }
}

/**
 * A failed login or probe leaves no doubt about the request that was to follow.
 * @param {unknown} error @returns {never}
 */
function throwAsNotSent(error) {
  if (!(error instanceof ConclaveError)) throw error;
  throw new AttemptError(error.code, error.message, false, error instanceof AttemptError ? error.fault : undefined);
}

module.exports = { Cluster };
