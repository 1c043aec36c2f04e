"use strict";
/** @import { Ticket } from "./admission.js" */
/** @import { Link } from "./link.js" */
/** @import { Member, Message } from "./member.js" */
/** @import { Settings } from "./settings.js" */
const { Admission, kindOf } = require("./admission.js");
const { toJson } = require("./arguments.js");
const { Endpoints } = require("./endpoints.js");
const { AttemptError, ConclaveError, hasCode, hasFault, messageOf } = require("./errors.js");
const { FRAME_BYTES } = require("./link.js");
const { RollbackDetector } = require("./rollback.js");
const { Scope } = require("./scope.js");
const { Writes } = require("./writes.js");

/**
 * @typedef {object} Call
 * @property {import("./scope.js").Parent[]} [signals]
 * @property {number} [timeoutMs] For all attempts together.
 * @property {boolean} [background] The call does not keep the process running.
 * @property {string} [guard]
 * @property {boolean} [writes] A failure after an uncertain attempt is `unknown-outcome`.
 * @property {{ path: string, body: object, probe: string } | null} [withoutId] The write gets an id. This is its form without one, if any.
 * @property {boolean} [optional] The client goes on without the call if a proxy hides its path.
 * @property {string} [probe] The write must not be applied twice. A read of this key first finds a working member.
 * @property {boolean} [waits] The member may rightly stay silent.
 * @property {(result: Message) => boolean | void} [onResult] The response is a stream. True ends the call.
 * @property {boolean} [isFinite] The stream is only a long response.
 * @property {() => void} [onSlow] A slow attempt stays open, and calls this.
 * @property {(failure: AttemptError, member: Member) => void} [onFailure] Sees each failed attempt.
 * @property {() => void} [onAttempt] Runs before each attempt, and again after its probe.
 */

const LOGIN = "/v3/auth/authenticate";
const CONNECT_MS = 3000;
const BACKOFF_MS_MIN = 25;
const FAILED_PRECONDITION = 9;
// For so many limits a request may be overtaken on a connection that delivers. A member may serve reads and no writes, and a proxy
// sends the requests of one connection to several members.
const OVERTAKEN_LIMITS = 3;
// By then a silent leader has been replaced.
const ELECTIONS_AWAITED = 2;
// A distant or busy client needs more time. An attempt on a new connection takes up to five round trips.
const RESPONSE_TIMES_AWAITED = 8;

/** Retries calls across the members, and logs in. */
class Cluster {
  #endpoints;
  #scope = new Scope();
  /** @type {Promise<string> | undefined} */
  #token;
  #writes = new Writes(this);
  #rollbacks = new RollbackDetector(this);
  #admission = new Admission();
  /**
   * Lets calls leave a silent member sooner if the cluster has a short election timeout. A slow request also looks like silence, so a
   * call uses this limit only until an attempt is late.
   */
  #earlyLimitMs = Infinity;
  /** How often a response was late. Such a member may still have requests that it applies much later. */
  silences = 0;

  /** @param {Settings} settings */
  constructor(settings) {
    this.settings = settings;
    this.#endpoints = new Endpoints(this, this.#scope);
    this.timelines = this.#endpoints.timelines;
  }

  /** The last failure, unless a request has succeeded since. */
  get trouble() {
    return this.#endpoints.trouble;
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
      if (!hasFault(failure, undefined, "login", "overloaded")) unreachable.add(member);
      else unreachable.delete(member);
      if (unreachable.size < this.#endpoints.configured.length || performance.now() < giveUpAt) return;
      throw failure.fault === "hangup" ? member.wrongEndpoint("connections are closed without a response", false) : failure;
    };
    const call = { signals: [signal], onFailure };
    await (this.#token = this.#logIn(call));
    const { header } = await this.call("/v3/lease/timetolive", { ID: "0" }, call);
    if (!header) throw this.#endpoints.current.wrongEndpoint("the response is not a member's", false);
    void this.#endpoints.list();
  }

  /**
   * @param {string} path @param {object | (() => object)} body A function makes it anew for each attempt.
   * @param {Call} call @returns {Promise<Message>}
   */
  async call(path, body, call) {
    if (call.withoutId !== undefined) return this.#writes.send(path, body, call, call.withoutId);
    const fixedJson = typeof body === "function" ? "" : toJson(body);
    const { signals = [], timeoutMs = this.settings.timeoutMs } = call;
    using scope = new Scope(...signals, this.#scope);
    const ticket = { kind: kindOf(path, call), scope };
    const endpoints = this.#endpoints;
    const wrongEndpoints = new Set();
    let uncertain = false;
    let problem = "";
    let foreign = ""; // Dead endpoints must not hide the one that answers.
    scope.expireAfter(timeoutMs, () => `${path}: ${problem || this.trouble || "no response"}`);
    if (!call.background) scope.keepProcessRunning();
    try {
      for (let failures = 0, silences = this.silences, isFirst = true; ; isFirst = false) {
        endpoints.listIfDue();
        const place = await this.#admission.enter(ticket, isFirst);
        scope.throwIfEnded();
        const member = endpoints.current;
        const started = performance.now();
        call.onAttempt?.();
        // When all members are slow, only a longer limit lets an attempt finish.
        const rounds = Math.floor(Math.min(failures, this.silences - silences) / endpoints.configured.length);
        const json = typeof body === "function" ? toJson(body()) : fixedJson;
        // Earlier responses say nothing about the time of a large request, or of those behind it.
        if (json.length > FRAME_BYTES) this.#earlyLimitMs = Infinity;
        const mayLeaveEarly = this.silences === silences && path !== LOGIN; // A password's hash is slow on purpose.
        const limitMs = Math.min(this.settings.attemptMs * 2 ** rounds, mayLeaveEarly ? this.#earlyLimitMs : Infinity);
        /** @type {Attempt} */
        const attempt = { member, link: linkFor(member, ticket), path, json, ticket, place, limitMs, isFirst };
        try {
          return await this.#attempt(attempt, call);
        } catch (failure) {
          place?.end();
          if (!(failure instanceof AttemptError)) throw failure;
          uncertain ||= failure.uncertain;
          if (failure.fault === "foreign") foreign = `; ${failure.message}`;
          problem = failure.message + (failure.fault === "foreign" ? "" : foreign);
          call.onFailure?.(failure, member);
          // Calls whose timeout is shorter than an attempt's would otherwise stay at a frozen member for ever.
          const timedOut = scope.reason?.name === "TimeoutError" || hasCode(scope.reason, "unavailable");
          if (timedOut && !call.waits) {
            endpoints.leave(member, attempt.link, `${member.url.origin} did not respond`, "sound");
            endpoints.listSoon();
          }
          scope.throwIfEnded();
          if ((failure.fault === "unsupported" && call.optional) || failure.fault === "session") throw failure;
          if (failure.fault === "reopen") {
            [failures, silences] = [0, this.silences];
            continue;
          }
          const mayServeElsewhere = !member.isOwnCluster && !endpoints.haveFallbacksFailed;
          const othersRemain =
            hasFault(failure, "endpoint", "unsupported") &&
            (wrongEndpoints.add(member).size < endpoints.group.length || mayServeElsewhere);
          if (failure.code !== "unavailable" && !othersRemain) throw failure;
          if (failure.fault !== "login" && !attempt.isJudged)
            endpoints.leave(member, attempt.link, problem, failure.fault === "overloaded" ? "sound" : "failed");
          if (uncertain && call.probe !== undefined) throw failure;
        }
        const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** failures++, this.settings.backoffMsMax);
        await scope.sleep(Math.max(0, started + backoffMs * (0.5 + Math.random() / 2) - performance.now()));
      }
    } catch (cause) {
      if (!uncertain || !call.writes) throw cause;
      throw new ConclaveError("unknown-outcome", `${path} may or may not take effect: ${messageOf(cause)}`, { cause });
    }
  }

  close() {
    this.#scope.end(new ConclaveError("closed", "the client is closed"));
  }

  /** @typedef {{ member: Member, link: Link, path: string, json: string, ticket: Ticket, place?: Scope, limitMs: number, isFirst: boolean, isJudged?: boolean }} Attempt */

  /** @param {Attempt} attempt @param {Call} call */
  async #attempt(attempt, call) {
    const login = attempt.path === LOGIN ? undefined : (this.#token ??= this.#logIn({ background: true }));
    const token = login && (await attempt.ticket.scope.race(login).catch(throwAsNotSent));
    attempt.link = linkFor(attempt.member, attempt.ticket); // The login may have replaced it.
    /** @type {Record<string, string>} */
    const headers = { "content-type": "application/json", ...(token && { authorization: token }) };
    try {
      if (call.probe !== undefined) {
        await this.#probe(attempt, headers, call.probe);
        call.onAttempt?.();
      }
      if (attempt.path === "/v3/watch") headers["grpc-metadata-hasleader"] = "true"; // Or it stays open at a member that is cut off.
      if (call.guard !== undefined) headers["conclave-guard"] = call.guard;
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
  async #send(attempt, headers, { onResult, onSlow, probe }) {
    const { member, link, path, json, ticket, place, limitMs } = attempt;
    const lasts = ticket.kind === "wait" || ticket.kind === "stream";
    using scope = lasts ? new Scope(ticket.scope, link.scope, member.waits) : new Scope(ticket.scope);
    const unanswered = ticket.kind === "stream" ? new Scope(scope) : scope;
    const sentAt = performance.now();
    const progress = { at: sentAt };
    // A renewal has no time to wait for others.
    if (ticket.kind !== "wait")
      whenSilent(unanswered, limitMs, progress, onSlow ? undefined : link, () => {
        this.silences++;
        // A balancer has spread a pool over several members, and might send new connections to the silent one again.
        const keepsPool = link.isHttp1 && !onSlow && this.#endpoints.group.length === 1 && !link.wasSilent;
        link.wasSilent = true;
        this.#endpoints.leave(member, link, `${member.url.origin} did not respond`, keepsPool ? "sound" : "silent");
        if (keepsPool) member.restartWaits(); // They may be at the silent member.
        attempt.isJudged = true;
        place?.end();
        if (!onSlow && probe === undefined) scope.end(); // A write that cannot be retried can only wait.
        onSlow?.();
      });
    // Its own connection, or that of a proxy, can die unnoticed.
    const reopen = lasts ? scope.after(this.settings.reopenMs, () => scope.end("reopen")) : undefined;
    const onSent = () => {
      this.#admission.noteConnection(link.isHttp1, member.isBehindProxy);
      if (lasts) this.#admission.takeTurn(ticket, attempt.isFirst, scope, place);
    };
    const onMoved = () => {
      progress.at = performance.now();
      if (onResult && !scope.ended) reopen?.refresh();
    };
    /** @param {Message} [result] */
    const onLine = (result) => {
      if (scope.ended) return false;
      if (lasts) unanswered.end();
      this.#endpoints.noteSuccess(member);
      this.#endpoints.listIfDue();
      return Boolean(result && onResult?.(result));
    };
    const noteRevision = this.#rollbacks.beforeRequest(path);
    const response = await member.send(link, { path, json, headers, scope, onSent, onMoved }, onResult && onLine);
    this.#endpoints.noteSuccess(member);
    if (!lasts) {
      const tookMs = performance.now() - sentAt;
      this.#earlyLimitMs = Math.max(ELECTIONS_AWAITED * member.electionTimeoutMs, RESPONSE_TIMES_AWAITED * tookMs);
    }
    noteRevision(response);
    return response;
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
}

/** @param {Member} member @param {Ticket} ticket */
const linkFor = (member, { kind }) => (kind === "renewal" || kind === "release" ? member.urgent : member.calls);

/**
 * Calls `action` when neither the request nor its connection has moved for the limit.
 * @param {Scope} scope @param {number} limitMs @param {{ at: number }} own @param {Link | undefined} link @param {() => void} action
 */
function whenSilent(scope, limitMs, own, link, action) {
  const dueAt = () => Math.min(Math.max(own.at, link?.deliveredAt ?? own.at) + limitMs, own.at + OVERTAKEN_LIMITS * limitMs);
  /** @param {number} ms @param {number} due */
  const wait = (ms, due) =>
    scope.whenLate(ms, () => (dueAt() > due ? wait(Math.max(0, dueAt() - performance.now()), dueAt()) : action()));
  wait(limitMs, dueAt());
}

/**
 * A failed login or probe leaves no doubt about the request that was to follow.
 * @param {unknown} error @returns {never}
 */
function throwAsNotSent(error) {
  if (!(error instanceof ConclaveError)) throw error;
  throw new AttemptError(error.code, error.message, false, error instanceof AttemptError ? error.fault : undefined);
}

exports.Cluster = Cluster;
